// A chat server with rooms and presence, over the WebSockets of Boost.Beast. Run three nodes:
//
//   export TROUPE_STORE=rooms.store
//   rooms --name n1 --listen tcp://127.0.0.1:7401 9001
//   rooms --name n2 --listen tcp://127.0.0.1:7402 9002
//   rooms --name n3 --listen tcp://127.0.0.1:7403 9003
//
// Then open the file rooms-page/index.html in some tabs, and kill a node. See docs/sessions.md.
//
// A browser sends "name ada", "join lobby" and "say hello". It gets "here ROOM USER…" and
// "said ROOM USER TEXT". The server checks no identity, so it listens only on loopback.
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <iostream>
#include <thread>
#include <troupe/boost_asio.hpp>
#include <troupe/troupe.hpp>
#include <utility>  // Boost 1.74 needs it first

using namespace std::chrono_literals;
namespace net = boost::asio;
namespace websocket = boost::beast::websocket;

struct Join {
  static constexpr bool idempotent = true;
  std::string user;
  troupe::AnyRef session;
  TROUPE_MESSAGE(Join, user, session)
};
struct Leave {
  static constexpr bool idempotent = true;
  troupe::AnyRef session;
  TROUPE_MESSAGE(Leave, session)
};
struct Show {
  std::string text;
  TROUPE_MESSAGE(Show, text)
};
struct Command {
  std::string verb;
  std::string rest;
  TROUPE_MESSAGE(Command, verb, rest)
};
struct Tick {
  TROUPE_MESSAGE(Tick)
};
struct Begin {
  TROUPE_MESSAGE(Begin)
};
struct Rejoin {
  TROUPE_MESSAGE(Rejoin)
};

// Knows who is present, and publishes that to the topic of its name.
class Room : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  using Internal = troupe::Protocol<Join, Leave, Tick>;
  static constexpr bool restores_on_start = true;

  void on_start() override {
    for (const Join& member : members_) {
      watch(member.session);  // Terminated also comes for a session that has ended meanwhile
    }
    every(250ms, Tick{});
  }
  void on(const Join& m) {
    remove(m.session);
    members_.push_back(m);
    watch(m.session);
  }
  void on(const Leave& m) {
    remove(m.session);
    unwatch(m.session);
  }
  void on(const troupe::Terminated& m) { remove(m.actor); }
  void on(const Tick&) {
    std::string text = "here " + key();
    for (const Join& member : members_) {
      text += " " + member.user;
    }
    (void)publish(name(), Show{text});
    if (members_.empty()) {
      erase_state();
    }
  }

 private:
  void remove(const troupe::AnyRef& session) {
    std::erase_if(members_, [&](const Join& member) { return member.session == session; });
  }

  std::vector<Join> members_;
  TROUPE_STATE(members_)
};

// What an operation uses, and must keep alive if its actor ends first.
struct Connection {
  explicit Connection(net::io_context& io) : stream(io) {
    stream.read_message_max(4096);
    stream.set_option(websocket::stream_base::timeout{
        .handshake_timeout = 30s, .idle_timeout = 60s, .keep_alive_pings = true});
  }
  websocket::stream<net::ip::tcp::socket, false> stream;
  boost::beast::flat_buffer in;
  std::string out;
};

// Reads from the browser, no faster than the session works. It ends with the connection.
class Reader : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Begin>;
  using Owner = troupe::ActorRef<troupe::Protocol<Command>>;
  Reader(std::shared_ptr<Connection> connection, const Owner& session)
      : connection_(std::move(connection)), session_(session) {}

  void on_start() override { handle_first(Begin{}); }
  troupe::Task<> on(Begin) {
    auto& in = connection_->in;
    for (;; in.clear()) {
      auto reading = connection_->stream.async_read(in, troupe::use_troupe.keeping(connection_));
      const auto read = co_await reading;
      if (std::get<0>(read)) {
        break;
      }
      const std::string line{static_cast<const char*>(in.data().data()), in.size()};
      const std::size_t blank = line.find(' ');
      const Command command{line.substr(0, blank), line.substr(blank + 1)};
      const auto done = co_await session_.ask(command, 1min);
      if (!done.ok()) {
        break;
      }
    }
    stop();
  }

 private:
  std::shared_ptr<Connection> connection_;
  Owner session_;
};

// One browser. Its mailbox is the queue of what has to be written.
class Session : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Begin, Command, Show, Rejoin>;
  explicit Session(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {}
  ~Session() override {
    net::post(connection_->stream.get_executor(),
              [connection = connection_] { connection->stream.next_layer().close(); });
  }

  void on_start() override { handle_first(Begin{}); }
  troupe::Task<> on(Begin) {
    auto handshake = connection_->stream.async_accept(troupe::use_troupe.keeping(connection_));
    const auto error = co_await handshake;
    if (error) {
      co_return stop();
    }
    reader_ = spawn<Reader>({}, connection_, Reader::Owner{self()}).value();
    watch(reader_);
  }
  void on(const troupe::Terminated& m) {
    if (m.actor == reader_) {
      stop();
    } else {  // the room is lost, so it may have taken this session for dead too
      handle_first(Rejoin{});
    }
  }
  troupe::Task<> on(Rejoin) { co_await join(); }

  troupe::Task<> on(Command m) {
    const bool is_word = !m.rest.empty() && m.rest.size() <= 100 && m.rest.find(' ') == m.rest.npos;
    if (m.verb == "name" && is_word) {
      user_ = m.rest;
    } else if (m.verb == "join" && is_word) {
      co_await change_room(m.rest);
    } else if (m.verb == "say" && !room_.empty()) {
      (void)publish("room/" + room_, Show{"said " + room_ + " " + user_ + " " + m.rest});
    } else {
      throw troupe::Refusal{"expected 'name WORD', 'join WORD' or, in a room, 'say TEXT'"};
    }
  }
  troupe::Task<> on(Show m) {
    connection_->out = std::move(m.text);
    auto writing = connection_->stream.async_write(net::buffer(connection_->out),
                                                   troupe::use_troupe.keeping(connection_));
    (void)co_await writing;  // after an error, the reader ends too
  }

 private:
  troupe::ActorRef<Room> room() { return find<Room>("room", room_); }
  troupe::Task<> change_room(std::string next) {
    if (!room_.empty()) {
      unsubscribe("room/" + room_);
      unwatch(room());
      const Leave leave{self()};
      (co_await room().ask(leave, 20s)).value();
    }
    room_ = std::move(next);
    // First, so that the session hears all that is said once the room knows of it.
    const troupe::Outcome subscribed = co_await subscribe<Show>("room/" + room_, 20s);
    if (subscribed != troupe::Outcome::accepted) {
      co_return stop();
    }
    co_await join();
  }
  // value() throws if the room cannot be reached. The session then ends, and the page reconnects.
  troupe::Task<> join() {
    auto joining = room().ask(Join{user_, self()}, 20s);
    watch(room());  // behind the ask, which wakes the room
    (co_await joining).value();
  }

  std::shared_ptr<Connection> connection_;
  troupe::AnyRef reader_;
  std::string user_ = "guest";
  std::string room_;
};

// Gives each connection a session.
class Door : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Begin>;
  Door(net::io_context& io, net::ip::tcp::acceptor& acceptor) : io_(io), acceptor_(acceptor) {}

  void on_start() override { handle_first(Begin{}); }
  troupe::Task<> on(Begin) {
    const troupe::SpawnOptions options{.mailbox_messages_max = 1000,
                                       .restart = {.restart = troupe::Restart::temporary}};
    for (;;) {
      const auto connection = std::make_shared<Connection>(io_);
      auto accepting = acceptor_.async_accept(connection->stream.next_layer(),
                                              troupe::use_troupe.keeping(connection));
      const auto error = co_await accepting;
      if (error) {
        troupe::log_warning("cannot accept: " + error.message());
        co_await delay(1s);
      } else {
        (void)spawn<Session>(options, connection);
      }
    }
  }

 private:
  net::io_context& io_;
  net::ip::tcp::acceptor& acceptor_;
};

int main(int argc, char** argv) try {
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  const auto port =
      static_cast<std::uint16_t>(config.arguments.empty() ? 9001 : std::stoi(config.arguments[0]));
  net::io_context io;
  const auto work = net::make_work_guard(io);
  net::ip::tcp::acceptor acceptor{io, {net::ip::address_v4::loopback(), port}};

  troupe::Node node{config};
  node.host<Room>("room/*", {.fails_over = true});
  troupe::log_info("serving ws://127.0.0.1:" + std::to_string(acceptor.local_endpoint().port()));
  (void)node.spawn<Door>({}, std::ref(io), std::ref(acceptor)).value();

  std::thread sockets{[&io] { io.run(); }};
  const int code = node.run();
  io.stop();
  sockets.join();
  return code;
} catch (const std::exception& error) {
  std::cerr << error.what() << "\nusage: rooms [FLAGS OF A NODE] [PORT]\n";
  return 1;
}

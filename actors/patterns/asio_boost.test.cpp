#include "actors/patterns/asio_boost.hpp"

#include <gtest/gtest.h>

#include <boost/asio/bind_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/local/connect_pair.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/core/detect_ssl.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/websocket/stream.hpp>
#include <boost/version.hpp>

#include "actors/testing/stepped_test.hpp"
#if BOOST_VERSION <= 108300  // later versions of the two libraries clash with each other
#include "actors/patterns/asio_executor.hpp"
#endif

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
namespace net = boost::asio;
using boost::system::error_code;

struct Perform {
  using Reply = std::string;
  TROUPE_MESSAGE(Perform)
};
struct Collapse {
  TROUPE_MESSAGE(Collapse)
};
using Script = std::function<Task<std::string>()>;

class Performer : public Actor {
 public:
  using Protocol = actors::Protocol<Perform, Collapse>;
  static constexpr bool reentrant = true;
  explicit Performer(Script script) : script_(std::move(script)) {}
  Task<std::string> on(Perform) { co_return co_await script_(); }
  void on(const Collapse&) { throw std::runtime_error{"collapses"}; }

 private:
  Script script_;
};

struct WebSocketEnd {
  explicit WebSocketEnd(net::io_context& io) : stream(io) {}
  boost::beast::websocket::stream<net::local::stream_protocol::socket, false> stream;
  boost::beast::flat_buffer buffer;
};

std::string word_for(error_code error) {
  return error == net::error::operation_aborted ? "aborted" : error.message();
}

Task<std::string> await_timer(std::shared_ptr<net::steady_timer> timer) {
  auto expiry = timer->async_wait(use_troupe.keeping(timer).keeping(std::make_shared<int>()));
  co_return word_for(co_await expiry);
}

template <class Initiation, class Token>
Task<std::string> await_initiation(Initiation initiation, Token token) {
  auto operation = net::async_initiate<Token, void(error_code)>(initiation, token);
  try {
    co_return word_for(co_await operation);
  } catch (const std::runtime_error& error) {
    co_return error.what();
  }
}

Task<std::string> accept_and_read(std::shared_ptr<WebSocketEnd> end) {
  auto accepting = end->stream.async_accept(use_troupe.keeping(end));
  const error_code refused = co_await accepting;
  auto reading = end->stream.async_read(end->buffer, use_troupe.keeping(end));
  const auto read = co_await reading;
  co_return refused || std::get<0>(read) ? "broken"
                                         : boost::beast::buffers_to_string(end->buffer.data());
}

Task<std::string> write_word(std::shared_ptr<WebSocketEnd> end) {
  auto writing = end->stream.async_write(net::buffer("word", 4), use_troupe.keeping(end));
  const auto written = co_await writing;
  co_return word_for(std::get<0>(written));
}

/// The context outlives the actors.
struct BoostContext {
  net::io_context io;
};

class BoostAsioTest : public BoostContext, public testing::SteppedTest {
 protected:
  Ask<std::string> perform(const Script& script) {
    actor = spawn<Performer>({}, script);
    auto result = actor.ask<Perform>();
    run();
    return result;
  }
  void run_io() {
    for (io.restart(); io.poll() > 0; io.restart()) {
      run();
    }
  }
  ActorRef<Performer> actor;
  std::shared_ptr<net::steady_timer> timer = std::make_shared<net::steady_timer>(io, 1h);
};

TEST_F(BoostAsioTest, OperationOfAsioBeginsInTheHandler) {
  auto result = perform([&] { return await_timer(timer); });
  EXPECT_EQ(timer->cancel(), 1U);
  run_io();
  EXPECT_EQ(result.get().value(), "aborted");
}

TEST_F(BoostAsioTest, OperationKeepsItsObjectsWhenTheActorStops) {
  auto result = perform([&] { return await_timer(timer); });
  system.stop(actor);
  run();
  EXPECT_EQ(result.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(timer.use_count(), 2);
  timer->cancel();
  run_io();
  EXPECT_EQ(timer.use_count(), 1);
}

TEST_F(BoostAsioTest, OperationFromBeforeARestartDoesNotWakeTheNewObject) {
  world.allow_exception("collapses");
  auto before = perform([&] { return await_timer(timer); });
  (void)actor.tell(Collapse{});
  run();
  advance(1s);
  auto after = actor.ask<Perform>();
  run();
  timer->cancel_one();
  run_io();
  EXPECT_FALSE(before.get().ok());
  EXPECT_FALSE(after.is_ready());
  timer->cancel_one();
  run_io();
  EXPECT_EQ(after.get().value(), "aborted");
}

TEST_F(BoostAsioTest, OperationThatIsNeverCompletedIsAborted) {
  EXPECT_EQ(perform([] { return await_initiation([](const auto&) {}, use_troupe); }).get().value(),
            "aborted");
}

TEST_F(BoostAsioTest, OperationOnAnExecutorBeginsOnlyIfItsActorStillWaits) {
  int begun = 0;
  const auto stumble = [&](const auto&) { throw std::runtime_error{std::to_string(++begun)}; };
  const Script script = [&] { return await_initiation(stumble, use_troupe.on(io.get_executor())); };
  auto awaited = perform(script);
  auto abandoned = perform(script);
  system.stop(actor);
  run();
  EXPECT_EQ(begun, 0);
  run_io();
  EXPECT_EQ(begun, 1);
  EXPECT_EQ(awaited.get().value(), "1");
}

TEST_F(BoostAsioTest, ExecutorThatRefusesAnOperationContinuesTheHandlerOnce) {
  auto result = perform([&]() -> Task<std::string> {
    auto operation = timer->async_wait(use_troupe.on(net::any_io_executor()));
    try {
      co_return word_for(co_await operation);
    } catch (const net::execution::bad_executor&) {  // NOLINT(bugprone-empty-catch): expected
    }
    co_return co_await await_timer(timer);
  });
  EXPECT_FALSE(result.is_ready());
  timer->cancel();
  run_io();
  EXPECT_EQ(result.get().value(), "aborted");
}

Task<std::string> detect_tls(std::shared_ptr<WebSocketEnd> end) {
  auto detecting =
      boost::beast::async_detect_ssl(end->stream.next_layer(), end->buffer, use_troupe);
  const auto detected = co_await detecting;
  co_return std::get<1>(detected) ? "TLS" : word_for(std::get<0>(detected));
}

// Like ssl_stream::async_handshake() and tcp_stream::async_connect().
TEST_F(BoostAsioTest, AwaitsAFunctionThatDeclaresItsReturnType) {
  const auto end = std::make_shared<WebSocketEnd>(io);
  net::local::stream_protocol::socket browser{io};
  net::local::connect_pair(end->stream.next_layer(), browser);
  auto result = perform([&] { return detect_tls(end); });
  browser.send(net::buffer("GET / HTTP/1.1"));
  run_io();
  EXPECT_EQ(result.get().value(), "Success");
}

TEST_F(BoostAsioTest, ExecutorRunsFunctionsInTheActor) {
  base::ActorId ran_in;
  auto result = perform([&] {
    net::post(io, net::bind_executor(BoostActorExecutor::of_current_actor(),
                                     [&] { ran_in = ActorCell::current()->id(); }));
    return await_initiation([](const auto&) {}, use_troupe);
  });
  run_io();
  EXPECT_EQ(ran_in, actor.id());
}

#ifdef ASIO_DECL
Task<std::string> visit_both(net::io_context* of_boost, ::asio::io_context* plain) {
  auto first = net::post(*of_boost, use_troupe);
  co_await first;
  auto second = ::asio::post(*plain, use_troupe.on(plain->get_executor()));
  co_await second;
  co_return "both";
}

TEST_F(BoostAsioTest, OneHandlerAwaitsBothLibraries) {
  ::asio::io_context plain;
  auto result = perform([&] { return visit_both(&io, &plain); });
  run_io();
  plain.run();
  run();
  EXPECT_EQ(result.get().value(), "both");
}
#endif

TEST_F(BoostAsioTest, TwoActorsShareAWebSocketThatOnlyItsExecutorTouches) {
  const auto end = std::make_shared<WebSocketEnd>(io);
  net::local::stream_protocol::socket browser{io};
  net::local::connect_pair(end->stream.next_layer(), browser);
  const auto received = [&] {
    std::string bytes(browser.available(), ' ');
    browser.read_some(net::buffer(bytes));
    return bytes;
  };
  auto read = perform([&] { return accept_and_read(end); });
  browser.send(net::buffer(std::string{
      "GET / HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
      "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n"}));
  run_io();
  EXPECT_TRUE(received().starts_with("HTTP/1.1 101"));

  auto written = perform([&] { return write_word(end); });
  EXPECT_EQ(browser.available(), 0U);
  run_io();
  EXPECT_EQ(received(), "\x81\x04word");
  EXPECT_EQ(written.get().value(), "Success");

  browser.send(net::buffer("\x81\x82\0\0\0\0hi", 8));  // a frame with a mask of zeros
  run_io();
  EXPECT_EQ(read.get().value(), "hi");
}

}  // namespace
}  // namespace troupe::actors

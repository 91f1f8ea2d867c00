#include "node/process/http.hpp"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <ctime>
#include <exception>
#include <iomanip>
#include <limits>
#include <list>
#include <locale>
#include <optional>
#include <sstream>
#include <thread>
#include <utility>
#include <vector>

// Boost 1.74 needs <utility> first.
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/chunk_encode.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "base/log.hpp"
#include "node/process/http_socket.hpp"

namespace troupe::node {

namespace {

namespace http = boost::beast::http;
using namespace http_socket;
using base::Errc;
using boost::beast::buffers_to_string;
using boost::beast::iequals;

constexpr std::size_t header_bytes_max = 16'384;
constexpr std::size_t usual_answer_bytes = 768;
constexpr std::size_t head_read_bytes = 4096;
constexpr std::size_t body_read_bytes = 16'384;
/// Of all bodies above `header_bytes_max`, from the arrival of their bytes until the answer. Those
/// above `body_bytes_max` are admitted only up to half of it, so they cannot keep the others out.
constexpr std::size_t large_bodies_bytes_max = std::size_t{256} << 20U;
/// So many connections stay free of long requests.
constexpr std::size_t connections_for_probes = 32;
/// Longer than the minute after which most proxies close theirs.
constexpr std::chrono::seconds idle_time_max{75};
constexpr std::chrono::seconds heartbeat_interval{15};

/// Takes memory as the bytes come, and not for the length that a client announces.
struct GrowingBody : http::string_body {
  struct reader : http::string_body::reader {
    using http::string_body::reader::reader;
    static void init(const boost::optional<std::uint64_t>& /*length*/, ErrorCode& error) {
      error = {};
    }
  };
};

bool is_loopback_host(std::string host) {
  const std::size_t colon = host.rfind(':');
  if (colon != std::string::npos && (host.front() == '[' ? host[colon - 1] == ']' : true)) {
    host.resize(colon);
  }
  ErrorCode not_numeric;
  const auto ip = net::ip::make_address_v4(host, not_numeric);
  return iequals(host, "localhost") || host == "[::1]" || (!not_numeric && ip.is_loopback());
}

base::Errc code_of(const ErrorCode& failure) {
  if (failure == net::error::address_in_use) {
    return base::Errc::address_in_use;
  }
  if (failure == net::error::no_descriptors) {
    return base::Errc::limit_exceeded;
  }
  return base::Errc::invalid_argument;
}

std::chrono::seconds time_to_send(std::size_t bytes) {
  return HttpServer::request_time_max + std::chrono::seconds{bytes >> 20U};
}

std::string date_text(std::time_t seconds) {
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::ostringstream out;
  out.imbue(std::locale::classic());
  out << std::put_time(&parts, date_format);
  return out.str();
}

/// A whole URL is a target too, and its host replaces the header Host (RFC 9112, 3.2.2).
void take_host_from_target(http::request_header<>& request) {
  const std::string_view target = view_of(request.target());
  const std::size_t colon = target.starts_with('/') ? 0 : target.find("://");
  const auto scheme = beast_view(target.substr(0, colon));
  if (colon == std::string_view::npos || !(iequals(scheme, "http") || iequals(scheme, "https"))) {
    return;
  }
  const std::string rest{target.substr(colon + 3)};
  const std::size_t path = std::min(rest.find_first_of("/?"), rest.size());
  request.set(http::field::host, rest.substr(0, path));
  request.target((rest[path] == '/' ? "" : "/") + rest.substr(path));
}

void add_header(std::string& head, std::string_view name, std::string_view value) {
  head.append(name).append(": ").append(value).append("\r\n");
}

}  // namespace

/// Accepts connections, and keeps their number and their time within bounds.
class HttpServer::Server {
 public:
  using Connections = std::list<std::shared_ptr<Connection>>;

  /// Throws boost::system::system_error.
  Server(const tcp::endpoint& address, const Callbacks& given);
  void start();
  void stop();

  /// The answer of the server itself. Empty if the request is for Callbacks::request.
  [[nodiscard]] std::optional<HttpResponse> own_answer(const HttpExchange& request);
  [[nodiscard]] HttpResponse refusal(const HttpExchange& request, int status,
                                     const base::Error& why) const;
  /// All but the framing of the body, and the empty line.
  [[nodiscard]] std::string head_of(const HttpResponse& response, bool closes);
  /// Whether further bytes fit below a bound of `large_bodies_bytes`. Drops deserted requests for
  /// it.
  [[nodiscard]] bool make_room_for_body(std::size_t bytes, std::size_t bound);
  void end_if_done();

  net::io_context io{1};
  tcp::acceptor acceptor;
  const Callbacks& callbacks;
  const bool passes_requests_on;
  Connections idle;  ///< those that wait for their client, the longest first
  Connections busy;
  /// Busy ones whose client has closed its side, the earliest first. Only a write would show
  /// whether it still reads, so they are served until their place is needed.
  Connections deserted;
  std::size_t large_bodies_bytes = 0;
  bool is_stopping = false;

 private:
  void accept();
  void tick();

  [[nodiscard]] HttpResponse probe_answer(std::string_view path) const;
  [[nodiscard]] std::size_t open_requests() const { return busy.size() + deserted.size(); }

  const tcp protocol_;
  const bool is_loopback_;
  std::size_t connections_max_ = connections_max;
  net::steady_timer timer_{io};
  bool is_accepting_ = false;
  std::time_t date_seconds_ = 0;
  std::string date_;  ///< of `date_seconds_`
  std::thread thread_;
};

/// Reads the requests of one client, one at a time, and writes their answers.
class HttpServer::Connection final : public HttpExchange,
                                     public std::enable_shared_from_this<Connection> {
 public:
  Connection(Server& server, Socket socket) : server_(server), socket_(std::move(socket)) {}

  void start() {
    place_ = list_->insert(list_->end(), shared_from_this());
    ErrorCode ignored;
    socket_.set_option(tcp::no_delay{true}, ignored);
    socket_.non_blocking(true, ignored);
    await_request(request_time_max);
  }

  void close() {
    if (state_ == State::closed) {
      return;
    }
    const auto self = shared_from_this();
    state_ = State::closed;
    server_.large_bodies_bytes -= std::exchange(large_body_bytes_, 0);
    ErrorCode ignored;
    socket_.close(ignored);
    queued_.clear();
    kept_.clear();
    kept_for_writing_.clear();
    list_->erase(place_);
    server_.end_if_done();
  }

  /// Also ends the work for its request, which would otherwise hold memory without a place.
  void drop() {
    const auto self = shared_from_this();
    close();
    if (give_up_) {
      give_up_();
    }
  }

  [[nodiscard]] bool has_large_body() const { return large_body_bytes_ > 0; }

  void pass_second() {
    if (state_ == State::waiting || time_left_-- > std::chrono::seconds{0}) {
      return;
    }
    if (state_ != State::streaming) {
      close();
    } else if (unsent_bytes_ == 0) {
      write_comment();  // or a proxy hangs up
    }
  }

  std::string_view method() const override { return view_of(parser_->get().method_string()); }
  std::string_view target() const override { return view_of(parser_->get().target()); }
  std::string_view header(std::string_view name) const override {
    return view_of(parser_->get()[beast_view(name)]);
  }
  bool has_header(std::string_view name) const override {
    return parser_->get().count(beast_view(name)) > 0;
  }
  std::string_view body() const override { return parser_->get().body(); }
  std::size_t unsent_bytes() const override { return unsent_bytes_ - written_bytes_; }
  bool is_open() const override { return state_ == State::waiting || state_ == State::streaming; }
  void call_when_dropped(std::function<void()> give_up) override { give_up_ = std::move(give_up); }

  void hang_up() override { close(); }

  void keep_until_sent(std::shared_ptr<void> booking) override {
    if (is_open()) {
      kept_.push_back(std::move(booking));
    }
  }

  void respond(const HttpResponse& response) override {
    if (state_ != State::reading && state_ != State::waiting) {
      return;
    }
    closes_ = response.closes || server_.is_stopping || !parser_->is_done() ||
              !parser_->keep_alive() || is_old_http();
    std::string text = server_.head_of(response, closes_);
    if (response.status != 204) {
      add_header(text, "Content-Length", std::to_string(response.body.size()));
    }
    text += "\r\n";
    if (!is_head()) {
      text += response.body;
    }
    // An answer of the server itself takes no place among the open requests.
    Server::Connections& list = state_ == State::reading ? server_.idle : server_.busy;
    enter(State::answering, time_to_send(text.size()), list);
    enqueue(std::move(text));
    write();
  }

  void begin_events(std::string first) override {
    if (state_ != State::waiting) {
      return;
    }
    closes_ = true;
    std::string head = server_.head_of(
        {.type = event_stream_type, .headers = {{"X-Accel-Buffering", "no"}}}, true);
    if (!is_old_http()) {
      add_header(head, "Transfer-Encoding", "chunked");
    }
    enqueue(head + "\r\n");
    if (is_head()) {
      enter(State::answering, request_time_max, server_.busy);
      write();
      return;
    }
    enter(State::streaming, heartbeat_interval, server_.busy);
    ErrorCode ignored;  // the system would keep megabytes for each client that does not read
    socket_.set_option(net::socket_base::send_buffer_size{65'536}, ignored);
    write_events(std::make_shared<const std::string>(std::move(first)));
    write();
    read();
  }

  void write_events(std::shared_ptr<const std::string> text) override {
    if (state_ != State::streaming || text->empty()) {
      return;
    }
    time_left_ = heartbeat_interval;
    enqueue(is_old_http() ? "" : buffers_to_string(http::chunk_header{text->size()}));
    unsent_bytes_ += text->size();
    queued_.push_back(std::move(text));
    enqueue(is_old_http() ? "" : buffers_to_string(http::chunk_crlf{}));
    write();
  }

  void end_events() override {
    if (state_ == State::streaming) {
      enter(State::answering, time_to_send(unsent_bytes_), server_.busy);
      enqueue(is_old_http() ? "\n" : buffers_to_string(http::make_chunk_last()));
      write();
    }
  }

 private:
  /// While `lingering`, the client's bytes are dropped. To close at once would destroy the answer.
  enum class State { reading, waiting, answering, streaming, lingering, closed };

  [[nodiscard]] bool is_old_http() const { return parser_->get().version() < 11; }
  [[nodiscard]] bool is_head() const { return parser_->get().method() == http::verb::head; }

  void enter(State state, std::chrono::seconds time, Server::Connections& list) {
    state_ = state;
    time_left_ = time;
    list.splice(list.end(), *std::exchange(list_, &list), place_);
  }

  void await_request(std::chrono::seconds time) {
    enter(State::reading, time, server_.idle);
    parser_.emplace();
    parser_->header_limit(header_bytes_max);
    parser_->body_limit(std::numeric_limits<std::uint64_t>::max());  // until admit_head()
    parse();
  }

  /// Precondition: the headers have come.
  [[nodiscard]] std::size_t choose_body_limit() const {
    if (!server_.passes_requests_on) {
      return 0;
    }
    const auto length = parser_->content_length();
    const bool may_be_larger = !length || *length > body_bytes_max;
    return may_be_larger && server_.callbacks.body_limit ? server_.callbacks.body_limit(*this)
                                                         : body_bytes_max;
  }

  /// It goes on while a request waits, to notice a client that has gone. It lends Asio no buffer,
  /// so that the next request can be parsed meanwhile.
  void read() {
    if (has_input_ended_) {
      on_input_end();
    } else if (!std::exchange(is_reading_, true)) {
      socket_.async_wait(Socket::wait_read, [this, self = shared_from_this()](ErrorCode) {
        is_reading_ = false;
        if (state_ != State::closed) {
          take_input();
        }
      });
    }
  }

  void take_input() {
    ErrorCode error;
    const bool is_in_body = state_ == State::reading && parser_->is_header_done();
    const std::size_t bytes =
        socket_.read_some(input_.prepare(is_in_body ? body_read_bytes : head_read_bytes), error);
    has_input_ended_ = error && error != net::error::would_block;
    if (error || closes_) {
      read();
      return;
    }
    input_.commit(bytes);
    if (state_ == State::reading) {
      parse();
    } else if (input_.size() < header_bytes_max) {  // further requests wait in the socket
      read();
    }
  }

  /// A client that has only closed its side still gets its answer or its events (RFC 9112, 9.6).
  void on_input_end() {
    if (state_ == State::reading || state_ == State::lingering) {
      close();
    } else if (is_open()) {
      enter(state_, time_left_, server_.deserted);
    }
    if (state_ == State::streaming) {
      // A client that has closed both sides answers this with a reset.
      write_comment();
      socket_.async_wait(Socket::wait_error,
                         [self = shared_from_this()](ErrorCode) { self->close(); });
    }
  }

  /// Some clients end a body with a line that is not part of it (RFC 9112, 2.2).
  void skip_empty_lines() {
    const std::string_view text{static_cast<const char*>(input_.data().data()), input_.size()};
    input_.consume(std::min(text.find_first_not_of("\r\n"), text.size()));
  }

  void parse() {
    if (!parser_->got_some()) {
      skip_empty_lines();
      time_left_ = input_.size() > 0 ? request_time_max : time_left_;
    }
    ErrorCode error;
    while (!error && input_.size() > 0 && !parser_->is_done()) {
      const bool had_header = parser_->is_header_done();
      input_.consume(parser_->put(input_.data(), error));
      if (!error && !(had_header ? book_body() : admit_head())) {
        return;
      }
    }
    if (error == http::error::body_limit) {
      refuse_large_body();
    } else if (error == http::error::header_limit ||
               (error == http::error::need_more && input_.size() > header_bytes_max)) {
      refuse(431, Errc::limit_exceeded,
             fmt::format("the URL and the headers have at most {} bytes", header_bytes_max));
    } else if (error && error != http::error::need_more) {
      refuse(400, Errc::malformed, "this is not HTTP/1.1: " + error.message());
    } else if (!parser_->is_done()) {
      read();
    } else if (const auto own = server_.own_answer(*this)) {
      respond(*own);
    } else {
      enter(State::waiting, {}, server_.busy);
      read();
      server_.callbacks.request(shared_from_this());
    }
  }

  /// Returns false if it has refused the request.
  bool admit_head() {
    if (!parser_->is_header_done()) {
      return true;
    }
    // A proxy could understand these in another way than Beast does (RFC 9112, 3.2 and 6.3).
    if (parser_->get().count(http::field::host) > 1 ||
        (has_header("Transfer-Encoding") && !parser_->chunked())) {
      refuse(400, Errc::malformed, "a request has one Host, and no Transfer-Encoding but chunked");
      return false;
    }
    take_host_from_target(parser_->get());
    return parser_->is_done() || admit_body();
  }

  bool admit_body() {
    body_limit_ = choose_body_limit();
    parser_->body_limit(body_limit_);
    const std::size_t announced = parser_->content_length().value_or(0);
    if (announced > body_limit_) {
      refuse_large_body();
      return false;
    }
    // It books nothing yet, but spares the client an upload for which there is no room now.
    if (!find_room(announced)) {
      return false;
    }
    time_left_ = time_to_send(parser_->chunked() ? body_limit_ : announced);
    // A client of HTTP/1.0 would take it for the answer (RFC 9110, 10.1.1).
    if (input_.size() == 0 && !is_old_http() &&
        iequals(parser_->get()[http::field::expect], "100-continue")) {
      enqueue("HTTP/1.1 100 Continue\r\n\r\n");
      write();
    }
    return true;
  }

  /// A body counts by the bytes that have come, so neither chunks nor a mere Content-Length keep
  /// others out. Returns false if it has refused the request.
  bool book_body() {
    const std::size_t bytes = body().size();
    if (!find_room(bytes)) {
      return false;
    }
    if (bytes > header_bytes_max) {
      server_.large_bodies_bytes += bytes - std::exchange(large_body_bytes_, bytes);
    }
    return true;
  }

  /// Refuses the request unless its body can grow to this size.
  bool find_room(std::size_t bytes) {
    const std::size_t bound = large_bodies_bytes_max / (bytes > body_bytes_max ? 2 : 1);
    if (bytes <= header_bytes_max || server_.make_room_for_body(bytes - large_body_bytes_, bound)) {
      return true;
    }
    refuse(429, Errc::limit_exceeded,
           fmt::format("all open requests have at most {} bytes", bound));
    return false;
  }

  void refuse_large_body() {
    refuse(413, Errc::limit_exceeded, fmt::format("a body has at most {} bytes", body_limit_));
  }

  void refuse(int status, Errc code, std::string why) {
    respond(server_.refusal(*this, status, {code, std::move(why)}));
  }

  void enqueue(std::string text) {
    unsent_bytes_ += text.size();
    queued_.push_back(std::make_shared<const std::string>(std::move(text)));
  }

  void write_comment() { write_events(std::make_shared<const std::string>(":\n\n")); }

  void write() {
    if (!writing_.empty()) {
      return;
    }
    writing_.swap(queued_);
    kept_for_writing_.swap(kept_);
    std::vector<net::const_buffer> buffers;
    for (const auto& text : writing_) {
      buffers.emplace_back(text->data(), text->size());
    }
    const auto note_progress = [this](ErrorCode error, std::size_t bytes) {
      written_bytes_ = bytes;
      return net::transfer_all()(error, bytes);
    };
    net::async_write(socket_, buffers, note_progress,
                     [this, self = shared_from_this()](ErrorCode error, std::size_t bytes) {
                       writing_.clear();
                       unsent_bytes_ -= bytes;
                       written_bytes_ = 0;
                       kept_for_writing_.clear();
                       if (error) {
                         close();
                       } else if (!queued_.empty()) {
                         write();
                       } else if (state_ == State::answering) {
                         on_answered();
                       }
                     });
  }

  void on_answered() {
    server_.large_bodies_bytes -= std::exchange(large_body_bytes_, 0);
    if (!closes_ && !server_.is_stopping) {
      await_request(idle_time_max);
      return;
    }
    ErrorCode ignored;
    socket_.shutdown(tcp::socket::shutdown_send, ignored);
    parser_.emplace();
    enter(State::lingering, request_time_max, server_.idle);
    read();
    server_.end_if_done();
  }

  Server& server_;
  Socket socket_;
  Server::Connections* list_ = &server_.idle;
  Server::Connections::iterator place_;
  State state_ = State::reading;
  std::chrono::seconds time_left_{};
  boost::beast::flat_buffer input_;
  std::optional<http::request_parser<GrowingBody>> parser_;
  std::size_t body_limit_ = 0;
  std::size_t large_body_bytes_ = 0;
  std::vector<std::shared_ptr<const std::string>> queued_;
  std::vector<std::shared_ptr<const std::string>> writing_;
  std::size_t unsent_bytes_ = 0;   ///< of those two
  std::size_t written_bytes_ = 0;  ///< of `writing_`
  std::vector<std::shared_ptr<void>> kept_;  ///< for `queued_`
  std::vector<std::shared_ptr<void>> kept_for_writing_;
  std::function<void()> give_up_;
  bool is_reading_ = false;
  bool has_input_ended_ = false;
  bool closes_ = false;  ///< no further request is read
};

HttpServer::Server::Server(const tcp::endpoint& address, const Callbacks& given)
    : acceptor(io),
      callbacks(given),
      passes_requests_on(given.request && (given.is_public || address.address().is_loopback())),
      protocol_(address.protocol()),
      is_loopback_(address.address().is_loopback()) {
  if (const ErrorCode error = open_socket(acceptor, protocol_)) {
    throw boost::system::system_error{error};
  }
  acceptor.set_option(net::socket_base::reuse_address{true});
  acceptor.bind(address);
  acceptor.listen();
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    connections_max_ =
        std::clamp<std::size_t>(files.rlim_cur / 4, 2 * connections_for_probes, connections_max);
  }
}

void HttpServer::Server::start() {
  tick();
  thread_ = std::thread{[this] {
    while (!io.stopped()) {
      try {
        io.run();
      } catch (const std::exception& error) {
        base::log(base::LogLevel::error, "http", "a request has failed: {}", error.what());
      }
    }
  }};
}

void HttpServer::Server::stop() {
  if (!thread_.joinable()) {
    return;
  }
  net::post(io, [this] {
    is_stopping = true;
    ErrorCode ignored;
    acceptor.close(ignored);
    const auto last_event = std::make_shared<const std::string>(callbacks.last_event);
    for (const Connections& list : {busy, deserted}) {  // copies, because ending moves them
      for (const auto& connection : list) {
        connection->write_events(last_event);
        connection->end_events();
      }
    }
    timer_.expires_after(std::chrono::seconds{1});
    timer_.async_wait([this](ErrorCode) { io.stop(); });
    end_if_done();
  });
  thread_.join();
  for (Connections* list : {&idle, &busy, &deserted}) {
    while (!list->empty()) {
      list->front()->close();
    }
  }
}

void HttpServer::Server::end_if_done() {
  if (is_stopping && open_requests() == 0) {
    io.stop();
  }
}

void HttpServer::Server::accept() {
  is_accepting_ = true;
  acceptor.async_wait(tcp::acceptor::wait_read, [this](ErrorCode error) {
    Socket socket{io};
    if (!error) {
      error = adopt(socket, protocol_,
                    ::accept4(acceptor.native_handle(), nullptr, nullptr, SOCK_CLOEXEC));
    }
    if (error && error != net::error::would_block && error != net::error::connection_aborted) {
      is_accepting_ = false;  // until the next tick, when there may be free descriptors
      return;
    }
    accept();
    if (error) {
      return;
    }
    if (idle.size() + open_requests() >= connections_max_ && !idle.empty()) {
      idle.front()->close();
    }
    std::make_shared<Connection>(*this, std::move(socket))->start();
  });
}

void HttpServer::Server::tick() {
  if (is_stopping) {
    return;
  }
  timer_.expires_after(std::chrono::seconds{1});
  timer_.async_wait([this](ErrorCode) { tick(); });
  if (!is_accepting_) {
    accept();
  }
  for (Connections* list : {&idle, &busy, &deserted}) {
    for (auto next = list->begin(); next != list->end();) {
      (*next++)->pass_second();
    }
  }
}

std::string HttpServer::Server::head_of(const HttpResponse& response, bool closes) {
  const auto now = static_cast<std::time_t>(base::wall_clock_ms() / 1000);
  if (std::exchange(date_seconds_, now) != now) {
    date_ = date_text(now);
  }
  const auto reason = http::obsolete_reason(static_cast<http::status>(response.status));
  std::string head;
  head.reserve(usual_answer_bytes);
  head.append("HTTP/1.1 ").append(std::to_string(response.status)).append(" ");
  head.append(view_of(reason)).append("\r\n");
  add_header(head, "Date", date_);
  add_header(head, "Content-Type", response.type);
  add_header(head, "Cache-Control", "no-store");
  add_header(head, "X-Content-Type-Options", "nosniff");
  for (const auto& [name, value] : response.headers) {
    add_header(head, name, value);
  }
  if (closes) {
    add_header(head, "Connection", "close");
  }
  return head;
}

bool HttpServer::Server::make_room_for_body(std::size_t bytes, std::size_t bound) {
  const auto fits = [&] { return large_bodies_bytes + bytes <= bound; };
  for (auto next = deserted.begin(); next != deserted.end() && !fits();) {
    if (Connection& connection = **next++; connection.has_large_body()) {
      connection.drop();
    }
  }
  return fits();
}

HttpResponse HttpServer::Server::refusal(const HttpExchange& request, int status,
                                         const base::Error& why) const {
  HttpResponse response = passes_requests_on ? callbacks.refusal(request, status, why)
                                             : HttpResponse{status, why.context + "\n"};
  response.closes = true;
  return response;
}

std::optional<HttpResponse> HttpServer::Server::own_answer(const HttpExchange& request) {
  const std::string_view path = request.target().substr(0, request.target().find('?'));
  const bool is_own = path == "/livez" || path == "/readyz" || path == "/metrics";
  // A page whose name resolves to 127.0.0.1 can send any header but Host. So nothing in a request
  // proves that it has come through a proxy, and what needs no key stays closed.
  if (is_loopback_ && (is_own || !callbacks.is_public) &&
      !is_loopback_host(std::string{request.header("Host")})) {
    return refusal(
        request, 403,
        {Errc::refused,
         std::string{"the Host of this request is not this machine"} +
             (is_own ? "" : "; behind a proxy, add --gateway, and --keys or --insecure")});
  }
  if (!is_own && passes_requests_on) {
    const std::size_t open_max = connections_max_ - connections_for_probes;
    if (open_requests() >= open_max && !deserted.empty()) {
      deserted.front()->drop();
    }
    if (open_requests() < open_max) {
      return std::nullopt;
    }
    return refusal(request, 429,
                   {Errc::limit_exceeded,
                    fmt::format("at most {} requests and streams may be open", open_max)});
  }
  if (!is_own) {
    return refusal(request, 404,
                   {Errc::not_found,
                    "there is /livez, /readyz and /metrics; away from loopback, all else needs "
                    "--gateway"});
  }
  if (request.method() != "GET" && request.method() != "HEAD") {
    HttpResponse response =
        refusal(request, 405, {Errc::invalid_argument, "only GET is served here"});
    response.headers.emplace_back("Allow", "GET, HEAD");
    return response;
  }
  return probe_answer(path);
}

HttpResponse HttpServer::Server::probe_answer(std::string_view path) const {
  if (path == "/metrics") {
    return HttpResponse{.body = callbacks.metrics(),
                        .type = "text/plain; version=0.0.4; charset=utf-8",
                        .closes = true};
  }
  const control::HealthReply health = callbacks.health();
  const bool is_good = path == "/livez" ? health.live : health.ready;
  return HttpResponse{.status = is_good ? 200 : 503,
                      .body = (is_good ? "ok" : health.reason) + "\n",
                      .closes = true};
}

HttpServer::HttpServer(std::string address, Callbacks callbacks)
    : address_(std::move(address)), callbacks_(std::move(callbacks)) {}

HttpServer::~HttpServer() {
  stop();
}

base::Result<void> HttpServer::start() {
  auto parts = parse_host_port(address_);
  if (!parts) {
    return base::Error{base::Errc::invalid_argument,
                       fmt::format("http address '{}' must look like 127.0.0.1:9100", address_)};
  }
  if (parts->host == "localhost") {
    parts->host = "127.0.0.1";
  }
  ErrorCode not_numeric;
  const auto ip = net::ip::make_address(parts->host, not_numeric);
  if (not_numeric) {
    return base::Error{
        base::Errc::invalid_argument,
        fmt::format("http address '{}' must have a numeric host or localhost", address_)};
  }
  std::uint16_t bound_port = 0;
  try {
    server_ = std::make_unique<Server>(tcp::endpoint{ip, parts->port}, callbacks_);
    bound_port = server_->acceptor.local_endpoint().port();
  } catch (const boost::system::system_error& error) {
    server_.reset();
    return base::Error{code_of(error.code()),
                       fmt::format("http address {}: {}", address_, error.code().message())};
  }
  const std::string host = ip.is_v6() ? "[" + parts->host + "]" : parts->host;
  address_ = fmt::format("{}:{}", host, bound_port);
  server_->start();
  return {};
}

void HttpServer::stop() {
  if (server_ != nullptr) {
    server_->stop();
  }
}

void HttpServer::run_after(base::Duration delay, std::function<void()> work) {
  if (delay <= base::Duration{0}) {
    net::post(server_->io, std::move(work));
    return;
  }
  const auto timer = std::make_shared<net::steady_timer>(server_->io, delay);
  timer->async_wait([timer, work = std::move(work)](ErrorCode) { work(); });
}

}  // namespace troupe::node

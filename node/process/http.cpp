#include "node/process/http.hpp"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <charconv>
#include <exception>
#include <limits>
#include <list>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

// Boost 1.74 needs <utility> first.
#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>

#include "base/log.hpp"

namespace troupe::node {

namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::ip::tcp;
using base::Errc;
using ErrorCode = boost::system::error_code;
using Socket = asio::basic_stream_socket<tcp, asio::io_context::executor_type>;

constexpr std::size_t header_bytes_max = 16'384;
constexpr std::size_t read_bytes = 4096;
/// Of all bodies above `header_bytes_max` that are being read or answered. Those above
/// `body_bytes_max` are admitted only up to half of it, so they cannot keep the others out.
constexpr std::size_t large_bodies_bytes_max = std::size_t{256} << 20U;
/// So many connections stay free of long requests.
constexpr std::size_t connections_for_probes = 32;
/// Longer than the minute after which most proxies close theirs.
constexpr std::chrono::seconds idle_time_max{75};
constexpr std::chrono::seconds heartbeat_interval{15};

struct HostPort {
  std::string host;
  std::uint16_t port = 0;
};

/// "127.0.0.1:9100", "[::1]:9100", "localhost:9100".
base::Result<HostPort> take_apart(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  HostPort parts;
  if (colon != std::string::npos) {
    parts.host = address.substr(0, colon);
    const char* end = address.data() + address.size();
    const auto [stop, failure] = std::from_chars(address.data() + colon + 1, end, parts.port);
    if (parts.host.size() > 2 && parts.host.front() == '[' && parts.host.back() == ']') {
      parts.host = parts.host.substr(1, parts.host.size() - 2);
    }
    if (!parts.host.empty() && failure == std::errc{} && stop == end) {
      return parts;
    }
  }
  return base::Error{base::Errc::invalid_argument,
                     fmt::format("http address '{}' must look like 127.0.0.1:9100", address)};
}

bool is_loopback_host(std::string host) {
  const std::size_t colon = host.rfind(':');
  if (colon != std::string::npos && (host.front() == '[' ? host[colon - 1] == ']' : true)) {
    host.resize(colon);
  }
  ErrorCode not_numeric;
  const auto ip = asio::ip::make_address_v4(host, not_numeric);
  return host == "localhost" || host == "[::1]" || (!not_numeric && ip.is_loopback());
}

base::Errc code_of(const ErrorCode& failure) {
  if (failure == asio::error::address_in_use) {
    return base::Errc::address_in_use;
  }
  if (failure == asio::error::no_descriptors) {
    return base::Errc::limit_exceeded;
  }
  return base::Errc::invalid_argument;
}

std::chrono::seconds time_to_send(std::size_t bytes) {
  return HttpServer::request_time_max + std::chrono::seconds{bytes >> 20U};
}

std::string_view view_of(boost::beast::string_view text) {
  return {text.data(), text.size()};
}

/// All but the length of the body and the empty line.
std::string head_of(const HttpResponse& response, bool closes) {
  return fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nCache-Control: no-store\r\n"
      "X-Content-Type-Options: nosniff\r\n{}{}",
      response.status, view_of(http::obsolete_reason(static_cast<http::status>(response.status))),
      response.type, response.headers, closes ? "Connection: close\r\n" : "");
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
  [[nodiscard]] std::optional<HttpResponse> own_answer(const HttpExchange& request) const;
  [[nodiscard]] HttpResponse refusal(int status, const base::Error& why) const;
  void end_if_done();

  asio::io_context io{1};
  tcp::acceptor acceptor;
  const Callbacks& callbacks;
  const bool passes_requests_on;
  Connections idle;  ///< those that wait for their client, the longest first
  Connections busy;
  std::size_t large_bodies_bytes = 0;
  bool is_stopping = false;

 private:
  void accept();
  void tick();

  const bool is_loopback_;
  std::size_t connections_max_ = connections_max;
  asio::steady_timer timer_{io};
  bool is_accepting_ = false;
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
    list_->erase(place_);
    server_.end_if_done();
  }

  void pass_second() {
    if (state_ == State::waiting || time_left_-- > std::chrono::seconds{0}) {
      return;
    }
    if (state_ != State::streaming) {
      close();
    } else if (unsent_bytes_ == 0) {
      write_events(std::make_shared<const std::string>(":\n\n"));  // or a proxy hangs up
    }
  }

  std::string_view method() const override { return view_of(parser_->get().method_string()); }
  std::string_view target() const override { return view_of(parser_->get().target()); }
  std::string_view header(std::string_view name) const override {
    return view_of(parser_->get()[boost::beast::string_view{name.data(), name.size()}]);
  }
  bool has_header(std::string_view name) const override {
    return parser_->get().count(boost::beast::string_view{name.data(), name.size()}) > 0;
  }
  std::string_view body() const override { return parser_->get().body(); }
  std::size_t unsent_bytes() const override { return unsent_bytes_; }
  bool is_open() const override { return state_ != State::closed; }

  void respond(const HttpResponse& response) override {
    if (state_ != State::reading && state_ != State::waiting) {
      return;
    }
    closes_ = response.closes || server_.is_stopping || !parser_->is_done() ||
              !parser_->keep_alive() || is_old_http();
    std::string text = head_of(response, closes_);
    text += response.status == 204 ? "\r\n"
                                   : fmt::format("Content-Length: {}\r\n\r\n", response.body.size());
    if (parser_->get().method() != http::verb::head) {
      text += response.body;
    }
    state_ = State::answering;
    time_left_ = time_to_send(text.size());
    enqueue(std::move(text));
    write();
  }

  void begin_events() override {
    if (state_ != State::waiting) {
      return;
    }
    enter(State::streaming, heartbeat_interval);
    ErrorCode ignored;  // the system would keep megabytes for each client that does not read
    socket_.set_option(asio::socket_base::send_buffer_size{65'536}, ignored);
    enqueue(head_of({.type = "text/event-stream", .headers = "X-Accel-Buffering: no\r\n"}, true) +
            (is_old_http() ? "\r\n" : "Transfer-Encoding: chunked\r\n\r\n"));
    write_events(std::make_shared<const std::string>("retry: 1000\n\n"));
    read();
  }

  void write_events(std::shared_ptr<const std::string> text) override {
    if (state_ != State::streaming || text->empty()) {
      return;
    }
    time_left_ = heartbeat_interval;
    enqueue(is_old_http() ? "" : fmt::format("{:x}\r\n", text->size()));
    unsent_bytes_ += text->size();
    queued_.push_back(std::move(text));
    enqueue(is_old_http() ? "" : "\r\n");
    write();
  }

  void end_events() override {
    if (state_ == State::streaming) {
      closes_ = true;
      enter(State::answering, time_to_send(unsent_bytes_));
      enqueue(is_old_http() ? "\n" : "0\r\n\r\n");
      write();
    }
  }

 private:
  /// While `lingering`, the client's bytes are dropped. To close at once would destroy the answer.
  enum class State { reading, waiting, answering, streaming, lingering, closed };

  [[nodiscard]] bool is_old_http() const { return parser_->get().version() < 11; }

  void enter(State state, std::chrono::seconds time) {
    state_ = state;
    time_left_ = time;
    auto& list = state == State::reading || state == State::lingering ? server_.idle : server_.busy;
    list.splice(list.end(), *std::exchange(list_, &list), place_);
  }

  void await_request(std::chrono::seconds time) {
    enter(State::reading, time);
    parser_.emplace();
    parser_->header_limit(header_bytes_max);
    parser_->body_limit(std::numeric_limits<std::uint64_t>::max());  // until admit_body()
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

  void read() {
    if (std::exchange(is_reading_, true)) {
      return;
    }
    socket_.async_read_some(input_.prepare(read_bytes),
                            [this, self = shared_from_this()](ErrorCode error, std::size_t bytes) {
                              is_reading_ = false;
                              if (error) {
                                close();
                              } else if (state_ == State::reading) {
                                input_.commit(bytes);
                                parse();
                              } else {
                                read();
                              }
                            });
  }

  void parse() {
    ErrorCode error;
    while (!error && input_.size() > 0 && !parser_->is_done()) {
      if (!parser_->got_some()) {
        time_left_ = request_time_max;
      }
      const bool had_header = parser_->is_header_done();
      input_.consume(parser_->put(input_.data(), error));
      if (!error && !had_header && !parser_->is_done() && !admit_body()) {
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
      enter(State::waiting, {});
      server_.callbacks.request(shared_from_this());
    }
  }

  bool admit_body() {
    body_limit_ = choose_body_limit();
    parser_->body_limit(body_limit_);
    const std::size_t bytes = parser_->content_length().value_or(body_limit_);
    if (bytes > body_limit_) {
      refuse_large_body();
      return false;
    }
    if (bytes > header_bytes_max) {
      const std::size_t room = large_bodies_bytes_max / (bytes > body_bytes_max ? 2 : 1);
      if (server_.large_bodies_bytes + bytes > room) {
        refuse(429, Errc::limit_exceeded, fmt::format("all open requests have at most {} bytes", room));
        return false;
      }
      time_left_ += time_to_send(bytes) - request_time_max;
      large_body_bytes_ = bytes;
      server_.large_bodies_bytes += bytes;
    }
    if (input_.size() == 0 && !header("Expect").empty()) {
      enqueue("HTTP/1.1 100 Continue\r\n\r\n");
      write();
    }
    return true;
  }

  void refuse_large_body() {
    refuse(413, Errc::limit_exceeded, fmt::format("a body has at most {} bytes", body_limit_));
  }

  void refuse(int status, Errc code, std::string why) {
    respond(server_.refusal(status, {code, std::move(why)}));
  }

  void enqueue(std::string text) {
    unsent_bytes_ += text.size();
    queued_.push_back(std::make_shared<const std::string>(std::move(text)));
  }

  void write() {
    if (!writing_.empty()) {
      return;
    }
    writing_.swap(queued_);
    std::vector<asio::const_buffer> buffers;
    for (const auto& text : writing_) {
      buffers.emplace_back(text->data(), text->size());
    }
    asio::async_write(socket_, buffers,
                      [this, self = shared_from_this()](ErrorCode error, std::size_t bytes) {
                        writing_.clear();
                        unsent_bytes_ -= bytes;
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
    enter(State::lingering, request_time_max);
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
  std::optional<http::request_parser<http::string_body>> parser_;
  std::size_t body_limit_ = 0;
  std::size_t large_body_bytes_ = 0;
  std::vector<std::shared_ptr<const std::string>> queued_;
  std::vector<std::shared_ptr<const std::string>> writing_;
  std::size_t unsent_bytes_ = 0;
  bool is_reading_ = false;
  bool closes_ = false;
};

HttpServer::Server::Server(const tcp::endpoint& address, const Callbacks& given)
    : acceptor(io, address),
      callbacks(given),
      passes_requests_on(given.request && (given.is_public || address.address().is_loopback())),
      is_loopback_(address.address().is_loopback()) {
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
  asio::post(io, [this] {
    is_stopping = true;
    ErrorCode ignored;
    acceptor.close(ignored);
    for (const auto& connection : Connections{busy}) {
      connection->end_events();
    }
    timer_.expires_after(std::chrono::seconds{1});
    timer_.async_wait([this](ErrorCode) { io.stop(); });
    end_if_done();
  });
  thread_.join();
  for (Connections* list : {&idle, &busy}) {
    while (!list->empty()) {
      list->front()->close();
    }
  }
}

void HttpServer::Server::end_if_done() {
  if (is_stopping && busy.empty()) {
    io.stop();
  }
}

void HttpServer::Server::accept() {
  is_accepting_ = true;
  acceptor.async_accept(io, [this](ErrorCode error, Socket socket) {
    if (error) {
      is_accepting_ = false;  // until the next tick, when there may be free descriptors
      return;
    }
    accept();
    if (idle.size() + busy.size() >= connections_max_ && !idle.empty()) {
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
  for (Connections* list : {&idle, &busy}) {
    for (auto next = list->begin(); next != list->end();) {
      (*next++)->pass_second();
    }
  }
}

HttpResponse HttpServer::Server::refusal(int status, const base::Error& why) const {
  HttpResponse response = passes_requests_on ? callbacks.refusal(status, why)
                                             : HttpResponse{status, why.context + "\n"};
  response.closes = true;
  return response;
}

std::optional<HttpResponse> HttpServer::Server::own_answer(const HttpExchange& request) const {
  const std::string_view path = request.target().substr(0, request.target().find('?'));
  const bool is_own = path == "/livez" || path == "/readyz" || path == "/metrics";
  if (is_loopback_ && (is_own || !callbacks.is_public) &&
      !is_loopback_host(std::string{request.header("Host")})) {
    return refusal(403, {Errc::refused, "the Host of this request is not this machine"});
  }
  if (!is_own && passes_requests_on) {
    const std::size_t open_max = connections_max_ - connections_for_probes;
    if (busy.size() < open_max) {
      return std::nullopt;
    }
    return refusal(429, {Errc::limit_exceeded,
                         fmt::format("at most {} requests and streams may be open", open_max)});
  }
  if (!is_own) {
    return refusal(404, {Errc::not_found,
                         "there is /livez, /readyz and /metrics; away from loopback, all else "
                         "needs --gateway"});
  }
  if (request.method() != "GET" && request.method() != "HEAD") {
    return refusal(405, {Errc::invalid_argument, "only GET is served here"});
  }
  if (path == "/metrics") {
    return HttpResponse{.body = callbacks.metrics(),
                        .type = "text/plain; version=0.0.4; charset=utf-8",
                        .closes = true};
  }
  const control::HealthReply health = callbacks.health();
  const bool is_good = path == "/livez" ? health.live : health.ready;
  return HttpResponse{
      .status = is_good ? 200 : 503, .body = (is_good ? "ok" : health.reason) + "\n", .closes = true};
}

HttpServer::HttpServer(std::string address, Callbacks callbacks)
    : address_(std::move(address)), callbacks_(std::move(callbacks)) {}

HttpServer::~HttpServer() {
  stop();
}

base::Result<void> HttpServer::start() {
  auto parts = take_apart(address_);
  if (!parts.ok()) {
    return parts.error();
  }
  if (parts->host == "localhost") {
    parts->host = "127.0.0.1";
  }
  ErrorCode not_numeric;
  const auto ip = asio::ip::make_address(parts->host, not_numeric);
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
    asio::post(server_->io, std::move(work));
    return;
  }
  const auto timer = std::make_shared<asio::steady_timer>(server_->io, delay);
  timer->async_wait([timer, work = std::move(work)](ErrorCode) { work(); });
}

base::Result<int> http_post(const std::string& url, const std::string& content_type,
                            const std::string& body, base::Duration timeout) {
  constexpr std::string_view scheme = "http://";
  const std::size_t slash = std::min(url.find('/', scheme.size()), url.size());
  const std::string host =
      url.starts_with(scheme) ? url.substr(scheme.size(), slash - scheme.size()) : "";
  const bool has_port = host.find(':') != std::string::npos && !host.ends_with(']');
  const auto parts = take_apart(has_port ? host : host + ":80");
  if (!parts.ok() || url.find_first_of(" \r\n") != std::string::npos) {
    return base::Error{Errc::invalid_argument, "'" + url + "' is not http://HOST:PORT/PATH"};
  }
  const std::string request = fmt::format(
      "POST {} HTTP/1.1\r\nHost: {}\r\nContent-Type: {}\r\nContent-Length: {}\r\n"
      "Connection: close\r\n\r\n{}",
      slash == url.size() ? "/" : url.substr(slash), host, content_type, body.size(), body);
  try {
    ErrorCode result;
    boost::beast::flat_buffer input;
    http::response_parser<http::string_body> answer;
    asio::io_context io{1};
    Socket socket{io};
    const auto read = [&](ErrorCode error, std::size_t) {
      if (result = error; !error) {
        http::async_read(socket, input, answer, [&](ErrorCode last, std::size_t) { result = last; });
      }
    };
    asio::async_connect(socket, tcp::resolver{io}.resolve(parts->host, std::to_string(parts->port),
                                                          tcp::resolver::numeric_service),
                        [&](ErrorCode error, const tcp::endpoint&) {
                          if (result = error; !error) {
                            asio::async_write(socket, asio::buffer(request), read);
                          }
                        });
    io.run_for(timeout);
    if (answer.is_header_done()) {
      return static_cast<int>(answer.get().result_int());
    }
    return result ? base::Error{Errc::unavailable, host + ": " + result.message()}
                  : base::Error{Errc::timed_out, host + " does not answer"};
  } catch (const boost::system::system_error& error) {
    return base::Error{Errc::unavailable, host + ": " + error.code().message()};
  }
}

}  // namespace troupe::node

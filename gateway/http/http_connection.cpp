#include "gateway/http/http_connection.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/write.hpp>
#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/http/chunk_encode.hpp>
#include <limits>
#include <tuple>
#include <utility>

namespace troupe::node {

namespace {

namespace http = boost::beast::http;
using namespace http_socket;
using base::Errc;
using boost::beast::buffers_to_string;
using boost::beast::iequals;

constexpr std::size_t header_bytes_max = 16'384;
constexpr std::size_t head_read_bytes = 4096;
constexpr std::size_t body_read_bytes = 16'384;
/// Of all bodies above `header_bytes_max`, from the arrival of their bytes until the answer. Those
/// above `body_bytes_max` are admitted only up to half of it, so they cannot keep the others out.
constexpr std::size_t large_bodies_bytes_max = std::size_t{256} << 20U;
/// A proxy must close an idle connection first, or it could send a request into one that closes.
/// Google's load balancer keeps them for 600 s.
constexpr std::chrono::seconds idle_time_max{620};
constexpr std::chrono::seconds heartbeat_interval{15};

std::chrono::seconds time_to_send(std::size_t bytes) {
  return HttpServer::request_time_max + std::chrono::seconds{bytes >> 20U};
}

bool has_coding_but(const http::request_header<>& request, http::field name, const char* coding) {
  const auto [first, end] = request.equal_range(name);
  return std::any_of(first, end, [&](const auto& line) { return !iequals(line.value(), coding); });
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

}  // namespace

void HttpConnection::start() {
  ErrorCode ignored;
  std::ignore = socket_.set_option(tcp::no_delay{true}, ignored);
  std::ignore = socket_.non_blocking(true, ignored);
  begin_request(HttpServer::request_time_max);
  // At once, so that a probe has its answer before a flood of connections can evict it.
  take_input();
}

void HttpConnection::hang_up() {
  if (state_ == State::closed) {
    return;
  }
  const auto self = shared_from_this();
  state_ = State::closed;
  ErrorCode ignored;
  std::ignore = socket_.close(ignored);
  queued_.clear();
  kept_.clear();
  kept_for_writing_.clear();
  context_.table.remove(handle_);
  context_.closed(handle_.id.number);
}

void HttpConnection::drop() {
  const auto self = shared_from_this();
  hang_up();
  if (give_up_) {
    give_up_();
  }
}

void HttpConnection::pass_second() {
  if (state_ == State::waiting || time_left_-- > std::chrono::seconds{0}) {
    return;
  }
  if (state_ != State::streaming) {
    hang_up();
  } else if (unsent_bytes_ == 0) {
    write_comment();  // or a proxy hangs up
  }
}

std::string_view HttpConnection::method() const {
  return view_of(parser().get().method_string());
}

std::string_view HttpConnection::header(std::string_view name) const {
  return view_of(parser().get()[beast_view(name)]);
}

bool HttpConnection::has_header(std::string_view name) const {
  return parser().get().count(beast_view(name)) > 0;
}

void HttpConnection::keep_until_sent(std::shared_ptr<void> booking) {
  if (is_open()) {
    kept_.push_back(std::move(booking));
  }
}

void HttpConnection::respond(const HttpResponse& response) {
  if (state_ != State::reading && state_ != State::waiting) {
    return;
  }
  closes_ = response.closes || context_.is_stopping || !parser().is_done() ||
            !parser().keep_alive() || is_old_http();
  std::string text = context_.responder.head_of(response, closes_);
  if (response.status != 204) {
    HttpResponder::add_header(text, "Content-Length", std::to_string(response.body.size()));
  }
  text += "\r\n";
  if (!is_head()) {
    text += response.body;
  }
  // An answer of the server itself takes no place among the open requests.
  const Activity activity = state_ == State::reading ? Activity::idle : Activity::busy;
  enter(State::answering, time_to_send(text.size()), activity);
  enqueue(std::move(text));
  write();
}

void HttpConnection::begin_events(std::string first) {
  if (state_ != State::waiting) {
    return;
  }
  closes_ = true;
  std::string head = context_.responder.head_of(
      {.type = event_stream_type, .headers = {{"X-Accel-Buffering", "no"}}}, true);
  if (!is_old_http()) {
    HttpResponder::add_header(head, "Transfer-Encoding", "chunked");
  }
  enqueue(head + "\r\n");
  if (is_head()) {
    enter(State::answering, HttpServer::request_time_max, Activity::busy);
    write();
    return;
  }
  enter(State::streaming, heartbeat_interval, Activity::busy);
  ErrorCode ignored;  // the system would keep megabytes for each client that does not read
  std::ignore = socket_.set_option(net::socket_base::send_buffer_size{65'536}, ignored);
  write_events(std::make_shared<const std::string>(std::move(first)));
  write();
  read();
}

void HttpConnection::write_events(std::shared_ptr<const std::string> text) {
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

void HttpConnection::end_events() {
  if (state_ == State::streaming) {
    enter(State::answering, time_to_send(unsent_bytes_), Activity::busy);
    enqueue(is_old_http() ? "\n" : buffers_to_string(http::make_chunk_last()));
    write();
  }
}

void HttpConnection::enter(State state, std::chrono::seconds time, Activity activity) {
  // An idle connection that has just been used is the last to be evicted. A new one keeps the place
  // of its arrival, however late its thread begins to read.
  const bool was_used = std::exchange(state_, state) != state && activity == Activity::idle;
  time_left_ = time;
  if (std::exchange(activity_, activity) != activity || was_used) {
    context_.table.set_activity(handle_, activity);
  }
}

void HttpConnection::begin_request(std::chrono::seconds time) {
  enter(State::reading, time, Activity::idle);
  parser_.emplace();
  parser().header_limit(header_bytes_max);
  parser().body_limit(std::numeric_limits<std::uint64_t>::max());  // until admit_head()
}

void HttpConnection::read() {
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

void HttpConnection::take_input() {
  ErrorCode error;
  const bool is_in_body = state_ == State::reading && parser().is_header_done();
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

void HttpConnection::on_input_end() {
  if (state_ == State::reading || state_ == State::lingering) {
    hang_up();
  } else if (is_open()) {
    enter(state_, time_left_, Activity::deserted);
  }
  if (state_ == State::streaming) {
    // A client that has closed both sides answers this with a reset.
    write_comment();
    socket_.async_wait(Socket::wait_error,
                       [self = shared_from_this()](ErrorCode) { self->hang_up(); });
  }
}

void HttpConnection::parse() {
  if (!parser().got_some()) {
    // Some clients end a body with a line that is not part of it (RFC 9112, 2.2).
    const std::string_view text{static_cast<const char*>(input_.data().data()), input_.size()};
    input_.consume(std::min(text.find_first_not_of("\r\n"), text.size()));
    time_left_ = input_.size() > 0 ? HttpServer::request_time_max : time_left_;
  }
  ErrorCode error;
  while (!error && input_.size() > 0 && !parser().is_done()) {
    const bool had_header = parser().is_header_done();
    input_.consume(parser().put(input_.data(), error));
    if (!error && !(had_header ? find_room(body().size(), true) : admit_head())) {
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
  } else if (!parser().is_done()) {
    read();
  } else if (const auto own = context_.responder.own_answer(*this)) {
    respond(*own);
  } else {
    pass_request_on();
  }
}

void HttpConnection::pass_request_on() {
  const ConnectionTable::Admission admission = context_.table.admit_request(handle_);
  if (admission == ConnectionTable::Admission::evicted) {
    hang_up();
  } else if (admission == ConnectionTable::Admission::full) {
    refuse(429, Errc::limit_exceeded,
           fmt::format("at most {} requests and streams may be open",
                       context_.table.limits().requests_max));
  } else {
    state_ = State::waiting;
    activity_ = Activity::busy;
    read();
    context_.responder.callbacks().request(shared_from_this());
  }
}

bool HttpConnection::admit_head() {
  if (!parser().is_header_done()) {
    return true;
  }
  // A proxy could understand these in another way than Beast does (RFC 9112, 3.2 and 6.3).
  const auto& head = parser().get();
  if (head.count(http::field::host) > 1 ||
      (has_header("Transfer-Encoding") && !parser().chunked()) ||
      has_coding_but(head, http::field::transfer_encoding, "chunked")) {
    refuse(400, Errc::malformed, "a request has one Host, and no Transfer-Encoding but chunked");
    return false;
  }
  take_host_from_target(parser().get());
  return parser().is_done() || admit_body();
}

bool HttpConnection::admit_body() {
  if (has_coding_but(parser().get(), http::field::content_encoding, "identity")) {
    refuse(415, Errc::invalid_argument, "send the body uncompressed, without Content-Encoding");
    return false;
  }
  const auto length = parser().content_length();
  const auto& own_limit = context_.responder.callbacks().body_limit;
  if (context_.responder.passes_requests_on()) {
    const bool may_be_larger = !length || *length > HttpServer::body_bytes_max;
    body_limit_ = may_be_larger && own_limit ? own_limit(*this) : HttpServer::body_bytes_max;
  }
  parser().body_limit(body_limit_);
  const std::size_t announced = length.value_or(0);
  if (announced > body_limit_) {
    refuse_large_body();
    return false;
  }
  // It books nothing yet, but spares the client an upload for which there is no room now.
  if (!find_room(announced, false)) {
    return false;
  }
  time_left_ = time_to_send(parser().chunked() ? body_limit_ : announced);
  // A client of HTTP/1.0 would take it for the answer (RFC 9110, 10.1.1).
  if (input_.size() == 0 && !is_old_http() &&
      iequals(parser().get()[http::field::expect], "100-continue")) {
    enqueue("HTTP/1.1 100 Continue\r\n\r\n");
    write();
  }
  return true;
}

bool HttpConnection::find_room(std::size_t bytes, bool has_arrived) {
  const std::size_t bound = large_bodies_bytes_max / (bytes > HttpServer::body_bytes_max ? 2 : 1);
  if (bytes <= header_bytes_max ||
      context_.table.admit_body(handle_, {bytes, bound, has_arrived})) {
    return true;
  }
  refuse(429, Errc::limit_exceeded, fmt::format("all open requests have at most {} bytes", bound));
  return false;
}

void HttpConnection::refuse_large_body() {
  refuse(413, Errc::limit_exceeded, fmt::format("a body has at most {} bytes", body_limit_));
}

void HttpConnection::refuse(int status, Errc code, std::string why) {
  respond(context_.responder.refusal(*this, status, {code, std::move(why)}));
}

void HttpConnection::enqueue(std::string text) {
  unsent_bytes_ += text.size();
  queued_.push_back(std::make_shared<const std::string>(std::move(text)));
}

void HttpConnection::write_comment() {
  write_events(std::make_shared<const std::string>(":\n\n"));
}

void HttpConnection::write() {
  if (!writing_.empty()) {
    return;
  }
  writing_.swap(queued_);
  kept_for_writing_.swap(kept_);
  std::vector<net::const_buffer> buffers;
  buffers.reserve(writing_.size());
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
                       hang_up();
                     } else if (!queued_.empty()) {
                       write();
                     } else if (state_ == State::answering) {
                       on_answered();
                     }
                   });
}

void HttpConnection::on_answered() {
  if (body().size() > header_bytes_max) {
    context_.table.release_body(handle_);
  }
  if (!closes_ && !context_.is_stopping) {
    begin_request(idle_time_max);
    parse();
    return;
  }
  ErrorCode ignored;
  std::ignore = socket_.shutdown(tcp::socket::shutdown_send, ignored);
  parser_.emplace();
  enter(State::lingering, HttpServer::request_time_max, Activity::idle);
  read();
}

}  // namespace troupe::node

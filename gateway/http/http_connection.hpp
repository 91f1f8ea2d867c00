#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "gateway/http/connection_table.hpp"
#include "gateway/http/http_responder.hpp"
#include "gateway/http/http_socket.hpp"

// After the headers that Boost 1.74 needs first.
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

namespace troupe::node {

/// Reads the requests of one client, one at a time, and writes their answers.
///
/// Owned by one HTTP thread, and shared with the work for its request.
class HttpConnection final : public HttpExchange,
                             public std::enable_shared_from_this<HttpConnection> {
 public:
  /// What the connections of one thread share.
  struct Context {
    ConnectionTable& table;
    HttpResponder responder;
    std::function<void(std::uint64_t number)> closed;
    bool is_stopping = false;
  };

  HttpConnection(Context& context, http_socket::Socket socket, ConnectionTable::Handle handle)
      : context_(context), socket_(std::move(socket)), handle_(handle) {}

  void start();
  /// Also ends the work for its request, which would otherwise hold memory without a place.
  void drop();
  void pass_second();

  std::string_view method() const override;
  std::string_view target() const override { return http_socket::view_of(parser().get().target()); }
  std::string_view header(std::string_view name) const override;
  bool has_header(std::string_view name) const override;
  std::string_view body() const override { return parser().get().body(); }
  std::size_t unsent_bytes() const override { return unsent_bytes_ - written_bytes_; }
  bool is_open() const override { return state_ == State::waiting || state_ == State::streaming; }
  void call_when_dropped(std::function<void()> give_up) override { give_up_ = std::move(give_up); }
  void hang_up() override;
  void keep_until_sent(std::shared_ptr<void> booking) override;
  void respond(const HttpResponse& response) override;
  void begin_events(std::string first) override;
  void write_events(std::shared_ptr<const std::string> text) override;
  void end_events() override;

 private:
  using Activity = ConnectionTable::Activity;
  /// Takes memory as the bytes come, and not for the length that a client announces.
  struct GrowingBody : boost::beast::http::string_body {
    struct reader : boost::beast::http::string_body::reader {
      using boost::beast::http::string_body::reader::reader;
      static void init(const boost::optional<std::uint64_t>& /*length*/,
                       http_socket::ErrorCode& error) {
        error = {};
      }
    };
  };
  using Parser = boost::beast::http::request_parser<GrowingBody>;
  /// While `lingering`, the client's bytes are dropped. To close at once would destroy the answer.
  enum class State { reading, waiting, answering, streaming, lingering, closed };

  [[nodiscard]] Parser& parser() const {
    TROUPE_CHECK(parser_.has_value(), "a connection is used before start()");
    return *parser_;
  }
  [[nodiscard]] bool is_old_http() const { return parser().get().version() < 11; }
  [[nodiscard]] bool is_head() const { return method() == "HEAD"; }
  void enter(State state, std::chrono::seconds time, Activity activity);

  void begin_request(std::chrono::seconds time);
  /// It goes on while a request waits, to notice a client that has gone. It lends Asio no buffer,
  /// so that the next request can be parsed meanwhile.
  void read();
  void take_input();
  /// A client that has only closed its side still gets its answer or its events (RFC 9112, 9.6).
  void on_input_end();
  void parse();
  void pass_request_on();
  /// Returns false if it has refused the request.
  bool admit_head();
  bool admit_body();
  /// Refuses the request, and returns false, unless its body can grow to this size. A body counts
  /// by the bytes that have come, so neither chunks nor a mere Content-Length keep others out.
  bool find_room(std::size_t bytes, bool has_arrived);
  void refuse_large_body();
  void refuse(int status, base::Errc code, std::string why);

  void enqueue(std::string text);
  void write_comment();
  void write();
  void on_answered();

  Context& context_;
  http_socket::Socket socket_;
  const ConnectionTable::Handle handle_;
  Activity activity_ = Activity::idle;  ///< as last told to the table
  State state_ = State::reading;
  std::chrono::seconds time_left_{};
  boost::beast::flat_buffer input_;
  mutable std::optional<Parser> parser_;
  std::size_t body_limit_ = 0;  ///< stays 0 if the server passes no request on
  std::vector<std::shared_ptr<const std::string>> queued_;
  std::vector<std::shared_ptr<const std::string>> writing_;
  std::size_t unsent_bytes_ = 0;             ///< of those two
  std::size_t written_bytes_ = 0;            ///< of `writing_`
  std::vector<std::shared_ptr<void>> kept_;  ///< for `queued_`
  std::vector<std::shared_ptr<void>> kept_for_writing_;
  std::function<void()> give_up_;
  bool is_reading_ = false;
  bool has_input_ended_ = false;
  bool closes_ = false;  ///< no further request is read
};

}  // namespace troupe::node

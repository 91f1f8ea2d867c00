#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.hpp"

namespace troupe::node {

/// Names and values, without line ends.
using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

/// Runs work on one HTTP thread after a delay, unless that thread ends first. Thread-safe.
using RunAfter = std::function<void(base::Duration, std::function<void()>)>;

inline constexpr std::string_view event_stream_type = "text/event-stream; charset=utf-8";

struct HttpResponse {
  int status = 200;
  std::string body{};
  std::string_view type = "text/plain; charset=utf-8";
  HttpHeaders headers{};  ///< further ones
  bool closes = false;    ///< the connection ends after it
};

/// One HTTP request and the right to answer it: by respond(), or by begin_events().
///
/// Owned by the thread of its connection. The views end with the answer. After the client has gone,
/// answers are dropped.
class HttpExchange {
 public:
  virtual ~HttpExchange() = default;

  [[nodiscard]] virtual std::string_view method() const = 0;
  /// The path and the query, also if the client has sent a whole URL.
  [[nodiscard]] virtual std::string_view target() const = 0;
  /// Empty if the request has no such header.
  [[nodiscard]] virtual std::string_view header(std::string_view name) const = 0;
  /// Also if its value is empty.
  [[nodiscard]] virtual bool has_header(std::string_view name) const = 0;
  [[nodiscard]] virtual std::string_view body() const = 0;

  /// Afterwards this object must not be used: it may stand for the next request.
  virtual void respond(const HttpResponse& response) = 0;

  /// A full server drops requests whose client has gone. It then calls the last function given.
  virtual void call_when_dropped(std::function<void()> give_up) = 0;

  /// Keeps this until all that is written next has left, or the connection has ended.
  virtual void keep_until_sent(std::shared_ptr<void> booking) = 0;
  /// Ends the connection, also in the middle of an answer.
  virtual void hang_up() = 0;

  /// Answers with server-sent events, of which `first` is the beginning.
  virtual void begin_events(std::string first) = 0;
  /// The text is shared among all clients that get it.
  virtual void write_events(std::shared_ptr<const std::string> text) = 0;
  virtual void end_events() = 0;
  [[nodiscard]] virtual std::size_t unsent_bytes() const = 0;
  /// Whether an answer or events may still be written.
  [[nodiscard]] virtual bool is_open() const = 0;
};

}  // namespace troupe::node

#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::node {

struct HttpResponse {
  int status = 200;
  std::string body{};
  std::string_view type = "text/plain; charset=utf-8";
  std::string headers{};  ///< further ones, each with its line end
  bool closes = false;    ///< the connection ends after it
};

/// One HTTP request and the right to answer it: by respond(), or by begin_events().
///
/// Owned by the server's thread. The views end with the answer. After the client has gone, answers
/// are dropped.
class HttpExchange {
 public:
  virtual ~HttpExchange() = default;

  [[nodiscard]] virtual std::string_view method() const = 0;
  [[nodiscard]] virtual std::string_view target() const = 0;
  /// Empty if the request has no such header.
  [[nodiscard]] virtual std::string_view header(std::string_view name) const = 0;
  /// Also if its value is empty.
  [[nodiscard]] virtual bool has_header(std::string_view name) const = 0;
  [[nodiscard]] virtual std::string_view body() const = 0;

  /// Afterwards this object must not be used: it may stand for the next request.
  virtual void respond(const HttpResponse& response) = 0;

  /// Answers with server-sent events.
  virtual void begin_events() = 0;
  /// The text is shared among all clients that get it.
  virtual void write_events(std::shared_ptr<const std::string> text) = 0;
  virtual void end_events() = 0;
  [[nodiscard]] virtual std::size_t unsent_bytes() const = 0;
  [[nodiscard]] virtual bool is_open() const = 0;
};

}  // namespace troupe::node

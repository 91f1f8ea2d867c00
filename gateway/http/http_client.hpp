#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "gateway/http/http_exchange.hpp"

namespace troupe::node {

struct HttpAnswer {
  int status = 0;
  std::string body{};
  /// From the header Retry-After, in seconds or as a date. At most a day.
  std::optional<base::Duration> retry_after{};
};

/// One POST to http://HOST[:PORT]/PATH, on a connection of its own.
///
/// Not thread-safe. It advances only inside wait_for(). Destroying it closes the connection.
class HttpPost {
 public:
  /// Blocks while it resolves the host.
  HttpPost(const std::string& url, const HttpHeaders& headers, std::string body);
  ~HttpPost();
  HttpPost(const HttpPost&) = delete;
  HttpPost& operator=(const HttpPost&) = delete;

  /// Blocks. Returns whether the request has ended.
  bool wait_for(base::Duration time);
  /// The answer, as far as it has come. Fails with invalid_argument, unavailable, or timed_out if
  /// the request is still open.
  [[nodiscard]] base::Result<HttpAnswer> answer() const;

 private:
  class Transfer;

  std::string host_;
  std::optional<base::Error> failure_;  ///< there is no transfer then
  std::unique_ptr<Transfer> transfer_;
};

}  // namespace troupe::node

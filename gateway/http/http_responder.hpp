#pragma once

#include <ctime>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/http/http.hpp"

namespace troupe::node {

/// Writes what an HttpServer says by itself: the answers to probes, its refusals, and the head of
/// every answer. Owned by one HTTP thread.
class HttpResponder {
 public:
  HttpResponder(HttpServer::Callbacks callbacks, bool is_loopback);

  /// The answer of the server itself. Empty if the request is for Callbacks::request.
  [[nodiscard]] std::optional<HttpResponse> own_answer(const HttpExchange& request) const;
  [[nodiscard]] HttpResponse refusal(const HttpExchange& request, int status,
                                     const base::Error& why) const;
  /// All but the framing of the body, and the empty line.
  [[nodiscard]] std::string head_of(const HttpResponse& response, bool closes);
  static void add_header(std::string& head, std::string_view name, std::string_view value);

  [[nodiscard]] const HttpServer::Callbacks& callbacks() const { return callbacks_; }
  [[nodiscard]] bool passes_requests_on() const {
    return callbacks_.request && (callbacks_.is_public || is_loopback_);
  }

 private:
  HttpServer::Callbacks callbacks_;
  bool is_loopback_;
  std::time_t date_seconds_ = 0;
  std::string date_;  ///< of `date_seconds_`
};

}  // namespace troupe::node

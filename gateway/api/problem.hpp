#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "actors/request/ask_error.hpp"
#include "base/errors.hpp"
#include "gateway/http/http_exchange.hpp"

namespace troupe::node::gateway {

/// Why a request has no reply.
struct Problem {
  int status = 500;
  std::string_view code{};  ///< the name of a base::Errc or a base::Outcome
  std::string detail{};
  std::string_view outcome = "not_run";  ///< or may_have_run, or refusal
  HttpHeaders headers{};

  /// Whether the same request can succeed later.
  [[nodiscard]] bool may_pass() const { return status == 429 || status > 500; }
};

template <class T>
using Checked = base::Result<T, Problem>;

[[nodiscard]] inline Problem bad_request(std::string why) {
  return {400, "invalid_argument", std::move(why)};
}

/// The refusals of the control service and of batches have a status for each code. Those of other
/// actors are 422.
[[nodiscard]] Problem problem_of(const actors::AskError& error, bool is_control);

/// By RFC 9457.
[[nodiscard]] HttpResponse response_of(const Problem& problem);

}  // namespace troupe::node::gateway

#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "gateway/http/http_exchange.hpp"

namespace troupe::node {

/// Where and how a node exports its spans.
struct OtlpSettings {
  std::string url{};  ///< empty: it exports none
  double trace_ratio = 0;
  /// The attributes of the resource, such as service.name.
  std::map<std::string, std::string> resource{};
  HttpHeaders headers{};  ///< may hold secrets
  base::Duration timeout = std::chrono::seconds{10};
  base::Duration interval = std::chrono::milliseconds{500};
  std::size_t batch_spans_max = 512;
  /// One for each variable that is ignored. They never show its value.
  std::vector<std::string> warnings{};
};

/// Completes the node's own settings by the standard variables OTEL_*. A given `url` and a
/// `trace_ratio` above 0 win. `variable` returns null for one that is not set.
///
/// It never fails, because the variables may be meant for the program's own OpenTelemetry.
[[nodiscard]] OtlpSettings with_otel_variables(
    OtlpSettings own, const std::function<const char*(const char*)>& variable);

}  // namespace troupe::node

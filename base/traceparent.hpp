#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/trace_context.hpp"

// The header of W3C Trace Context, with its caller's decision whether the trace is recorded.

namespace troupe::base {

/// As TraceContext::depth: the caller records no spans of this trace. It lies beyond every depth at
/// which a trace goes on, so a node of an earlier release records one span at most.
inline constexpr std::uint64_t depth_of_unsampled = std::uint64_t{1} << 32U;

[[nodiscard]] inline bool is_sampled(const TraceContext& context) {
  return context.depth < depth_of_unsampled;
}

/// As parse_traceparent(), but also for a trace that is not sampled.
[[nodiscard]] std::optional<TraceContext> trace_of_caller(std::string_view header);
[[nodiscard]] std::string traceparent_text(const TraceContext& context);

}  // namespace troupe::base

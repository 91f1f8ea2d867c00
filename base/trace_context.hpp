#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::base {

/// The position of a message in a trace. Nodes send it as it lies in memory.
struct TraceContext {
  /// As `span`, from a client that records no span of its own.
  static constexpr std::uint64_t no_parent = ~std::uint64_t{0};

  std::uint64_t trace_high = 0;
  std::uint64_t trace_low = 0;
  std::uint64_t span = 0;   ///< that sent the message
  std::uint64_t depth = 0;  ///< how many handlers lie between the first message and this one

  explicit operator bool() const { return span != 0; }
  /// 32 hexadecimal digits.
  [[nodiscard]] std::string trace_id() const;
};

/// As TraceContext::depth: the caller records no spans of this trace. It lies beyond every depth at
/// which a trace goes on, so a node of an earlier release records one span at most.
inline constexpr std::uint64_t depth_of_unsampled = std::uint64_t{1} << 32U;

[[nodiscard]] inline bool is_sampled(const TraceContext& context) {
  return context.depth < depth_of_unsampled;
}

/// Reads the header of W3C Trace Context, with its caller's decision whether the trace is recorded.
/// Nothing if it is malformed.
[[nodiscard]] std::optional<TraceContext> trace_of_caller(std::string_view header);
[[nodiscard]] std::string traceparent_text(const TraceContext& context);

}  // namespace troupe::base

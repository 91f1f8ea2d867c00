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

/// Reads the header of W3C Trace Context. Nothing if it is malformed, or if its sender does not
/// record the trace.
[[nodiscard]] std::optional<TraceContext> parse_traceparent(std::string_view header);

}  // namespace troupe::base

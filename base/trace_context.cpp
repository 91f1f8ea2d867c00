#include "base/trace_context.hpp"

#include <fmt/format.h>

#include "base/text/classic_locale.hpp"

namespace troupe::base {

std::string TraceContext::trace_id() const {
  return fmt::format("{:016x}{:016x}", trace_high, trace_low);
}

std::string traceparent_text(const TraceContext& context) {
  return fmt::format("00-{}-{:016x}-0{:d}", context.trace_id(), context.span, is_sampled(context));
}

std::optional<TraceContext> trace_of_caller(std::string_view header) {
  constexpr std::string_view form = "xx-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx";
  constexpr std::string_view digits = "0123456789abcdef";
  // Later versions may append fields.
  const bool has_more =
      header.size() > form.size() && header[form.size()] == '-' && !header.starts_with("00");
  if ((header.size() != form.size() && !has_more) || header.starts_with("ff")) {
    return std::nullopt;
  }
  for (std::size_t i = 0; i < form.size(); ++i) {
    if (form[i] == '-' ? header[i] != '-' : digits.find(header[i]) == std::string_view::npos) {
      return std::nullopt;
    }
  }
  const auto number = [&](std::size_t at, std::size_t length) {
    return parse_number<std::uint64_t>(header.substr(at, length), 16).value_or(0);
  };
  const std::uint64_t depth = (number(53, 2) & 1U) != 0 ? 0 : depth_of_unsampled;
  const TraceContext context{number(3, 16), number(19, 16), number(36, 16), depth};
  if (!context || (context.trace_high | context.trace_low) == 0) {
    return std::nullopt;
  }
  return context;
}

}  // namespace troupe::base

#include "base/wire/time_wire.hpp"

#include <limits>

namespace troupe::base {

namespace {

/// Reads nanoseconds, or a text that `parse` understands.
template <class Value, class Parse>
bool read_ns(WireReader& in, Value& value, Parse parse, std::string_view expected) {
  if (in.peek() == WireReader::Kind::text) {
    std::string_view text;
    const auto parsed = in.text(text) ? parse(text) : std::nullopt;
    value = parsed.value_or(Value{});
    return parsed || in.fail(expected);
  }
  using Limits = std::numeric_limits<std::int64_t>;
  std::int64_t ns = 0;
  const bool ok = in.signed_integer(ns, Limits::min(), Limits::max());
  value = Value{Duration{ns}};
  return ok;
}

}  // namespace

void write_duration(WireWriter& out, Duration value) {
  if (out.by_name) {
    out.text(exact_text(value));
  } else {
    out.signed_integer(value.count());
  }
}

bool read_duration(WireReader& in, Duration& value) {
  return read_ns(in, value, parse_duration, "duration, such as \"1.5s\"");
}

void write_time(WireWriter& out, WallTime value) {
  if (out.by_name) {
    out.text(exact_text(value));
  } else {
    out.signed_integer(value.time_since_epoch().count());
  }
}

bool read_time(WireReader& in, WallTime& value) {
  return read_ns(in, value, parse_time, "time, such as \"2026-12-03T12:25:35Z\"");
}

}  // namespace troupe::base

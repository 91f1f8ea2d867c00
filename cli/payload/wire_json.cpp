#include "cli/payload/wire_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>

#include "base/wire/wire.hpp"
#include "cli/payload/json.hpp"

namespace troupe::cli {

namespace {

bool append_wire_text(std::string& out, base::WireReader& in) {
  std::string_view text;
  if (!in.text(text)) {
    return false;
  }
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  if (std::all_of(text.begin(), text.end(), is_plain)) {
    out += '"';
    out += text;
    out += '"';
  } else if (text.starts_with(base::detail::inner_empty_prefix)) {
    return false;
  } else {
    out += to_json(std::string{text});
  }
  return true;
}

bool append_common_value(std::string& out, base::WireReader& in);

// NOLINTNEXTLINE(misc-no-recursion): the reader limits the depth
bool append_wire_items(std::string& out, base::WireReader& in, bool is_map) {
  std::uint32_t count = 0;
  if (!(is_map ? in.enter_map(count) : in.enter_array(count))) {
    return false;
  }
  out += is_map ? '{' : '[';
  for (std::uint32_t at = 0; at < count; ++at) {
    if (at > 0) {
      out += ',';
    }
    if (is_map) {
      if (!append_wire_text(out, in)) {
        return false;
      }
      out += ':';
    }
    if (!append_common_value(out, in)) {
      return false;
    }
  }
  in.leave();
  out += is_map ? '}' : ']';
  return true;
}

/// False also for values whose spelling is left to the library: floats, far times, nested
/// optionals, and keys that are no texts.
// NOLINTNEXTLINE(misc-no-recursion): the reader limits the depth
bool append_common_value(std::string& out, base::WireReader& in) {
  using Kind = base::WireReader::Kind;
  using Limits = std::numeric_limits<std::int64_t>;
  const Kind kind = in.peek();
  if (kind == Kind::text) {
    return append_wire_text(out, in);
  }
  if (kind == Kind::array || kind == Kind::map) {
    return !base::read_far_time(in) && append_wire_items(out, in, kind == Kind::map);
  }
  if (std::int64_t number = 0;
      kind == Kind::integer && in.signed_integer(number, Limits::min(), Limits::max())) {
    const fmt::format_int digits{number};
    out.append(digits.data(), digits.size());
  } else if (bool flag = false; kind == Kind::boolean && in.boolean(flag)) {
    out += flag ? "true" : "false";
  } else if (base::ByteView bytes; kind == Kind::binary && in.binary(bytes)) {
    out += '"';
    out += to_base64(bytes);
    out += '"';
  } else if (kind == Kind::nil && in.nil()) {
    out += "null";
  } else {
    return false;
  }
  return true;
}

}  // namespace

base::Result<void> append_json(std::string& out, base::ByteView value) {
  const std::size_t size = out.size();
  if (base::WireReader in{value}; append_common_value(out, in) && in.at_end()) {
    return {};
  }
  out.resize(size);
  const auto decoded = decode_reply(value);
  TROUPE_RETURN_IF_ERROR(decoded);
  out += to_json(*decoded);
  return {};
}

}  // namespace troupe::cli

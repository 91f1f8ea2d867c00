#include "base/wire/same_value.hpp"

#include <bit>
#include <string>

namespace troupe::base {

namespace {

/// Takes a plain value, or the header of a list or map, off the front. Takes all if that is broken.
ByteView take_wire_token(ByteView& rest) {
  WireReader in{rest, nullptr, {.elements_max = ~0U}};
  std::uint32_t count = 0;
  const WireReader::Kind kind = in.peek();
  (void)(kind == WireReader::Kind::map     ? in.enter_map(count)
         : kind == WireReader::Kind::array ? in.enter_array(count)
                                           : in.skip());
  const ByteView token = rest.first(rest.size() - in.remaining_bytes());
  rest = in.remaining();
  return token;
}

void write_comparable_token(WireWriter& out, ByteView token) {
  const WireReader::Kind kind = WireReader{token}.peek();
  double real = 0;
  std::int64_t whole = 0;
  if (kind == WireReader::Kind::floating && WireReader{token}.floating(real)) {
    const bool is_zero = std::bit_cast<std::uint64_t>(real) << 1U == 0;
    write_as_integer_if_whole(out, is_zero ? 0 : real);
  } else if (kind == WireReader::Kind::integer &&
             WireReader{token}.signed_integer(whole, INT64_MIN, INT64_MAX)) {
    out.signed_integer(whole);  // never through a double, which would make 2^53 + 1 equal to 2^53
  } else {
    out.raw(token);
  }
}

void write_with_other_sign(WireWriter& out, ByteView token) {
  std::string digits;
  std::string_view text;
  int number = 0;
  if (!WireReader{token}.key(text, digits) || !detail::read_key(text, number) ||
      number < INT8_MIN || number > UINT8_MAX) {
    out.raw(token);
    return;
  }
  number += number < 0 ? 0x100 : number > INT8_MAX ? -0x100 : 0;
  digits.empty() ? out.text(std::to_string(number)) : out.signed_integer(number);
}

}  // namespace

bool are_same_values(ByteView a, ByteView b) {
  if (as_text(a) == as_text(b)) {
    return true;
  }
  while (!a.empty() && !b.empty()) {
    const ByteView left = take_wire_token(a);
    const ByteView right = take_wire_token(b);
    if (as_text(left) != as_text(right) && comparable_form(left) != comparable_form(right)) {
      return false;
    }
  }
  return a.empty() && b.empty();
}

Bytes comparable_form(ByteView value) {
  WireWriter out;
  while (!value.empty()) {
    write_comparable_token(out, take_wire_token(value));
  }
  return out.take();
}

CompactValue with_other_char_sign(const CompactValue& message) {
  CompactValue other;
  WireWriter out;
  auto next_float = message.whole_floats.begin();
  std::size_t bounds_passed = 0;
  for (ByteView rest = message.bytes; !rest.empty();) {
    const std::size_t offset = message.bytes.size() - rest.size();
    // The two forms of a char may differ in length, which moves the floats behind it.
    for (; next_float != message.whole_floats.end() && *next_float <= offset; ++next_float) {
      other.whole_floats.push_back(static_cast<std::uint32_t>(out.written().size()));
    }
    while (bounds_passed < message.char_spans.size() &&
           message.char_spans[bounds_passed] <= offset) {
      ++bounds_passed;
    }
    const ByteView token = take_wire_token(rest);
    bounds_passed % 2 == 1 ? write_with_other_sign(out, token) : out.raw(token);
  }
  other.bytes = out.take();
  return other;
}

std::array<Bytes, 3> released_forms(const CompactValue& message) {
  return {message.bytes, CompactValue{message}.full(), without_whole_floats(message.bytes)};
}

Bytes shorter_form(ByteView message) {
  if (as_text(message).find('\xCB') == std::string_view::npos) {  // the first byte of a float
    return {};
  }
  Bytes shorter = without_whole_floats(message);
  return as_text(shorter) == as_text(message) ? Bytes{} : std::move(shorter);
}

}  // namespace troupe::base

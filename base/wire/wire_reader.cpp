#include "base/wire/wire.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstddef>
#include <limits>
#include <span>
#include <string>
#include <tuple>
#include <utility>

#include "base/wire/read_notes.hpp"

namespace troupe::base {

namespace {

using Kind = WireReader::Kind;

constexpr std::string_view more_bytes = "more bytes than there are";

static_assert(std::endian::native == std::endian::little, "numbers are swapped as they are copied");

/// Where each run of first bytes begins, by the overview of the MessagePack specification.
constexpr std::pair<std::size_t, Kind> first_bytes[] = {
    {0x00, Kind::integer},  {0x80, Kind::map},     {0x90, Kind::array},
    {0xA0, Kind::text},     {0xC0, Kind::nil},     {0xC1, Kind::extension},
    {0xC2, Kind::boolean},  {0xC4, Kind::binary},  {0xC7, Kind::extension},
    {0xCA, Kind::floating}, {0xCC, Kind::integer}, {0xD4, Kind::extension},
    {0xD9, Kind::text},     {0xDC, Kind::array},   {0xDE, Kind::map},
    {0xE0, Kind::integer}};

constexpr auto all_kinds = [] {
  std::array<Kind, 256> all{};
  for (const auto& [first, kind] : first_bytes) {
    std::ranges::fill(std::span{all}.subspan(first), kind);
  }
  return all;
}();

}  // namespace

constinit const std::array<Kind, 256> WireReader::kinds = all_kinds;

std::string_view to_string(WireReader::Kind kind) {
  constexpr std::array<std::string_view, 10> names{
      "nil",   "bool", "int", "float",     "string",
      "bytes", "list", "map", "extension", "the end of the bytes"};
  return names.at(static_cast<std::size_t>(kind));
}

namespace {

/// The bytes of a reader. Its functions read a value whose kind was checked, and fail if bytes are
/// missing. Lengths and numbers of 1, 2, 4 and 8 bytes follow consecutive first bytes:
/// `one_byte` is the one for 1 byte, also where there is none.
///
/// They are inline, because most of the time of a received message would go into the calls.
struct Source {
  const std::byte*& at;
  const std::byte* end;

  [[nodiscard]] std::size_t left() const { return static_cast<std::size_t>(end - at); }
  std::uint8_t first() { return static_cast<std::uint8_t>(*at++); }

  [[gnu::always_inline]] bool number(unsigned one_byte, std::uint8_t first, std::uint64_t& value) {
    switch (first - one_byte) {  // a branch, not a shift: the processor guesses it and goes on
      case 0: return load<std::uint8_t>(value);
      case 1: return load<std::uint16_t>(value);
      case 2: return load<std::uint32_t>(value);
      default: return load<std::uint64_t>(value);
    }
  }

  [[gnu::always_inline]] bool integer(std::uint64_t& bits, bool& is_negative) {
    const std::uint8_t one = first();
    if (one < 0x80 || one >= 0xE0) {
      bits = static_cast<std::uint64_t>(static_cast<std::int8_t>(one));
      is_negative = one >= 0xE0;
      return true;
    }
    if (one < 0xD0) {
      return number(0xCC, one, bits);
    }
    if (!number(0xD0, one, bits)) {
      return false;
    }
    const unsigned shift = 64U - (8U << (one - 0xD0U));
    const auto extended = static_cast<std::int64_t>(bits << shift) >> shift;
    bits = static_cast<std::uint64_t>(extended);
    is_negative = extended < 0;
    return true;
  }

  /// Of strings and bytes.
  [[gnu::always_inline]] bool bytes(unsigned one_byte, ByteView& value) {
    const std::uint8_t one = first();
    std::uint64_t size = one & 0x1FU;
    if ((one >= 0xC0 && !number(one_byte, one, size)) || left() < size) {
      return false;
    }
    value = {at, size};
    at += size;
    return true;
  }

 private:
  template <class Number>
  [[gnu::always_inline]] bool load(std::uint64_t& value) {
    if (left() < sizeof(Number)) {
      return false;
    }
    Number swapped = 0;
    std::memcpy(&swapped, at, sizeof swapped);
    value = std::byteswap(swapped);
    at += sizeof swapped;
    return true;
  }
};

/// A function of its own keeps the strings out of the reading functions.
template <class Number>
[[gnu::cold, gnu::noinline]] bool fail_range(WireReader& in, Number min, Number max) {
  return in.fail("int between " + std::to_string(min) + " and " + std::to_string(max));
}

/// The bits of the integer that the next float equals, and whether that is negative. Reads nothing
/// if there is none.
[[gnu::cold, gnu::noinline]] std::optional<std::pair<std::uint64_t, bool>> read_whole_float(
    WireReader& in) {
  double real = 0;
  if (!WireReader{in.remaining()}.floating(real) || real != std::trunc(real) || real < -0x1p63 ||
      real >= 0x1p64 || !in.skip()) {
    return std::nullopt;
  }
  const auto size = static_cast<std::uint64_t>(std::abs(real));
  return std::pair{real < 0 ? 0 - size : size, real < 0};
}

/// For an integer that was read as a double. The owner of the notes decides what follows from a loss.
[[gnu::noinline]] bool note_rounding(WireReader& in, std::uint64_t size) {
  if (static_cast<double>(size) == static_cast<long double>(size)) {
    return true;
  }
  in.note(WireReader::Note::rounded, in.position());
  return in.notes != nullptr || in.fail("a number that a double holds. Make the field an integer");
}

/// A fraction stands for the nearest float, because JSON and Python have no other way to write
/// that. So does 1e11, which is the shortest text of its float. But 16777217 is not 16777216.
[[gnu::cold, gnu::noinline]] bool note_rounding(WireReader& in, double number, float value) {
  in.note(WireReader::Note::rounded, in.position());
  return in.notes != nullptr || std::abs(number) > 0x1p53 || number != std::trunc(number) ||
         fmt::format("{}", number) == fmt::format("{}", value) ||
         in.fail(fmt::format("a number that a float holds, got {}. Make the field a double", number));
}

[[gnu::cold, gnu::noinline]] bool fail_limit(WireReader& in, std::uint32_t max,
                                             std::string_view what) {
  in.is_over_limits = true;
  return in.fail("at most " + std::to_string(max) + std::string{what});
}

}  // namespace

[[gnu::noinline]] bool WireReader::fail(std::string_view expected) {
  if (!failure_) {
    failure_.emplace().problem = "expected ";
    failure_->problem += expected;
    at_ = end_;  // so that later reads fail without looking here
  }
  return false;
}

[[gnu::noinline]] bool WireReader::fail_kind(std::string_view expected) {
  if (!failure_) {
    const Kind got = peek();
    fail(expected);
    failure_->problem += ", got ";
    failure_->problem += to_string(got);
  }
  return false;
}

bool WireReader::fail_inside(std::string_view name) {
  fail("another value");  // if the codec of the value did not say more
  failure_->place.insert(0, fmt::format("/{}", name));
  return false;
}

Error WireReader::error() const {
  if (!failure_) {
    return {Errc::malformed, {}};
  }
  const auto& [place, problem] = *failure_;
  return {has_renamed_field ? Errc::version_mismatch : Errc::malformed,
          place.empty() ? problem : place + ": " + problem};
}

void WireReader::note(Note kind, const std::byte* at, std::string_view name) const {
  if (notes != nullptr) {
    notes->all.push_back({kind, at, std::string{name}});
  }
}

void WireReader::note_map(Note kind, const std::byte* at, bool has_lost_keys) const {
  if (has_lost_keys) {
    note(Note::merged_keys, at);
  }
  // A value that fits its type gets no notes, and so needs no memory.
  if (notes != nullptr && !notes->all.empty() && notes->all.back().at > at) {
    note(kind, at);
  }
}

bool WireReader::nil() {
  if (peek() != Kind::nil) {
    return fail_kind("nil");
  }
  ++at_;
  return true;
}

bool WireReader::boolean(bool& value) {
  if (peek() != Kind::boolean) {
    return fail_kind("bool");
  }
  value = Source{at_, end_}.first() == 0xC3;
  return true;
}

[[gnu::always_inline]] inline bool WireReader::read_integer(std::uint64_t& bits,
                                                            bool& is_negative) {
  if (peek() == Kind::integer) [[likely]] {
    return Source{at_, end_}.integer(bits, is_negative) || fail(more_bytes);
  }
  const auto whole = read_whole_float(*this);
  std::tie(bits, is_negative) = whole.value_or(std::pair<std::uint64_t, bool>{});
  return whole || fail_kind("int");
}

bool WireReader::signed_integer(std::int64_t& value, std::int64_t min, std::int64_t max) {
  std::uint64_t bits = 0;
  bool is_negative = false;
  if (!read_integer(bits, is_negative)) {
    return false;
  }
  const auto number = static_cast<std::int64_t>(bits);
  const bool is_too_large = !is_negative && number < 0;
  if (is_too_large || number < min || number > max) {
    return fail_range(*this, min, max);
  }
  value = number;
  return true;
}

bool WireReader::unsigned_integer(std::uint64_t& value, std::uint64_t max) {
  std::uint64_t bits = 0;
  bool is_negative = false;
  if (!read_integer(bits, is_negative)) {
    return false;
  }
  if (is_negative || bits > max) {
    return fail_range(*this, std::uint64_t{0}, max);
  }
  value = bits;
  return true;
}

[[gnu::always_inline]] inline bool WireReader::read_floating(double& value) {
  const Kind kind = peek();
  if (kind != Kind::floating && kind != Kind::integer) {
    return fail_kind("float");
  }
  Source source{at_, end_};
  std::uint64_t bits = 0;
  if (kind == Kind::integer) {
    bool is_negative = false;
    if (!source.integer(bits, is_negative)) {
      return fail(more_bytes);
    }
    value = is_negative ? static_cast<double>(static_cast<std::int64_t>(bits))
                        : static_cast<double>(bits);
    return std::abs(value) < 0x1p53 || note_rounding(*this, is_negative ? 0 - bits : bits);
  }
  const std::uint8_t first = source.first();
  if (!source.number(0xC8, first, bits)) {
    return fail(more_bytes);
  }
  value = first == 0xCA
              ? static_cast<double>(std::bit_cast<float>(static_cast<std::uint32_t>(bits)))
              : std::bit_cast<double>(bits);
  return true;
}

bool WireReader::floating(double& value) {
  return read_floating(value);
}

bool WireReader::floating32(float& value) {
  double number = 0;
  if (!read_floating(number)) {
    return false;
  }
  if (std::abs(number) > std::numeric_limits<float>::max() && __builtin_isfinite(number)) {
    return fail("float of 32 bits");
  }
  value = static_cast<float>(number);
  return !__builtin_islessgreater(double{value}, number) || note_rounding(*this, number, value);
}

bool WireReader::text(std::string_view& value) {
  ByteView bytes;
  if (peek() != Kind::text) {
    return fail_kind("string");
  }
  if (!Source{at_, end_}.bytes(0xD9, bytes)) {
    return fail(more_bytes);
  }
  value = as_text(bytes);
  return true;
}

bool WireReader::key(std::string_view& value, std::string& digits) {
  if (peek() != Kind::integer) {
    return text(value);
  }
  std::uint64_t bits = 0;
  bool is_negative = false;
  if (!Source{at_, end_}.integer(bits, is_negative)) {
    return fail(more_bytes);
  }
  digits = is_negative ? std::to_string(static_cast<std::int64_t>(bits)) : std::to_string(bits);
  value = digits;
  return true;
}

bool WireReader::binary(ByteView& value) {
  if (peek() != Kind::binary) {
    return fail_kind("bytes");
  }
  return Source{at_, end_}.bytes(0xC4, value) || fail(more_bytes);
}

[[gnu::always_inline]] inline bool WireReader::enter(Kind kind, std::string_view expected,
                                                     unsigned values_each, std::uint32_t& count) {
  if (peek() != kind) {
    return fail_kind(expected);
  }
  Source source{at_, end_};
  const std::uint8_t first = source.first();
  std::uint64_t number = first & 0x0FU;
  if (first >= 0xC0 && !source.number(kind == Kind::array ? 0xDB : 0xDD, first, number)) {
    return fail(more_bytes);
  }
  if (number * values_each > remaining_bytes()) {
    return fail("as many elements as the list or map declares");
  }
  if (++depth_ > limits_.depth_max) {
    return fail_limit(*this, limits_.depth_max, " nested levels");
  }
  elements_ += kind == Kind::array && is_at_uncounted_number() ? 0 : number;
  if (elements_ > limits_.elements_max) {
    return fail_limit(*this, limits_.elements_max, " elements a message");
  }
  count = static_cast<std::uint32_t>(number);
  return true;
}

bool WireReader::enter_array(std::uint32_t& count) { return enter(Kind::array, "list", 1, count); }
bool WireReader::enter_map(std::uint32_t& count) { return enter(Kind::map, "map", 2, count); }

bool WireReader::skip() {
  Source source{at_, end_};
  std::uint64_t bits = 0;
  bool is_negative = false;
  ByteView bytes;
  std::uint32_t count = 0;
  switch (peek()) {
    case Kind::nil:
    case Kind::boolean: ++at_; return true;
    case Kind::integer: return source.integer(bits, is_negative) || fail(more_bytes);
    case Kind::floating: return source.number(0xC8, source.first(), bits) || fail(more_bytes);
    case Kind::text: return source.bytes(0xD9, bytes) || fail(more_bytes);
    case Kind::binary: return binary(bytes);
    case Kind::array:
    case Kind::map: break;
    case Kind::extension: return fail("a type of the wire format's list");
    case Kind::end: return fail("one more value");
  }
  const bool is_map = peek() == Kind::map;
  bool ok = is_map ? enter_map(count) : enter_array(count);
  for (; ok && count > 0; --count) {
    ok = (!is_map || skip()) && skip();
  }
  leave();
  return ok;
}

std::string exceeded_limit(ByteView value, WireLimits limits) {
  WireReader in{value, nullptr, limits};
  return !in.skip() && in.is_over_limits ? in.error().context : std::string{};
}

namespace detail {

template <class T>
bool BuiltinCodec<T>::read(WireReader& in, void* value) {
  T& field = *static_cast<T*>(value);
  if constexpr (std::is_same_v<T, bool>) {
    return in.boolean(field);
  } else if constexpr (std::is_same_v<T, float>) {
    return in.floating32(field);
  } else if constexpr (std::is_same_v<T, double>) {
    return in.floating(field);
  } else if constexpr (std::is_same_v<T, std::string>) {
    std::string_view view;
    if (!in.text(view)) {
      return false;
    }
    if (!field.empty() || view.size() > field.capacity()) {
      field = std::string{view};  // quicker than assign(), and takes no spare memory
    } else if (!view.empty()) {
      field.append(view);
    }
    return true;
  } else if constexpr (std::is_same_v<T, Bytes>) {
    ByteView view;
    if (!in.binary(view)) {
      return false;
    }
    field.assign(view.begin(), view.end());
    return true;
  } else {
    const std::byte* at = in.at_;
    std::uint64_t bits = 0;
    bool is_negative = false;
    if (in.peek() != Kind::integer || !Source{at, in.end_}.integer(bits, is_negative) ||
        !(is_negative ? std::in_range<T>(static_cast<std::int64_t>(bits))
                      : std::in_range<T>(bits))) {
      return read_any_integer(in, field);  // a whole float, or else it reports what does not fit
    }
    in.at_ = at;
    field = static_cast<T>(bits);
    return true;
  }
}

template bool BuiltinCodec<bool>::read(WireReader&, void*);
template bool BuiltinCodec<std::int8_t>::read(WireReader&, void*);
template bool BuiltinCodec<std::int16_t>::read(WireReader&, void*);
template bool BuiltinCodec<std::int32_t>::read(WireReader&, void*);
template bool BuiltinCodec<std::int64_t>::read(WireReader&, void*);
template bool BuiltinCodec<std::uint8_t>::read(WireReader&, void*);
template bool BuiltinCodec<std::uint16_t>::read(WireReader&, void*);
template bool BuiltinCodec<std::uint32_t>::read(WireReader&, void*);
template bool BuiltinCodec<std::uint64_t>::read(WireReader&, void*);
template bool BuiltinCodec<float>::read(WireReader&, void*);
template bool BuiltinCodec<double>::read(WireReader&, void*);
template bool BuiltinCodec<std::string>::read(WireReader&, void*);
template bool BuiltinCodec<Bytes>::read(WireReader&, void*);

bool is_finite_beyond(double number, double size_max) {
  // The linker may take std::isfinite() and std::isnan() from a program with -ffast-math, where
  // they are constants. So the library uses the compiler's builtins.
  return std::abs(number) > size_max && __builtin_isfinite(number);
}

bool fail_at_element(WireReader& in, std::uint32_t index) {
  return in.fail_inside(std::to_string(index));
}

bool fail_at_key(WireReader& in, std::string_view key) {
  return in.fail("an integer as key, got \"" + std::string{key} + '"');
}

Error error_of_whole(const WireReader& in, bool is_read) {
  return is_read ? Error{Errc::malformed, std::to_string(in.remaining_bytes()) + " bytes too many"}
                 : in.error();
}

}  // namespace detail

}  // namespace troupe::base

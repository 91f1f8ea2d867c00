#include "base/wire/whole_floats.hpp"

#include <bit>
#include <cmath>

#include "base/check.hpp"

namespace troupe::base {

namespace {

/// A deeper value keeps its bytes.
constexpr std::uint32_t rewritten_depth_max = 256;

/// Where a number lies. A row is a map inside a list.
enum class NumberNesting : std::uint8_t { outside, in_list, in_row };

/// Calls `visit` with the bytes and the nesting of each number of the next value, except in times.
template <class Visit>
// NOLINTNEXTLINE(misc-no-recursion): the reader limits the depth
bool visit_numbers(WireReader& in, NumberNesting nesting, const Visit& visit) {
  const WireReader::Kind kind = in.peek();
  const bool is_map = kind == WireReader::Kind::map;
  if (!is_map && kind != WireReader::Kind::array) {
    const ByteView rest = in.remaining();
    if (in.skip() && (kind == WireReader::Kind::integer || kind == WireReader::Kind::floating)) {
      visit(rest.first(rest.size() - in.remaining_bytes()), nesting);
    }
    return !in.failed();
  }
  if (!is_map && read_far_time(in)) {  // readers know it by the widths of its numbers
    return true;
  }
  if (nesting == (is_map ? NumberNesting::in_list : NumberNesting::outside)) {
    nesting = is_map ? NumberNesting::in_row : NumberNesting::in_list;
  }
  std::uint32_t count = 0;
  bool ok = is_map ? in.enter_map(count) : in.enter_array(count);
  for (; ok && count > 0; --count) {
    ok = (!is_map || visit_numbers(in, nesting, visit)) && visit_numbers(in, nesting, visit);
  }
  in.leave();
  return ok;
}

/// Copies a value, and has `write` write the numbers that `selects`.
template <class Select>
Bytes rewrite_numbers(ByteView value, void (*write)(WireWriter&, double), const Select& selects) {
  WireWriter out;
  WireReader in{value, nullptr, {.depth_max = rewritten_depth_max, .elements_max = ~0U}};
  const std::byte* copied = value.data();
  const auto rewrite = [&](ByteView number, NumberNesting nesting) {
    if (double real = 0; selects(number, nesting) && WireReader{number}.floating(real)) {
      out.raw({copied, number.data()});
      write(out, real);
      copied = number.data() + number.size();
    }
  };
  if (!visit_numbers(in, NumberNesting::outside, rewrite) || !in.at_end()) {
    return {value.begin(), value.end()};
  }
  out.raw({copied, value.data() + value.size()});
  return out.take();
}

Bytes with_floats_up_to(NumberNesting deepest, ByteView value,
                        std::span<const std::uint32_t> offsets) {
  auto next = offsets.begin();
  return rewrite_numbers(value, detail::write_float64, [&](ByteView number, NumberNesting nesting) {
    const std::ptrdiff_t offset = number.data() - value.data();
    while (next != offsets.end() && *next < offset) {
      ++next;
    }
    return next != offsets.end() && *next == offset && nesting <= deepest;
  });
}

/// Precondition: a number begins at each offset.
Bytes splice_floats(ByteView value, std::span<const std::uint32_t> offsets) {
  Bytes full(value.size() + sizeof(double) * offsets.size());
  WireWriter out{full.data(), full.size()};
  std::size_t copied = 0;
  for (const std::uint32_t offset : offsets) {
    WireReader in{value.subspan(offset)};
    double real = 0;
    const bool is_number = in.floating(real);
    TROUPE_CHECK(is_number, "the writer has noted where a number begins");
    out.raw(value.subspan(copied, offset - copied));
    detail::write_float64(out, real);
    copied = value.size() - in.remaining_bytes();
  }
  out.raw(value.subspan(copied));
  TROUPE_CHECK(out.is_in_room(), "a float takes at most eight bytes more than an integer");
  full.resize(out.written().size());
  return full;
}

}  // namespace

Bytes CompactValue::full() && {
  return whole_floats.empty() ? std::move(bytes) : with_floats(bytes, whole_floats);
}

void write_as_integer_if_whole(WireWriter& out, double value) {
  // In a process with -ffast-math, a subnormal number equals 0. Only its bits tell them apart.
  if (value != std::trunc(value) || value < -0x1p63 || value >= 0x1p64 ||
      (value == 0 && std::bit_cast<std::uint64_t>(value) != 0)) {
    detail::write_float64(out, value);
  } else if (value < 0) {
    out.signed_integer(static_cast<std::int64_t>(value));
  } else {
    out.unsigned_integer(static_cast<std::uint64_t>(value));
  }
}

Bytes with_floats(ByteView value, std::span<const std::uint32_t> offsets) {
  return with_floats_up_to(NumberNesting::in_row, value, offsets);
}

Bytes with_floats_outside_of_rows(ByteView value, std::span<const std::uint32_t> offsets) {
  return with_floats_up_to(NumberNesting::in_list, value, offsets);
}

Bytes with_floats_of_fields(ByteView fields, std::span<const std::uint32_t> offsets,
                            std::span<const FieldSpan> opaque) {
  if (opaque.empty()) {
    return splice_floats(fields, offsets);
  }
  std::vector<std::uint32_t> chosen;
  auto next = offsets.begin();
  const auto skip_to = [&](std::size_t offset) {
    while (next != offsets.end() && *next < offset) {
      ++next;
    }
  };
  const auto choose = [&](ByteView number, NumberNesting nesting) {
    const auto offset = static_cast<std::size_t>(number.data() - fields.data());
    skip_to(offset);
    if (next != offsets.end() && *next == offset && nesting != NumberNesting::in_row) {
      chosen.push_back(*next);
    }
  };
  for (const FieldSpan field : opaque) {
    for (; next != offsets.end() && *next < field.begin; ++next) {
      chosen.push_back(*next);
    }
    WireReader in{fields.subspan(field.begin, field.end - field.begin),
                  nullptr,
                  {.depth_max = rewritten_depth_max - 1, .elements_max = ~0U}};
    // A field that is too deep, or is not one value, decides the bytes of the others too.
    if (!visit_numbers(in, NumberNesting::outside, choose) || !in.at_end()) {
      return with_floats_outside_of_rows(fields, offsets);
    }
    skip_to(field.end);
  }
  chosen.insert(chosen.end(), next, offsets.end());
  return splice_floats(fields, chosen);
}

Bytes without_whole_floats(ByteView value) {
  return rewrite_numbers(
      value, write_as_integer_if_whole, [](ByteView number, NumberNesting /*place*/) {
        return number.front() == std::byte{0xCB};  // a float of 32 bits could grow
      });
}

void compact_beyond(Bytes& value, std::size_t bytes_max) {
  if (value.size() > bytes_max) {
    value = without_whole_floats(value);
  }
}

}  // namespace troupe::base

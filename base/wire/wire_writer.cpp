#include "base/wire/wire.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstddef>
#include <stdexcept>

#include <msgpack/pack.hpp>

#include "base/wire/whole_floats.hpp"

namespace troupe::base {

namespace {

/// The largest first part of a value: its first byte, and a number of 64 bits.
constexpr std::size_t header_bytes_max = 9;
constexpr std::size_t own_bytes_min = 256;
/// Copying so many costs less than letting the next writer grow its memory again.
constexpr std::size_t copied_bytes_max = 4096;

/// What a writer leaves for the next one on this thread.
constexpr std::size_t spare_bytes_max = 128U << 10U;
constinit thread_local bool is_thread_ending = false;
struct Spare {
  Bytes bytes;
  ~Spare() { is_thread_ending = true; }
};
thread_local Spare spare;

static_assert(std::endian::native == std::endian::little, "numbers are swapped as they are copied");

std::uint32_t length(std::size_t size) { return static_cast<std::uint32_t>(size); }

/// What the library writes to: memory that was reserved before.
struct Cursor {
  std::byte*& at;
  void write(const char* data, std::size_t size) {
    std::memcpy(at, data, size);
    at += size;
  }
};

template <class T>
void write_builtin(WireWriter& out, const T& value) {
  if constexpr (std::is_same_v<T, bool>) {
    out.boolean(value);
  } else if constexpr (std::is_floating_point_v<T>) {
    out.floating(value);
  } else if constexpr (std::is_unsigned_v<T>) {
    out.unsigned_integer(value);
  } else if constexpr (std::is_integral_v<T>) {
    out.signed_integer(value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    out.text(value);
  } else {
    out.binary(value);
  }
}

template <class T>
[[gnu::noinline]] void write_and_grow(WireWriter& out, const T& value) {
  write_builtin(out, value);
}

}  // namespace

/// Writes the rarer forms of values into memory that was reserved.
struct WireWriter::Packer : private Cursor, msgpack::packer<Cursor> {
  explicit Packer(WireWriter& writer)
      : Cursor{writer.at_}, msgpack::packer<Cursor>(static_cast<Cursor&>(*this)) {}
};

/// Writes the lowest bytes of the value, behind the first byte.
template <std::size_t bytes>
void WireWriter::put(std::uint8_t first, std::uint64_t value) {
  const std::uint64_t swapped = __builtin_bswap64(value << (64 - 8 * bytes));
  *at_ = std::byte{first};
  std::memcpy(at_ + 1, &swapped, bytes);
  at_ += 1 + bytes;
}

void WireWriter::nil() {
  reserve(header_bytes_max);
  Packer{*this}.pack_nil();
}

void WireWriter::boolean(bool value) {
  reserve(header_bytes_max);
  *at_++ = value ? std::byte{0xC3} : std::byte{0xC2};
}

void WireWriter::unsigned_integer(std::uint64_t value) {
  reserve(header_bytes_max);
  if (value < 0x80) {
    *at_++ = static_cast<std::byte>(value);
  } else if (value <= UINT8_MAX) {
    put<1>(0xCC, value);
  } else if (value <= UINT16_MAX) {
    put<2>(0xCD, value);
  } else if (value <= UINT32_MAX) {
    put<4>(0xCE, value);
  } else {
    put<8>(0xCF, value);
  }
}

void WireWriter::signed_integer(std::int64_t value) {
  const auto bits = static_cast<std::uint64_t>(value);
  if (value >= 0) {
    return unsigned_integer(bits);
  }
  reserve(header_bytes_max);
  if (value >= -0x20) {
    *at_++ = static_cast<std::byte>(value);
  } else if (value >= INT8_MIN) {
    put<1>(0xD0, bits);
  } else if (value >= INT16_MIN) {
    put<2>(0xD1, bits);
  } else if (value >= INT32_MIN) {
    put<4>(0xD2, bits);
  } else {
    put<8>(0xD3, bits);
  }
}

void WireWriter::sort_elements(const std::vector<std::size_t>& begins) {
  std::vector<std::string> elements;
  for (std::size_t i = begins.size(); i-- > 0; at_ = begin_ + begins[i]) {
    elements.emplace_back(as_text(written().subspan(begins[i])));
  }
  std::ranges::sort(elements);
  for (const std::string& element : elements) {
    raw(as_bytes(element));
  }
}

void WireWriter::floating(double value) {
  reserve(header_bytes_max);
  const bool may_be_integer = !by_name || is_state || whole_floats != nullptr;
  // The library would lose the sign of -0.0, and convert 2^64 to an integer that cannot hold it.
  // In a process with -ffast-math, it would also take a subnormal number for 0.
  if (!may_be_integer || value == 0x1p64 ||
      (value == 0 && std::bit_cast<std::uint64_t>(value) != 0)) {
    return put<8>(0xCB, std::bit_cast<std::uint64_t>(value));
  }
  if (saves_room) [[unlikely]] {
    return write_as_integer_if_whole(*this, value);
  }
  // msgpack-cxx 4.1.3 makes an integer of a whole float, and 7.0 does not. Nodes up to 0.5.0
  // match keys, hashes and list elements by their bytes, so the library decides, as it does there.
  const std::size_t offset = written().size();
  Packer{*this}.pack_double(value);
  if (whole_floats != nullptr && written()[offset] != std::byte{0xCB}) {
    if (is_in_row && is_state) {
      ++floats_in_rows;
    } else {
      whole_floats->push_back(length(offset));
    }
  }
}

void WireWriter::note_char(std::size_t begin, char value) {
  if (!char_spans->empty() && char_spans->back() == begin) {
    char_spans->back() = length(written().size());
  } else if (static_cast<unsigned char>(value) > INT8_MAX) {  // the others have only one form
    char_spans->push_back(length(begin));
    char_spans->push_back(length(written().size()));
  }
}

void detail::write_float64(WireWriter& out, double value) {
  std::array<std::byte, 9> bytes{std::byte{0xCB}};
  for (unsigned i = 1; i < bytes.size(); ++i) {
    bytes[i] = static_cast<std::byte>(std::bit_cast<std::uint64_t>(value) >> (64 - 8 * i));
  }
  out.raw(bytes);
}

void WireWriter::text(std::string_view value) {
  reserve(header_bytes_max + value.size());
  if (value.size() < 0x20) {
    *at_++ = static_cast<std::byte>(0xA0 + value.size());
  } else if (value.size() <= 0xFF) {
    put<1>(0xD9, value.size());
  } else {
    Packer{*this}.pack_str(length(value.size()));
  }
  put_bytes(as_bytes(value));
}

void WireWriter::put_bytes(ByteView bytes) {
  if (!bytes.empty()) {
    std::memcpy(at_, bytes.data(), bytes.size());
    at_ += bytes.size();
  }
}

void WireWriter::binary(ByteView value) {
  reserve(header_bytes_max + value.size());
  Packer{*this}.pack_bin(length(value.size()));
  put_bytes(value);
}

void WireWriter::array(std::size_t count) {
  reserve(header_bytes_max);
  if (count < 0x10) {
    *at_++ = static_cast<std::byte>(0x90 + count);
  } else {
    Packer{*this}.pack_array(length(count));
  }
}

void WireWriter::map(std::size_t count) {
  reserve(header_bytes_max);
  Packer{*this}.pack_map(length(count));
}

void WireWriter::raw(ByteView encoded) {
  reserve(encoded.size());
  put_bytes(encoded);
}

[[gnu::noinline]] void WireWriter::grow(std::size_t bytes) {
  const ByteView before = written();
  if (limit != nullptr && before.size() + bytes > limit->bytes) {
    throw LimitExceeded{limit->text};
  }
  const bool is_first = own_.empty();
  if (is_first && !is_thread_ending) {
    own_ = std::exchange(spare.bytes, {});
  }
  const std::size_t wanted = 2 * before.size() + bytes + own_bytes_min;
  if (own_.size() < wanted) {
    own_.resize(wanted);
  }
  if (is_first) {
    std::copy(before.begin(), before.end(), own_.begin());
  }
  begin_ = own_.data();
  at_ = begin_ + before.size();
  end_ = begin_ + own_.size();
}

/// Otherwise each large message would need new pages from the system.
void WireWriter::keep_memory() {
  if (!is_thread_ending && own_.size() > spare.bytes.size() && own_.size() <= spare_bytes_max) {
    spare.bytes = std::move(own_);
  }
}

Bytes WireWriter::take() {
  if (written().size() > full_message_bytes_max && by_name && whole_floats == nullptr) {
    return without_whole_floats(written());
  }
  if (own_.empty() || written().size() <= std::max(own_.size() / 2, copied_bytes_max)) {
    return {begin_, at_};  // the rest of the memory is for the next writer
  }
  own_.resize(written().size());
  return std::move(own_);
}

namespace detail {

template <class T>
[[gnu::flatten]] void BuiltinCodec<T>::write(WireWriter& out, const void* value) {
  const T& field = *static_cast<const T*>(value);
  // Once the compiler knows that there is room, an integer needs no call and no stack frame.
  if (std::is_integral_v<T> && static_cast<std::size_t>(out.end_ - out.at_) < header_bytes_max) {
    return write_and_grow(out, field);
  }
  write_builtin(out, field);
}

template void BuiltinCodec<bool>::write(WireWriter&, const void*);
template void BuiltinCodec<std::int8_t>::write(WireWriter&, const void*);
template void BuiltinCodec<std::int16_t>::write(WireWriter&, const void*);
template void BuiltinCodec<std::int32_t>::write(WireWriter&, const void*);
template void BuiltinCodec<std::int64_t>::write(WireWriter&, const void*);
template void BuiltinCodec<std::uint8_t>::write(WireWriter&, const void*);
template void BuiltinCodec<std::uint16_t>::write(WireWriter&, const void*);
template void BuiltinCodec<std::uint32_t>::write(WireWriter&, const void*);
template void BuiltinCodec<std::uint64_t>::write(WireWriter&, const void*);
template void BuiltinCodec<float>::write(WireWriter&, const void*);
template void BuiltinCodec<double>::write(WireWriter&, const void*);
template void BuiltinCodec<std::string>::write(WireWriter&, const void*);
template void BuiltinCodec<Bytes>::write(WireWriter&, const void*);

}  // namespace detail

}  // namespace troupe::base

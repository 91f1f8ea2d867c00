#include "cli/payload/utf8_buffer.hpp"

#include "cli/payload/text_encoding.hpp"

namespace troupe::cli {

Utf8Buffer::int_type Utf8Buffer::underflow() {
  while (gptr() == egptr()) {
    char first = 0;
    const bool is_last = !source_.get(first);
    if (!is_last) {
      raw_ += first;
      read_arrived();
    }
    decode(is_last);
    if (is_last && decoded_.empty()) {
      return traits_type::eof();
    }
  }
  return traits_type::to_int_type(*gptr());
}

std::streamsize Utf8Buffer::showmanyc() {
  read_arrived();
  decode(false);
  return egptr() - gptr();
}

void Utf8Buffer::read_arrived() {
  constexpr std::size_t chunk_bytes = 16'384;
  const std::size_t size = raw_.size();
  raw_.resize(size + chunk_bytes);
  raw_.resize(size + static_cast<std::size_t>(source_.readsome(&raw_[size], chunk_bytes)));
}

void Utf8Buffer::find_encoding(bool is_last) {
  // Without a byte order mark, a first character from ASCII tells the order.
  const bool seems_little = raw_[0] != 0 && raw_[1] == 0;
  const bool seems_big = raw_[0] == 0 && raw_[1] != 0;
  if (seems_little && raw_.size() < 4 && !is_last) {
    return;
  }
  // `find . -print0` begins with the folder, a zero byte, and a path in that folder.
  const bool is_of_find = seems_little && raw_.size() >= 4 && raw_[2] == raw_[0] &&
                          (raw_[3] == '/' || (raw_[0] == '/' && raw_[3] != 0));
  has_guessed_utf16_ = (seems_little && !is_of_find) || seems_big;
  encoding_ = raw_.starts_with("\xFE\xFF") || seems_big            ? Encoding::big_endian
              : raw_.starts_with("\xFF\xFE") || has_guessed_utf16_ ? Encoding::little_endian
                                                                   : Encoding::bytes;
}

void Utf8Buffer::decode(bool is_last) {
  if (encoding_ == Encoding::unknown && raw_.size() >= 2) {
    find_encoding(is_last);
  }
  decoded_.clear();
  if (encoding_ == Encoding::little_endian || encoding_ == Encoding::big_endian) {
    decode_utf16(is_last);
  } else if (encoding_ == Encoding::bytes || is_last) {
    decoded_.swap(raw_);
  }
  setg(decoded_.data(), decoded_.data(), decoded_.data() + decoded_.size());
}

void Utf8Buffer::decode_utf16(bool is_last) {
  const std::size_t high = encoding_ == Encoding::big_endian ? 0 : 1;
  const auto unit_at = [&](std::size_t at) {
    return std::uint32_t{static_cast<unsigned char>(raw_[at + high])} << 8U |
           static_cast<unsigned char>(raw_[at + 1 - high]);
  };
  std::size_t at = 0;
  for (; at + 2 <= raw_.size(); at += 2) {
    const std::uint32_t unit = unit_at(at);
    const bool begins_pair = (unit & 0xFC00U) == 0xD800U;
    if (begins_pair && at + 4 > raw_.size()) {
      break;
    }
    if (begins_pair && (unit_at(at + 2) & 0xFC00U) == 0xDC00U) {
      at += 2;
      append_utf8(decoded_, 0x10000U + ((unit & 0x3FFU) << 10U) + (unit_at(at) & 0x3FFU));
    } else {
      append_utf8(decoded_, (unit & 0xF800U) == 0xD800U ? 0 : unit);
    }
  }
  raw_.erase(0, at);
  if (is_last && !raw_.empty()) {
    raw_.clear();
    decoded_ += '\0';
  }
}

}  // namespace troupe::cli

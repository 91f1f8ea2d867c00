#pragma once

#include <cstdint>
#include <istream>
#include <streambuf>
#include <string>

namespace troupe::cli {

/// Passes an input on as it arrives, and turns it into UTF-8 if it begins like UTF-16. Half a
/// character of UTF-16 becomes a zero byte, which no payload may have. Not thread-safe.
class Utf8Buffer final : public std::streambuf {
 public:
  explicit Utf8Buffer(std::istream& source) : source_(source) {}

 private:
  enum class Encoding : std::uint8_t { unknown, bytes, little_endian, big_endian };

  int_type underflow() override;
  std::streamsize showmanyc() override;
  void read_arrived();
  void decode(bool is_last);
  void decode_utf16(bool is_last);

  std::istream& source_;
  Encoding encoding_ = Encoding::unknown;
  std::string raw_;  ///< not decoded yet
  std::string decoded_;
};

}  // namespace troupe::cli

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

  /// Whether it reads UTF-16 although the input has no byte order mark.
  [[nodiscard]] bool has_guessed_utf16() const { return has_guessed_utf16_; }

 private:
  enum class Encoding : std::uint8_t { unknown, bytes, little_endian, big_endian };

  int_type underflow() override;
  std::streamsize showmanyc() override;
  void read_arrived();
  void find_encoding(bool is_last);
  void decode(bool is_last);
  void decode_utf16(bool is_last);

  std::istream& source_;
  Encoding encoding_ = Encoding::unknown;
  bool has_guessed_utf16_ = false;
  std::string raw_;  ///< not decoded yet
  std::string decoded_;
};

}  // namespace troupe::cli

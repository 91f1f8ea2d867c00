#pragma once

#include <iconv.h>

#include <istream>
#include <memory>
#include <streambuf>
#include <string>
#include <utility>

namespace troupe::cli {

/// Passes an input on in UTF-8 as it arrives. Not thread-safe. Its output ends before the first
/// bytes that are no character of the encoding.
class TextDecoder final : public std::streambuf {
 public:
  /// A byte order mark overrules `encoding`, and is passed on.
  TextDecoder(std::istream& source, std::string encoding)
      : source_(source), encoding_(std::move(encoding)) {}

  [[nodiscard]] static bool knows(const std::string& encoding);
  [[nodiscard]] const std::string& encoding() const { return encoding_; }
  [[nodiscard]] bool has_failed() const { return has_failed_; }

 private:
  using Converter = std::unique_ptr<void, int (*)(iconv_t)>;

  static Converter open(const std::string& encoding);
  int_type underflow() override;
  std::streamsize showmanyc() override;
  bool find_encoding();
  void convert();

  std::istream& source_;
  std::string encoding_;
  Converter converter_{nullptr, iconv_close};
  std::string raw_;  ///< not decoded yet
  std::string decoded_;
  bool is_over_ = false;
  bool has_failed_ = false;
};

}  // namespace troupe::cli

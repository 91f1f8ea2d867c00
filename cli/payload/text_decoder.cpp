#include "cli/payload/text_decoder.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/text/characters.hpp"

namespace troupe::cli {

TextDecoder::Converter TextDecoder::open(const std::string& encoding) {
  iconv_t converter = iconv_open("UTF-8", encoding.c_str());
  return {reinterpret_cast<std::intptr_t>(converter) == -1 ? nullptr : converter, iconv_close};
}

bool TextDecoder::knows(const std::string& encoding) {
  return !encoding.contains('/') && open(encoding);  // not //IGNORE, which drops characters
}

TextDecoder::int_type TextDecoder::underflow() {
  while (gptr() == egptr() && !is_over_) {
    if (char first = 0; source_.get(first)) {
      raw_ += first;
    }
    showmanyc();
  }
  return gptr() == egptr() ? traits_type::eof() : traits_type::to_int_type(*gptr());
}

std::streamsize TextDecoder::showmanyc() {
  constexpr std::size_t chunk_bytes = 16'384;
  char chunk[chunk_bytes];
  raw_.append(chunk, static_cast<std::size_t>(source_.readsome(chunk, chunk_bytes)));
  is_over_ = is_over_ || source_.bad();
  if (!is_over_ && (converter_ || find_encoding())) {
    decoded_.resize(16 * chunk_bytes);  // TSCII makes 12 bytes of one, and none makes more
    convert();
  }
  return egptr() - gptr();
}

/// False while the first bytes may still become a byte order mark.
bool TextDecoder::find_encoding() {
  using namespace std::string_view_literals;
  for (const auto& [mark, name] : {std::pair{"\xEF\xBB\xBF"sv, "UTF-8"},
                                   {"\xFF\xFE\0\0"sv, "UTF-32LE"},
                                   {"\0\0\xFE\xFF"sv, "UTF-32BE"},
                                   {"\xFF\xFE"sv, "UTF-16LE"},
                                   {"\xFE\xFF"sv, "UTF-16BE"}}) {
    if (raw_.starts_with(mark)) {
      encoding_ = name;
      break;
    }
    if (mark.starts_with(raw_) && source_.good()) {
      return false;
    }
  }
  converter_ = open(encoding_);
  is_over_ = has_failed_ = !converter_;
  return !is_over_;
}

void TextDecoder::convert() {
  // At the end, a call without input gives the letter that has waited for an accent.
  const bool is_last = !source_.good() && raw_.empty();
  // iconv() would take a tenth of the reader's time to copy the lines that are valid UTF-8.
  const std::string_view lines{raw_.data(), encoding_ == "UTF-8" ? raw_.rfind('\n') + 1 : 0};
  const std::size_t copied =
      base::is_valid_utf8(lines) ? lines.copy(&decoded_[0], lines.size()) : 0;
  char* from = raw_.data() + copied;
  char* to = decoded_.data() + copied;
  std::size_t left = raw_.size() - copied;
  std::size_t room = decoded_.size() - copied;
  const std::size_t result = iconv(converter_.get(), is_last ? nullptr : &from, &left, &to, &room);
  // EINVAL is half a character, whose rest may still come.
  has_failed_ = result == static_cast<std::size_t>(-1) && (errno != EINVAL || !source_.good());
  // glibc also takes numbers beyond Unicode.
  char* const end = std::adjacent_find(
      decoded_.data() + copied, to,
      [](unsigned char lead, unsigned char next) { return lead * 0x100 + next >= 0xF490; });
  has_failed_ = has_failed_ || end != to;
  is_over_ = is_last || has_failed_;
  raw_.erase(0, raw_.size() - left);
  setg(decoded_.data(), decoded_.data(), end);
}

}  // namespace troupe::cli

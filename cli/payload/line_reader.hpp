#pragma once

#include <cstddef>
#include <istream>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::cli {

/// Splits an input into lines that end in LF, CR LF or CR, with bounded memory and time for each.
/// Not thread-safe.
class LineReader {
 public:
  enum class Wait : bool { no, yes };
  enum class End : bool { line, nul };  ///< with `nul`, only a zero byte ends a line
  /// The largest value of a store, 16 MiB, takes less as JSON.
  static constexpr std::size_t line_bytes_max = std::size_t{128} << 20U;

  struct Line {
    std::string text;         ///< without its end; cut after `kept_bytes_max`
    bool is_endless = false;  ///< longer than line_bytes_max; nothing more is read
  };

  explicit LineReader(std::istream& input, std::size_t kept_bytes_max = line_bytes_max,
                      End end = End::line)
      : input_(input), kept_bytes_max_(kept_bytes_max), end_(end) {}

  /// Empty at the end of the input, and with Wait::no if no whole line has arrived yet.
  [[nodiscard]] std::optional<Line> next(Wait wait) {
    while (bytes_ <= line_bytes_max) {
      if (taken_ == chunk_.size() && !read_chunk(wait)) {
        return input_.eof() && bytes_ > 0 ? std::optional{take_line()} : std::nullopt;
      }
      if (std::exchange(follows_cr_, false) && chunk_[taken_] == '\n') {
        ++taken_;
        continue;
      }
      std::string_view part = std::string_view{chunk_}.substr(taken_);
      part = part.substr(0, part.find(end_ == End::nul ? '\0' : '\n'));
      part = end_ == End::nul ? part : part.substr(0, part.find('\r'));
      line_ += part.substr(0, kept_bytes_max_ - line_.size());
      bytes_ += part.size();
      taken_ += part.size();
      if (bytes_ > line_bytes_max) {
        return Line{std::move(line_), true};
      }
      if (taken_ < chunk_.size()) {
        follows_cr_ = chunk_[taken_++] == '\r';
        return take_line();
      }
    }
    return std::nullopt;
  }

 private:
  bool read_chunk(Wait wait) {
    constexpr std::size_t chunk_bytes = 16'384;
    taken_ = 0;
    chunk_.resize(chunk_bytes);
    chunk_.resize(static_cast<std::size_t>(input_.readsome(chunk_.data(), chunk_bytes)));
    if (char first = 0; chunk_.empty() && wait == Wait::yes && input_.get(first)) {
      chunk_ += first;
    }
    return !chunk_.empty();
  }
  Line take_line() {
    bytes_ = 0;
    return {std::exchange(line_, {})};
  }

  std::istream& input_;
  const std::size_t kept_bytes_max_;
  const End end_;
  std::string chunk_;
  std::size_t taken_ = 0;  ///< of `chunk_`
  std::string line_;
  std::size_t bytes_ = 0;  ///< of the line so far, with those that were not kept
  bool follows_cr_ = false;
};

}  // namespace troupe::cli

#include "cli/payload/payload_lines.hpp"

#include <utility>

#include "base/text/characters.hpp"
#include "cli/payload/payload_source.hpp"
#include "cli/payload/row_splitter.hpp"

namespace troupe::cli {

PayloadLines::PayloadLines(std::istream& input, const InputOptions& options)
    : input_(input),
      skipped_lines_(options.skipped_lines),
      is_text_(options.format != InputFormat::nul),
      decoder_(input, options.encoding),
      source_(is_text_ ? decoded_ : input_),
      lines_(source_, payload_bytes_max + 1,
             is_text_ ? LineReader::End::line : LineReader::End::nul) {}

std::optional<PayloadLines::Line> PayloadLines::next(Wait wait) {
  while (!has_stopped_) {
    auto read = lines_.next(wait);
    // A line that an error of the input has cut short must not become a message.
    if (source_.eof() ? input_.bad() || (!read && !decoder_.has_failed()) : !read) {
      break;
    }
    auto text = text_of(std::move(read).value_or(LineReader::Line{}));
    if (++number_ > skipped_lines_ || has_stopped_) {
      const bool is_blank = text.ok() && (is_text_ ? without_blanks(*text) : *text).empty();
      return Line{number_, std::move(text), is_blank};
    }
  }
  return std::nullopt;
}

Checked<std::string> PayloadLines::text_of(LineReader::Line line) {
  const auto stop = [this](const std::string& what, const char* why, const char* todo) {
    has_stopped_ = true;
    return Problem{ExitCode::payload, what + ", so the rest is not read", why, todo};
  };
  if (line.is_endless) {
    return stop("the line has no end", "a message has at most 16 MiB",
                "write one JSON object on each line");
  }
  if ((source_.eof() && decoder_.has_failed()) || line.text.contains('\0')) {
    return stop("the line is not text in " + decoder_.encoding(),
                "it has a zero byte, or bytes that are no character",
                "name the encoding, as in --input-encoding windows-1252 or UTF-16LE. Save a "
                "workbook as CSV; for find -print0, add --input-format nul");
  }
  if (!is_text_ && source_.eof() && line.text.contains('\n')) {
    return stop("this entry has line ends, but no zero byte at its end",
                "the input seems to be a list of lines",
                "use find -print0, or --input-format lines");
  }
  if (line.text.size() > payload_bytes_max) {
    return Problem{ExitCode::payload, "the line is too long", "a message has at most 16 MiB",
                   line.text.starts_with('[')
                       ? "write one JSON object on each line, as jq -c '.[]' does"
                       : "write one JSON object on each line; for more data, pass a path or URL"};
  }
  // Files that were joined have a byte order mark each.
  line.text.erase(0, is_text_ ? line.text.size() - base::without_bom(line.text).size() : 0);
  return std::move(line.text);
}

}  // namespace troupe::cli

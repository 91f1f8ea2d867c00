#include "cli/payload/payload_lines.hpp"

#include <utility>

#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

PayloadLines::PayloadLines(std::istream& input, LineReader::End end)
    : input_(input),
      buffer_(input),
      source_(end == LineReader::End::nul ? input_ : decoded_),
      lines_(source_, payload_bytes_max + 1, end) {}

std::optional<Checked<std::string>> PayloadLines::next(Wait wait) {
  auto read = lines_.next(wait);
  // A line that an error of the input has cut short must not become a message.
  if (!read || (source_.eof() && input_.bad())) {
    return std::nullopt;
  }
  ++number_;
  if (read->is_endless) {
    has_stopped_ = true;
    return Problem{ExitCode::payload, "the line has no end, so the rest is not read",
                   "a message has at most 16 MiB", "write one JSON object on each line"};
  }
  if (read->text.size() > payload_bytes_max) {
    return Problem{ExitCode::payload, "the line is too long", "a message has at most 16 MiB",
                   read->text.starts_with('[')
                       ? "write one JSON object on each line, as jq -c '.[]' does"
                       : "write one JSON object on each line; for more data, pass a path or URL"};
  }
  return std::move(read->text);
}

}  // namespace troupe::cli

#include "cli/payload/payload_lines.hpp"

#include <istream>
#include <utility>

#include "base/text/characters.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

PayloadLines::PayloadLines(std::istream& input) : lines_(input, payload_bytes_max + 1) {}

std::optional<Checked<std::string>> PayloadLines::next(Wait wait) {
  while (auto read = is_unreadable_ ? std::nullopt : lines_.next(wait)) {
    ++number_;
    std::string line = std::move(read->text);
    if (auto problem = number_ == 1 ? problem_of_encoding(line, "the input") : std::nullopt) {
      is_unreadable_ = true;
      return std::move(*problem);
    }
    if (read->is_endless) {
      return Problem{ExitCode::payload, "the line has no end, so the rest is not read",
                     "a message has at most 16 MiB", "write one JSON object on each line"};
    }
    if (line.size() > payload_bytes_max) {
      return Problem{ExitCode::payload, "the line is too long", "a message has at most 16 MiB",
                     "write one JSON object on each line; for more data, pass a path or URL"};
    }
    if (base::without_bom(line).find_first_not_of(" \t") != std::string::npos) {
      return line;
    }
  }
  return std::nullopt;
}

}  // namespace troupe::cli

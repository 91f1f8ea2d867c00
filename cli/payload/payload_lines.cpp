#include "cli/payload/payload_lines.hpp"

#include <algorithm>
#include <istream>
#include <utility>

#include "base/text/characters.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

bool PayloadLines::fill(Wait wait) {
  constexpr std::size_t chunk_bytes = 16'384;
  while (true) {
    const std::size_t end = std::min(chunk_.find('\n', taken_), chunk_.size());
    if (line_.size() <= payload_bytes_max) {
      line_.append(chunk_, taken_, end - taken_);
    }
    if (end < chunk_.size()) {
      taken_ = end + 1;
      return true;
    }
    taken_ = 0;
    chunk_.resize(chunk_bytes);
    chunk_.resize(static_cast<std::size_t>(input_.readsome(chunk_.data(), chunk_bytes)));
    if (chunk_.empty()) {
      char first = 0;
      if (wait == Wait::no || !input_.get(first)) {
        return input_.eof() && !line_.empty();
      }
      chunk_ += first;
    }
  }
}

std::optional<Checked<std::string>> PayloadLines::next(Wait wait) {
  while (!is_unreadable_ && fill(wait)) {
    ++number_;
    std::string line = std::exchange(line_, {});
    if (auto problem = number_ == 1 ? problem_of_encoding(line, "the input") : std::nullopt) {
      is_unreadable_ = true;
      return std::move(*problem);
    }
    if (line.size() > payload_bytes_max) {
      return Problem{ExitCode::payload, "the line is too long", "a message has at most 16 MiB",
                     "write one JSON object on each line; for more data, pass a path or URL"};
    }
    if (base::without_bom(line).find_first_not_of(" \t\r") != std::string::npos) {
      return line;
    }
  }
  return std::nullopt;
}

}  // namespace troupe::cli

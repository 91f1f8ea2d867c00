#include "cli/payload/row_splitter.hpp"

#include <algorithm>
#include <utility>

#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

std::string_view without_blanks(std::string_view text) {
  const auto is_filled = [](char c) { return c != ' ' && c != '\t'; };
  const auto end = std::find_if(text.rbegin(), text.rend(), is_filled).base();
  return {std::find_if(text.begin(), end, is_filled), end};
}

std::size_t count_filled(const Cells& cells) {
  const auto is_filled = [](const std::string& cell) { return !without_blanks(cell).empty(); };
  return static_cast<std::size_t>(std::ranges::count_if(cells, is_filled));
}

std::optional<Checked<Cells>> RowSplitter::add(std::string_view line) {
  bytes_ = (is_in_quotes_ ? bytes_ + 1 : 0) + line.size();
  while (bytes_ <= payload_bytes_max && cells_.size() < cells_max + (is_in_quotes_ ? 1 : 0)) {
    if (!is_in_quotes_) {
      cells_.emplace_back();
      const std::size_t first = line.find_first_not_of(' ');
      is_in_quotes_ = first != std::string_view::npos && line[first] == '"';
      line.remove_prefix(is_in_quotes_ ? first + 1 : 0);
    }
    const bool is_quoted = is_in_quotes_;
    take_quoted(line);
    if (is_in_quotes_) {
      return std::nullopt;
    }
    const std::string_view rest = line.substr(0, line.find(separator_));
    if (!is_quoted) {
      cells_.back() = is_padded_ ? without_blanks(rest) : rest;
    } else if (!without_blanks(rest).empty()) {
      return Problem{ExitCode::payload, "text follows a closing quote, so the rest is not read",
                     "a cell that begins with a quote must end with one",
                     R"(put the whole cell between quotes, and write each quote in it as "")"};
    }
    if (rest.size() == line.size()) {
      Cells row = std::exchange(cells_, {});
      cells_.reserve(row.size());
      return row;
    }
    line.remove_prefix(rest.size() + 1);
  }
  return Problem{ExitCode::payload, "the row is too long, so the rest is not read",
                 "a row has at most 16 MiB and 16,384 cells",
                 "look for a quote that is not closed"};
}

void RowSplitter::take_quoted(std::string_view& line) {
  while (is_in_quotes_) {
    const std::size_t quote = line.find('"');
    cells_.back() += line.substr(0, quote);
    if (quote == std::string_view::npos) {
      cells_.back() += '\n';
      return;
    }
    line.remove_prefix(quote + 1);
    is_in_quotes_ = line.starts_with('"');
    if (is_in_quotes_) {
      cells_.back() += '"';
      line.remove_prefix(1);
    }
  }
}

}  // namespace troupe::cli

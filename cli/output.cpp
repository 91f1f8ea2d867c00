#include "cli/output.hpp"

#include <algorithm>
#include <ostream>
#include <span>
#include <utility>

#include "base/text/characters.hpp"
#include "cli/payload/json.hpp"
#include "cli/payload/yaml.hpp"

namespace troupe::cli {

namespace {

constexpr std::string_view bold = "\033[1m";
constexpr std::string_view red = "\033[31m";
constexpr std::string_view plain = "\033[0m";

/// Removes control characters, which could control the terminal, except those in `kept`.
std::string printable(std::string_view text, std::string_view kept = {}) {
  std::string out;
  for (const char c : text) {
    const auto code = static_cast<unsigned char>(c);
    const bool steers = (code < 0x20 || code == 0x7F) && kept.find(c) == std::string_view::npos;
    out += steers ? ' ' : c;
  }
  return base::escaped(out, kept);
}

/// No cell is empty, so that programs find their columns.
std::string cell_text(const std::string& cell, std::string_view title) {
  return cell.empty() ? "-" : title == "NAME" ? name_text(cell) : printable(cell);
}

/// The number of characters, not of bytes.
std::size_t width_of(std::string_view text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), [](char c) {
    return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U;
  }));
}

}  // namespace

/// A key may have any bytes. With blanks in their place, it would be the name of another actor.
std::string name_text(std::string_view name) {
  return base::escaped(name, {});
}

std::optional<Format> parse_format(std::string_view name) {
  if (name == "table") return Format::table;
  if (name == "wide") return Format::wide;
  if (name == "json") return Format::json;
  if (name == "jsonl") return Format::jsonl;
  if (name == "yaml") return Format::yaml;
  if (name == "name") return Format::name;
  return std::nullopt;
}

bool Output::structured(const Value& value) {
  if (options_.format == Format::json) {
    data_ << to_json(value, JsonStyle::indented) << '\n';
  } else if (options_.format == Format::yaml) {
    data_ << (std::exchange(has_document_, true) ? "---\n" : "") << to_yaml(value);
  } else if (options_.format == Format::jsonl) {
    for (const Value& line :
         value.list() != nullptr ? std::span{*value.list()} : std::span<const Value>{&value, 1}) {
      data_ << to_json(line) << '\n';
    }
  }
  return options_.is_structured();
}

void Output::report(const Report& report) {
  if (structured(report.value)) {
    return;
  }
  if (options_.format == Format::name) {
    for (const auto& name : report.names) {
      data_ << name_text(name) << '\n';
    }
    return;
  }
  if (!report.headline.empty()) {
    data_ << printable(report.headline) << '\n';
  }
  table(report);
  for (const std::string& remark : report.remarks) {
    data_ << printable(remark) << '\n';
  }
}

void Output::table(const Report& report) {
  std::vector<std::string> lines;  // the first one has the titles
  for (std::size_t i = 0; i < report.columns.size(); ++i) {
    const Column& column = report.columns[i];
    if (column.is_wide && options_.format != Format::wide) {
      continue;
    }
    std::vector<std::string> cells{cell_text(column.title, {})};
    for (const auto& row : report.rows) {
      cells.push_back(cell_text(row.at(i), column.title));
    }
    const std::size_t width = width_of(std::ranges::max(cells, {}, width_of));
    lines.resize(cells.size());
    for (std::size_t at = 0; at < cells.size(); ++at) {
      const std::string space(width - width_of(cells[at]), ' ');
      lines[at] += (column.is_right_aligned ? space + cells[at] : cells[at] + space) + "  ";
    }
  }
  for (std::string& line : lines) {
    line.erase(line.find_last_not_of(' ') + 1);
    const bool is_bold = options_.has_colored_data && &line == &lines.front();
    data_ << (is_bold ? bold : "") << line << (is_bold ? plain : "") << '\n';
  }
}

void Output::reply(const Value& value) {
  if (options_.format == Format::jsonl) {
    data_ << to_json(value) << '\n';
  } else if (!structured(value) && !value.is_null()) {
    const auto* text = value.text();
    line(text ? *text : to_json(value));
  }
}

void Output::line(std::string_view text) {
  data_ << (options_.is_terminal ? printable(text, "\n\t") : std::string{text}) << '\n';
}

void Output::done(std::string_view sentence, std::string_view name, const Value& value) {
  if (structured(value)) {
    return;
  }
  if (options_.format == Format::name) {
    data_ << name_text(name) << '\n';
  } else if (!options_.quiet) {
    data_ << printable(sentence) << '\n';
  }
}

void Output::note(std::string_view text) {
  if (!options_.quiet) {
    alert(text);
  }
}

void Output::alert(std::string_view text) {
  if (!text.empty()) {
    data_.flush();
    notes_ << printable(text) << '\n' << std::flush;
  }
}

void Output::warn_once(const std::string& warning) {
  if (!std::ranges::contains(warned_, warning)) {
    alert("warning: " + warned_.emplace_back(warning));
  }
}

void Output::problem(const Problem& problem) {
  data_.flush();
  const auto shown = [this](const std::string& text) {
    return printable(without_secrets(text, options_.secrets));
  };
  const bool colored = options_.has_colored_notes;
  notes_ << options_.error_prefix << (colored ? red : "") << "error: " << (colored ? plain : "");
  notes_ << shown(problem.what) << '\n';
  if (!problem.why.empty()) {
    notes_ << options_.error_prefix << "  why: " << shown(problem.why) << '\n';
  }
  if (!problem.todo.empty()) {
    notes_ << options_.error_prefix << "  try: " << shown(problem.todo) << '\n';
  }
  notes_.flush();
}

void Output::text(std::string_view text) {
  data_ << text;
}

Output Output::for_notes() const {
  OutputOptions options = options_;
  options.has_colored_data = options.has_colored_notes;
  return {notes_, notes_, options};
}

std::ostream* Output::terminal() const {
  return options_.notes_are_terminal && !options_.quiet ? &notes_ : nullptr;
}

bool Output::is_open() const {
  return !data_.fail();
}

void Output::flush() {
  data_.flush();
}

}  // namespace troupe::cli

#pragma once

#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/payload/json.hpp"
#include "cli/problem.hpp"
#include "cli/secrets.hpp"

namespace troupe::cli {

enum class Format { table, wide, json, jsonl, yaml, name };

/// The format with this name, or nothing.
[[nodiscard]] std::optional<Format> parse_format(std::string_view name);

struct Column {
  std::string title;
  bool is_right_aligned = false;
  bool is_wide = false;  ///< only with -o wide
};

/// One result in all its forms.
struct Report {
  std::string headline;  ///< above the table; may be empty
  std::vector<Column> columns;
  std::vector<std::vector<std::string>> rows;  ///< a cell for each column
  std::vector<std::string> names;              ///< for -o name
  Value value;                                 ///< for json, jsonl and yaml
  std::vector<std::string> remarks{};          ///< below the table
};

/// Makes the report a table of facts about one thing. Returns what adds a fact, unless it is empty.
[[nodiscard]] inline auto begin_facts(Report& report) {
  report.columns = {{"ABOUT"}, {"KNOWN"}};
  return [&report](const char* about, std::string known) {
    if (!known.empty()) {
      report.rows.push_back({about, std::move(known)});
    }
  };
}

/// Writes control characters and bytes that are not UTF-8 like \x0a.
[[nodiscard]] std::string name_text(std::string_view name);

struct OutputOptions {
  Format format = Format::table;
  bool quiet = false;              ///< no notes and no sentences
  bool has_colored_data = false;   ///< on a terminal, unless NO_COLOR is set
  bool has_colored_notes = false;  ///< the same for what is not data
  bool is_terminal = false;        ///< control characters are removed from replies
  bool notes_are_terminal = false;

  [[nodiscard]] bool has_tables() const { return format == Format::table || format == Format::wide; }
  [[nodiscard]] bool is_structured() const { return !has_tables() && format != Format::name; }
  std::string_view error_prefix{};  ///< before each line of a problem, for systemd's journal
  std::vector<Secret> secrets{};    ///< no problem shows them
};

/// Writes results to one stream and all else to the other. Not thread-safe. The streams outlive it.
class Output {
 public:
  Output(std::ostream& data, std::ostream& notes, OutputOptions options)
      : data_(data), notes_(notes), options_(options) {}

  void report(const Report& report);
  /// Prints an actor's reply: texts and numbers as they are, all else as JSON, and nothing for
  /// null.
  void reply(const Value& value);
  /// Prints what a command has done: as a sentence, a name, or a value.
  void done(std::string_view sentence, std::string_view name, const Value& value);
  /// Prints progress for the user behind all results so far, unless it is empty or -q is set.
  void note(std::string_view text);
  /// As note(), but also with -q: something is lost or left out, or was probably not meant.
  void alert(std::string_view text);
  /// Prints a warning unless it has printed it before, also with -q.
  void warn_once(const std::string& warning);
  /// Prints three lines: what is wrong, why, and what to do.
  void problem(const Problem& problem);
  /// Prints a text unchanged, as a result.
  void text(std::string_view text);
  /// Prints a text and a line end, as a result. A terminal gets no control characters.
  void line(std::string_view text);
  /// Writes all buffered output.
  void flush();
  /// Writes results, too, to the stream of notes.
  [[nodiscard]] Output for_notes() const;
  /// Where a progress bar goes. Null with -q, and without a terminal.
  [[nodiscard]] std::ostream* terminal() const;
  /// Whether done() prints its sentence or its value, and not just a name or nothing.
  [[nodiscard]] bool shows_details() const {
    return options_.has_tables() ? !options_.quiet : options_.format != Format::name;
  }
  /// False once a result could not be written.
  [[nodiscard]] bool is_open() const;

  [[nodiscard]] const OutputOptions& options() const { return options_; }

 private:
  bool structured(const Value& value);
  void table(const Report& report);

  std::ostream& data_;
  std::ostream& notes_;
  OutputOptions options_;
  std::vector<std::string> warned_;
  bool has_document_ = false;  ///< of YAML
};

}  // namespace troupe::cli

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/payload/table_columns.hpp"

namespace troupe::cli {

/// What a command knows about its input and the receiver before it reads.
struct InputTerms {
  std::string file{};  ///< empty for standard input
  KnownFields fields{};
  std::string fits{};           ///< describes the message, for problems
  bool takes_any_json = false;  ///< an array or a number on a line is a message too
  std::string key{};            ///< the field of --name-from
  /// With a key, the fields are known only once a row has named an actor.
  std::function<Checked<KnownFields>(const std::string& key)> fields_for{};
  /// Gets what was assumed about the input. May be empty.
  std::function<void(const std::string&)> note{};

  /// Null unless the message has exactly one field.
  [[nodiscard]] const base::FieldSchema* only_field() const {
    return fields && fields->size() == 1 ? &fields->front() : nullptr;
  }
};

/// How an input of --each-line is written.
struct InputForm {
  enum class Kind : std::uint8_t { json_lines, json_values, table, plain_lines, unreadable };
  /// A header must be among so many first lines.
  static constexpr std::size_t head_lines_max = 32;

  Kind kind = Kind::json_lines;
  std::size_t at = 0;  ///< the index of the line with the header or the problem
  char separator = RowSplitter::no_separator;
  bool is_padded = false;  ///< the header has blanks around its names
  bool has_title = false;
  Cells header{};
  Problem problem{};
};

/// Decides by the first lines of an input, of which the first is not blank. Empty if only more
/// lines can tell, which never happens with `is_last`. Plain lines are the answer until a further
/// line shows a header.
[[nodiscard]] std::optional<InputForm> find_input_form(const std::vector<std::string>& head,
                                                       const InputTerms& terms, bool is_last);

/// Whether a line is a whole JSON object.
[[nodiscard]] bool is_json_object(std::string_view line);

}  // namespace troupe::cli

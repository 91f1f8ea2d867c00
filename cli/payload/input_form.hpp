#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/payload/input_options.hpp"
#include "cli/payload/table_columns.hpp"

namespace troupe::cli {

/// What a command knows about its input and the receiver before it reads.
struct InputTerms {
  using Listener = std::function<void(const std::string&)>;

  std::string file{};  ///< empty for standard input
  KnownFields fields{};
  std::string fits{};           ///< describes the message, for problems
  bool takes_any_json = false;  ///< an array or a number on a line is a message too
  std::string key{};            ///< the field of --name-from
  /// With a key, the fields are known only once a row has named an actor.
  std::function<Checked<KnownFields>(const std::string& key)> fields_for{};
  Listener note{};       ///< gets what was assumed about the input; may be empty
  Listener note_loss{};  ///< the same for data that is left out
  InputOptions options{};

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

  Kind kind = Kind::unreadable;
  std::size_t at = 0;  ///< the index of the line with the header or the problem
  char separator = RowSplitter::no_separator;
  bool is_padded = false;  ///< the header has blanks around its names
  bool has_title = false;
  bool may_be_title = true;  ///< neither a type nor the only field proves it to be a header
  Cells header{};
  Problem problem{};
  std::size_t header_lines = 0;  ///< a name between quotes may contain line ends

  [[nodiscard]] static InputForm unreadable(std::size_t line, std::string what, std::string why,
                                            std::string todo);
  [[nodiscard]] static InputForm without_header(std::size_t line, std::string_view text,
                                                const InputTerms& terms);
};

/// Decides by the first lines of an input, of which the first is not blank. Empty if only more
/// lines can tell, which never happens with `is_last`.
[[nodiscard]] std::optional<InputForm> find_input_form(const std::vector<std::string>& head,
                                                       const InputTerms& terms, bool is_last);

/// The problem of the plain line with this index, if it may as well be JSON or part of a table.
[[nodiscard]] std::optional<Problem> doubt_of_plain_line(std::string_view line, std::size_t index,
                                                         const InputTerms& terms);

/// The header is the first line that names the fields. If they are unknown, it is the first line
/// that is not empty. Empty if these lines have none. The form is unreadable if it is in doubt.
[[nodiscard]] std::optional<InputForm> find_table(const std::vector<std::string>& head,
                                                  const InputTerms& terms, bool is_last);
/// Whether an option, the file's name, or Excel's first line "sep=;" says so.
[[nodiscard]] bool is_declared_table(std::string_view first, const InputTerms& terms);

}  // namespace troupe::cli

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/payload/input_options.hpp"
#include "cli/payload/table_columns.hpp"

namespace troupe::cli {

/// What a command knows about its input and the receiver before it reads.
struct InputTerms {
  /// How long the first lines of a pipe may wait for further ones that could change their meaning.
  enum class Lookahead : std::uint8_t {
    none,    ///< the writer may wait for the reply to each line
    titles,  ///< only lines that look like a title wait
    whole,   ///< nothing happens before the end of the input anyway
  };

  std::string file{};  ///< empty for standard input
  KnownFields fields{};
  std::string fits{};           ///< describes the message, for problems
  bool takes_any_json = false;  ///< an array or a number on a line is a message too
  std::string key{};            ///< the field of --name-from
  /// With a key, the fields are known only once a row has named an actor.
  std::function<Checked<KnownFields>(const std::string& key)> fields_for{};
  /// Gets what was assumed about the input. May be empty.
  std::function<void(const std::string&)> note{};
  InputOptions options{};
  Lookahead lookahead = Lookahead::none;
  /// Gets the notes about data that is left out. If it is empty, `note` gets them.
  std::function<void(const std::string&)> note_loss{};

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
  std::size_t header_lines = 1;  ///< a name between quotes may contain line ends
  bool is_provisional = false;   ///< a further line of the head may show another form

  [[nodiscard]] static InputForm unreadable(std::size_t line, std::string what, std::string why,
                                            std::string todo);
};

/// Decides by the first lines of an input, of which the first is not blank. Empty if only more
/// lines can tell, which never happens with `is_last`.
[[nodiscard]] std::optional<InputForm> find_input_form(const std::vector<std::string>& head,
                                                       const InputTerms& terms, bool is_last);

/// Whether a reader should wait for a further line before it acts on this provisional form.
[[nodiscard]] bool needs_lookahead(const InputForm& form, const std::vector<std::string>& head,
                                   const InputTerms& terms);

/// Whether the first two of some plain lines may as well be a table whose header names no field.
[[nodiscard]] bool may_be_table(std::string_view first, std::string_view second,
                                const std::string& field);

/// Whether a line is a whole JSON object.
[[nodiscard]] bool is_json_object(std::string_view line);

}  // namespace troupe::cli

#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/errors.hpp"
#include "base/json/value.hpp"
#include "base/wire/schema.hpp"

namespace troupe::node {

/// Splits a command into words at blanks and line ends. Quotes and backslashes work as in a shell,
/// but nothing is expanded. Fails with invalid_argument for an open quote, and for an operator such
/// as `|`, which only a shell would obey.
[[nodiscard]] base::Result<std::vector<std::string>> split_command(std::string_view text);
/// The text that split_command() reads.
[[nodiscard]] std::string join_command(const std::vector<std::string>& words);

/// The command of a pool, whose words have placeholders for the fields of a message.
///
/// `{from}` is a field of text, and `{width:int}` one of the type int, float or bool. `{{from}}`
/// stands for the text `{from}`. All other braces are text, also those of `${HOME}`.
///
/// Clients choose the values, so it guards against two injections: a value inside a script, as in
/// `sh -c 'wc {file}'`, and a value that begins with a dash where no `--` has ended the options.
///
/// Immutable.
class CommandTemplate {
 public:
  /// `further_fields` have no placeholder: "NAME" or "NAME:TYPE". Fails with invalid_argument, also
  /// if a value could run as code, or pass for an option.
  [[nodiscard]] static base::Result<CommandTemplate> parse(
      const std::vector<std::string>& words, const std::vector<std::string>& further_fields = {});

  /// One argument for each word, whatever the fields contain. Fails with invalid_argument if a
  /// field is missing, has a null byte, or would begin an option.
  [[nodiscard]] base::Result<std::vector<std::string>> fill(const base::json::Value& message) const;

  [[nodiscard]] const std::vector<base::FieldSchema>& fields() const { return fields_; }

 private:
  struct Part {
    std::string text;
    bool is_field = false;  ///< then the text is its name
  };
  /// Text and fields alternate. The first and the last part are text, which may be empty.
  using Word = std::vector<Part>;

  [[nodiscard]] base::Result<void> add_word(std::string_view text);
  [[nodiscard]] base::Result<void> add_field(std::string_view name_and_type);
  void find_scripts();
  [[nodiscard]] bool is_in_script(const Word& word) const;
  [[nodiscard]] const std::string& type_of(const Part& field) const;
  [[nodiscard]] base::Result<void> check_safety() const;
  /// Whether a field relies on a `--` that its program may never see, as in `nice -- wc {file}`.
  /// That is a guess, because only the programs know their grammar.
  [[nodiscard]] bool relies_on_dashes_of_wrapper() const;

  std::vector<Word> words_;
  /// The indexes of the words that are scripts, each with Interpreter::passes_dashes.
  std::map<std::size_t, bool> scripts_;
  std::vector<base::FieldSchema> fields_;
};

}  // namespace troupe::node

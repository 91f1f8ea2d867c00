#include "node/child/command_template.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/json/json.hpp"
#include "base/json/type_text.hpp"
#include "base/text/characters.hpp"
#include "base/text/classic_locale.hpp"

namespace troupe::node {

namespace {

constexpr std::string_view command_blanks = " \t\r\n";
constexpr std::array<std::string_view, 4> placeholder_types{"string", "int", "float", "bool"};
constexpr std::array<std::string_view, 6> shell_names{"sh", "bash", "dash", "ash", "ksh", "zsh"};

base::Error wrong_command(std::string why) {
  return {base::Errc::invalid_argument, std::move(why)};
}

/// The letters of an interpreter's options, as far as they are needed to find its script. For
/// `python3 -W ignore -c SCRIPT`, `value` has W and `script` has c.
struct Interpreter {
  std::string_view script;          ///< a script follows
  std::string_view value;           ///< a value follows, in this word or the next
  std::string_view joined_value{};  ///< the rest of the word is a value
  bool joins_script = false;        ///< the rest of the word may be the script
  bool passes_dashes = false;       ///< a -- behind the script is its argument
};

std::optional<Interpreter> interpreter_of(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  if (std::ranges::count(shell_names, name) > 0) {
    return Interpreter{.script = "c", .value = "oO", .passes_dashes = true};
  }
  if (name.starts_with("python")) {
    return Interpreter{.script = "c",
                       .value = "WX",
                       .joined_value = "m",
                       .joins_script = true,
                       .passes_dashes = true};
  }
  if (name.starts_with("perl")) {
    return Interpreter{.script = "eE", .value = "I", .joined_value = "MmiFx", .joins_script = true};
  }
  if (name.starts_with("ruby")) {
    return Interpreter{.script = "e", .value = "IrCE", .joined_value = "iFx", .joins_script = true};
  }
  if (name == "node" || name == "nodejs") {
    return Interpreter{.script = "ep", .value = "r"};
  }
  return std::nullopt;
}

enum class OptionUse : std::uint8_t { none, precedes_script, has_script, precedes_value, is_last };

/// `text` is an option up to its first field.
OptionUse use_of_option(const Interpreter& interpreter, std::string_view text, bool has_field) {
  if (text.starts_with("--eval") || text.starts_with("--print")) {
    return text.contains('=') ? OptionUse::has_script : OptionUse::precedes_script;
  }
  constexpr std::array<std::string_view, 6> with_value{"--rcfile", "--init-file",  "--require",
                                                       "--import", "--input-type", "--env-file"};
  if (std::ranges::count(with_value, text) > 0) {
    return OptionUse::precedes_value;
  }
  if (interpreter.joined_value == "m" && text.starts_with("-m")) {
    return OptionUse::is_last;  // the others are those of Python's module
  }
  for (std::size_t at = 1; at < text.size() && !text.starts_with("--"); ++at) {
    const bool has_rest = at + 1 < text.size() || has_field;
    if (interpreter.script.contains(text[at])) {
      return interpreter.joins_script && has_rest ? OptionUse::has_script
                                                  : OptionUse::precedes_script;
    }
    if (interpreter.value.contains(text[at]) && !has_rest) {
      return OptionUse::precedes_value;
    }
    if (interpreter.joins_script &&
        (interpreter.value.contains(text[at]) || interpreter.joined_value.contains(text[at]))) {
      break;
    }
  }
  return OptionUse::none;
}

/// A fixed word between -- and a field may be an operand, as in `grep -- TODO {file}`, or a program
/// that never sees the --, as in `nice -- wc {file}`. The two look alike, so both are refused,
/// except for these common programs, which take it as an operand. To omit a name is safe.
bool is_known_as_no_wrapper(std::string_view program) {
  constexpr std::array<std::string_view, 18> names{
      "rg", "sort", "git",  "tar", "awk", "cat", "chmod",  "chown", "cmp",
      "cp", "diff", "grep", "jq",  "ln",  "mv",  "printf", "rsync", "sed"};
  return std::ranges::count(names, program.substr(program.rfind('/') + 1)) > 0;
}

/// `written` is a word with its quotes.
bool is_shell_operator(std::string_view written) {
  return written == "&" || written == "&&" || written == ";" || written.starts_with("2>") ||
         written.starts_with("&>") || written.find_first_of("|<>") == 0;
}

/// Takes a word off the front of the text. False if a quote is never closed.
bool take_command_word(std::string_view& text, std::string& word) {
  char quote = 0;
  for (; !text.empty(); text.remove_prefix(1)) {
    const char letter = text.front();
    if (quote == 0 && command_blanks.find(letter) != std::string_view::npos) {
      break;
    }
    const bool escapes = letter == '\\' && text.size() > 1 &&
                         (quote == 0 || (quote == '"' && (text[1] == '"' || text[1] == '\\')));
    if (escapes) {
      text.remove_prefix(1);
      word += text.front();
    } else if (quote == 0 && (letter == '\'' || letter == '"')) {
      quote = letter;
    } else if (quote != 0 && letter == quote) {
      quote = 0;
    } else {
      word += letter;
    }
  }
  return quote == 0;
}

bool is_field_name(std::string_view name) {
  const auto fits = [](unsigned char c) {
    return base::is_ascii_letter_or_digit(c) || c == '_' || c == '-' || c >= 0x80;
  };
  return !name.empty() && name.find_first_of("0123456789-") != 0 && std::ranges::all_of(name, fits);
}

/// What stands between the braces, if the text begins with a placeholder. Else empty.
std::string_view placeholder_at(std::string_view text) {
  const std::size_t end = text.find('}');
  if (!text.starts_with('{') || end == std::string_view::npos) {
    return {};
  }
  const std::string_view inside = text.substr(1, end - 1);
  const std::size_t colon = inside.find(':');
  const bool has_type = colon != std::string_view::npos;
  return is_field_name(inside.substr(0, colon)) &&
                 (!has_type || is_field_name(inside.substr(colon + 1)))
             ? inside
             : std::string_view{};
}

bool is_plain_type(const base::json::TypeText& type) {
  using Kind = base::json::TypeText::Kind;
  return type.kind != Kind::structure && type.kind != Kind::ref &&
         std::ranges::all_of(type.inner, is_plain_type);
}

base::Result<std::string> text_of_field(const base::json::Value& message, const std::string& name) {
  const base::json::Value* const value = message.find(name);
  if (value == nullptr || value->is_null()) {
    return wrong_command(fmt::format(
        "the message lacks the field '{0}', which the command has as {{{0}}}. Add the field, or "
        "write {{{{{0}}}}} in the command if that is text",
        name));
  }
  std::string text = value->text() != nullptr ? *value->text() : base::json::to_json(*value);
  if (text.find('\0') != std::string::npos) {
    return wrong_command("the field '" + name + "' has a null byte, which no argument can have");
  }
  return text;
}

}  // namespace

base::Result<std::vector<std::string>> split_command(std::string_view text) {
  std::vector<std::string> words;
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of(command_blanks), text.size()));
    if (text.empty()) {
      return words;
    }
    if (text.starts_with("\\\n")) {
      text.remove_prefix(2);
      continue;
    }
    const std::string_view before = text;
    if (!take_command_word(text, words.emplace_back())) {
      return wrong_command("a quote is never closed");
    }
    if (const auto written = before.substr(0, before.size() - text.size());
        is_shell_operator(written)) {
      return wrong_command(fmt::format(
          "there is no shell, so {} would be an argument. Put it in quotes if it is one. Otherwise "
          "give a shell the fields as arguments: sh -c 'sort \"$1\" > \"$2\"' sh {{from}} {{to}}",
          written));
    }
  }
}

std::string join_command(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) {
    text += text.empty() ? "'" : " '";
    for (const char letter : word) {
      text += letter == '\'' ? std::string{"'\\''"} : std::string{letter};
    }
    text += '\'';
  }
  return text;
}

base::Result<CommandTemplate> CommandTemplate::parse(
    const std::vector<std::string>& words, const std::vector<std::string>& further_fields) {
  if (words.empty() || words.front().empty()) {
    return wrong_command("the command is empty");
  }
  CommandTemplate command;
  for (const std::string& word : words) {
    TROUPE_RETURN_IF_ERROR(command.add_word(word));
    if (command.words_.size() == 1 && !command.fields_.empty()) {
      return wrong_command("a field cannot name the program, or any client could run any program");
    }
  }
  for (const std::string& field : further_fields) {
    TROUPE_RETURN_IF_ERROR(command.add_field(field));
  }
  for (base::FieldSchema& field : command.fields_) {
    field.type = field.type.empty() ? "string" : field.type;
  }
  command.find_scripts();
  TROUPE_RETURN_IF_ERROR(command.check_safety());
  return command;
}

base::Result<void> CommandTemplate::add_word(std::string_view text) {
  Word& word = words_.emplace_back(Word{Part{}});
  while (!text.empty()) {
    const std::string_view inner = placeholder_at(text.substr(1));
    const std::string_view field = placeholder_at(text);
    std::size_t taken = 1;
    if (!inner.empty() && text.starts_with('$')) {
      taken = inner.size() + 3;
      word.back().text += text.substr(0, taken);
    } else if (!inner.empty() && text.starts_with('{') &&
               text.substr(inner.size() + 3).starts_with('}')) {
      taken = inner.size() + 4;
      word.back().text += text.substr(1, taken - 2);
    } else if (field.empty()) {
      word.back().text += text.front();
    } else {
      const std::size_t colon = field.find(':');
      if (colon != std::string_view::npos &&
          std::ranges::count(placeholder_types, field.substr(colon + 1)) == 0) {
        return wrong_command(
            fmt::format("the type in {{{0}}} is not string, int, float or bool. If "
                        "the braces are text, write {{{{{0}}}}}",
                        field));
      }
      TROUPE_RETURN_IF_ERROR(add_field(field));
      taken = field.size() + 2;
      word.push_back({std::string{field.substr(0, colon)}, true});
      word.emplace_back();
    }
    text.remove_prefix(taken);
  }
  return {};
}

/// The type stays empty until one of the field's placeholders names it.
base::Result<void> CommandTemplate::add_field(std::string_view name_and_type) {
  const std::size_t colon = name_and_type.find(':');
  const bool has_type = colon != std::string_view::npos;
  const std::string name{name_and_type.substr(0, colon)};
  const std::string type{has_type ? name_and_type.substr(colon + 1) : std::string_view{}};
  const auto parsed = base::json::parse_type(has_type ? type : "string");
  if (!is_field_name(name) || !parsed.ok() || !is_plain_type(*parsed)) {
    return wrong_command(fmt::format(
        "'{}' is no field, such as from, width:int or tags:list<string>", name_and_type));
  }
  const auto known = std::ranges::find(fields_, name, &base::FieldSchema::name);
  if (known == fields_.end()) {
    fields_.push_back({name, type});
  } else if (known->type.empty()) {
    known->type = type;
  } else if (has_type && known->type != type) {
    return wrong_command(fmt::format("the field '{}' is both {} and {}", name, known->type, type));
  }
  return {};
}

base::Result<std::vector<std::string>> CommandTemplate::fill(
    const base::json::Value& message) const {
  std::vector<std::string> arguments;
  bool have_options_ended = false;
  bool follows_option = false;
  for (const Word& word : words_) {
    std::string& argument = arguments.emplace_back();
    bool is_value_of_option = false;
    const Part* culprit = nullptr;  // the field that gave the first letter, or was empty before it
    for (const Part& part : word) {
      const auto text = part.is_field ? text_of_field(message, part.text) : part.text;
      TROUPE_RETURN_IF_ERROR(text);
      // Nobody has checked the types of a job that was submitted before its pool was hosted.
      if (part.is_field && is_in_script(word) && *text != "true" && *text != "false" &&
          text->find_first_not_of("0123456789+-.e") != std::string::npos) {
        return wrong_command(fmt::format("the field '{}' is no {}", part.text, type_of(part)));
      }
      if (part.is_field && argument.empty()) {
        culprit = &part;
        // As in `-rotate {degrees:int}`, where neither ./ nor -- can help.
        const std::string& type = type_of(part);
        is_value_of_option = follows_option && (type == "int" || type == "float") &&
                             message.find(part.text)->text() == nullptr;
      }
      // A client that does not know the fields passes 640.0 on as it is.
      const bool is_whole = part.is_field && text->ends_with(".0") &&
                            std::holds_alternative<double>(message.find(part.text)->data) &&
                            type_of(part) == "int";
      argument.append(*text, 0, text->size() - (is_whole ? 2 : 0));
    }
    if (culprit != nullptr && argument.starts_with('-') && !have_options_ended &&
        !is_value_of_option) {
      return wrong_command(fmt::format(
          "the field '{0}' {2}, so the program would take '{1}' for an option. "
          "Begin a file's name with ./, or put the word -- before {{{0}}} in the command",
          culprit->text, base::escaped(base::abridged(argument, 60)),
          text_of_field(message, culprit->text)->empty() ? "is empty before a dash"
                                                         : "begins with a dash"));
    }
    follows_option = word.size() == 1 && argument.starts_with('-');
    have_options_ended = have_options_ended || (word.size() == 1 && argument == "--");
  }
  return arguments;
}

const std::string& CommandTemplate::type_of(const Part& field) const {
  return std::ranges::find(fields_, field.text, &base::FieldSchema::name)->type;
}

/// A field that is the whole script, as in `sh -c {script}`, is meant to run.
bool CommandTemplate::is_in_script(const Word& word) const {
  const bool is_one_field =
      word.size() == 3 && word.front().text.empty() && word.back().text.empty();
  return !is_one_field && scripts_.contains(static_cast<std::size_t>(&word - words_.data()));
}

base::Result<void> CommandTemplate::check_safety() const {
  for (const Word& word : words_) {
    for (const Part& part : word) {
      if (part.is_field && is_in_script(word) && type_of(part) == "string") {
        return wrong_command(fmt::format(
            "{{{0}}} stands inside a script, so its value would run as code. Pass it as an "
            "argument, as in: sh -c 'wc \"$1\"' sh {{{0}}}",
            part.text));
      }
    }
  }
  if (relies_on_dashes_of_wrapper()) {
    return wrong_command(
        "its -- seems to belong to a wrapper, so a field could be an option of the program behind "
        "it. Give that program its own --, as in: nice -- wc -- {file}, or write ./{file}");
  }
  return {};
}

bool CommandTemplate::relies_on_dashes_of_wrapper() const {
  bool has_dashes = false;
  bool may_be_wrapped = false;
  const Word* program = &words_.front();  // the one that gets the next --
  for (std::size_t at = 1; at < words_.size(); ++at) {
    const Word& word = words_[at];
    const std::string& text = word.front().text;
    if (word.size() > 1) {
      if (text.empty() && may_be_wrapped && type_of(word[1]) == "string") {
        return true;
      }
    } else if (text == "--") {
      has_dashes = true;
      // After a script, as in `sh -c SCRIPT -- {file}`, the -- protects no program in that script.
      may_be_wrapped = scripts_.contains(at - 1) && scripts_.at(at - 1) &&
                       !words_[at - 1].front().text.contains(" -- ");
    } else if (has_dashes && !may_be_wrapped && !is_known_as_no_wrapper(program->front().text)) {
      may_be_wrapped = true;
      program = &word;
    }
  }
  return false;
}

/// Only the options before an interpreter's first operand are its own, unlike `tool.py -c FILE`.
void CommandTemplate::find_scripts() {
  std::optional<Interpreter> interpreter;
  bool expects_script = false;
  for (std::size_t at = 0; at < words_.size(); ++at) {
    const std::string_view text = words_[at].front().text;
    const bool is_option = text.starts_with('-') || text.starts_with('+');
    if (!interpreter || (!is_option && !expects_script)) {
      interpreter = interpreter_of(text);
      continue;
    }
    const OptionUse use = is_option ? use_of_option(*interpreter, text, words_[at].size() > 1)
                                    : OptionUse::has_script;
    expects_script =
        use == OptionUse::precedes_script || (expects_script && use != OptionUse::has_script);
    if (use == OptionUse::has_script) {
      scripts_[at] = interpreter->passes_dashes;
      at += interpreter->passes_dashes && !interpreter->joins_script ? 1 : 0;  // a shell's $0
      // Perl takes further options and scripts.
      interpreter = interpreter->passes_dashes ? std::nullopt : interpreter;
    } else if (use == OptionUse::is_last) {
      interpreter.reset();
    } else if (use == OptionUse::precedes_value ||
               (!interpreter->joins_script && text.ends_with('o'))) {
      ++at;  // as in `bash -co pipefail`
    }
  }
}

}  // namespace troupe::node

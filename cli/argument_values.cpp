#include "cli/argument_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "cli/output.hpp"

namespace troupe::cli {

namespace {

/// "state ls", or empty for the program.
std::string path_of_command(const CLI::App& command) {
  std::string path;
  for (const CLI::App* app = &command; app->get_parent() != nullptr; app = app->get_parent()) {
    path.insert(0, app->get_name() + (path.empty() ? "" : " "));
  }
  return path;
}

/// The flag of "--id" or "--id=7", in this command or above it. Null for any other word.
const CLI::Option* flag_in_word(const CLI::App& command, const std::string& word) {
  const std::string name = word.starts_with("--") ? word.substr(0, word.find('=')) : word;
  for (const CLI::App* app = &command; app != nullptr && name.starts_with('-');
       app = app->get_parent()) {
    if (const CLI::Option* flag = app->get_option_no_throw(name)) {
      return flag;
    }
  }
  return nullptr;
}

/// Also finds "-ojson" and "-shost:7400", but not a value that only begins with these letters.
const CLI::Option* flag_in_value(const CLI::App& command, const std::string& word) {
  const bool is_joined = (word.starts_with("-o") && parse_format(word.substr(2))) ||
                         (word.starts_with("-s") && word.find(':') != std::string::npos &&
                          word.find(' ') == std::string::npos);
  return flag_in_word(command, is_joined ? word.substr(0, 2) : word);
}

Problem problem_of_value(const CLI::App& command, const std::string& what, std::string todo) {
  const std::string path = path_of_command(command);
  return {ExitCode::usage, fmt::format("troupe{}{}: {}", path.empty() ? "" : " ", path, what),
          "a variable of the script may not be set", std::move(todo)};
}

/// The library reads numbers as C does. Empty unless that differs from what a person reads.
std::string warning_of_octal(const CLI::Option& option, const std::string& text) {
  const std::string type = option.get_type_name();
  const long long octal = std::strtoll(text.c_str(), nullptr, 0);
  const long long decimal = std::strtoll(text.c_str(), nullptr, 10);
  const bool is_number = type.starts_with("INT") || type.starts_with("UINT");
  // A hexadecimal number is no accident, and its decimal part is 0.
  if (!is_number || octal == decimal || decimal == 0) {
    return {};
  }
  return fmt::format("{} {} is octal, and means {}; for {}, leave out the leading 0",
                     option.get_name(), text, octal, decimal);
}

}  // namespace

Checked<std::vector<std::string>> with_values_apart(const CLI::App& program,
                                                    const std::vector<std::string>& words) {
  std::vector<std::string> apart;
  const CLI::App* command = &program;
  auto word = words.begin();
  for (; word != words.end() && *word != "--"; ++word) {
    apart.push_back(*word);
    const CLI::Option* const flag = flag_in_word(*command, *word);
    if (flag == nullptr) {
      const auto below =
          command->get_subcommands([&](const CLI::App* sub) { return sub->check_name(*word); });
      command = below.empty() ? command : below.front();
      continue;
    }
    const bool takes_value = flag->get_items_expected_max() > 0;
    const std::size_t equals = word->find('=');
    if (equals == word->size() - 1) {
      // The library would take "--all=" for "--all".
      if (!takes_value) {
        return problem_of_value(*command, flag->get_name() + " is empty",
                                "give this flag without =, or leave it out");
      }
      apart.back().pop_back();
      apart.emplace_back();
    } else if (takes_value && equals == std::string::npos && word + 1 != words.end()) {
      apart.push_back(*++word);
      if (const CLI::Option* const next = flag_in_value(*command, *word)) {
        return problem_of_value(
            *command,
            fmt::format("{} has no value, because {} is a flag", flag->get_name(),
                        next->get_name()),
            fmt::format("give it a value; one that looks like a flag needs {}=VALUE",
                        flag->get_name()));
      }
    }
  }
  apart.insert(apart.end(), word, words.end());
  return apart;
}

Checked<std::vector<std::string>> check_values(const CLI::App& program,
                                               const EmptyRule& when_empty) {
  std::vector<std::string> warnings;
  for (const CLI::App* command = &program; command != nullptr;
       command = command->get_subcommands().empty() ? nullptr
                                                    : command->get_subcommands().front()) {
    for (const CLI::Option* option : command->get_options()) {
      const std::vector<std::string>& values = option->results();
      for (const std::string& value : values) {
        if (std::string warning = warning_of_octal(*option, value); !warning.empty()) {
          warnings.push_back(std::move(warning));
        }
      }
      // The library makes no value at all of "[]", which would turn a list of ids into all work.
      const bool is_empty = values.empty() ? std::ranges::count(command->parse_order(), option) > 0
                                           : std::ranges::count(values, "") > 0;
      if (!is_empty) {
        continue;
      }
      const std::string name = option->get_name();
      switch (when_empty(path_of_command(*command), name)) {
        case WhenEmpty::is_refused:
          return problem_of_value(
              *command, name + " is empty",
              option->get_required() ? "give it a value" : "give it a value, or leave it out");
        case WhenEmpty::lists_all: warnings.push_back(name + " is empty, so all are listed"); break;
        case WhenEmpty::is_a_value: break;
      }
    }
  }
  return warnings;
}

}  // namespace troupe::cli

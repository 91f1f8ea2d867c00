#include "cli/argument_values.hpp"

#include <fmt/format.h>

#include <algorithm>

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

std::string without_leading_zeros(std::string number) {
  const std::size_t first = number.find_first_not_of("+-");
  while (first != std::string::npos && number[first] == '0' && number[first + 1] >= '0' &&
         number[first + 1] <= '9') {
    number.erase(first, 1);
  }
  return number;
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

void read_numbers_as_decimal(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    if (const std::string type = option->get_type_name();
        type.starts_with("INT") || type.starts_with("UINT")) {
      option->transform(without_leading_zeros);
    }
  }
  for (CLI::App* below : command.get_subcommands([](CLI::App* /*unused*/) { return true; })) {
    read_numbers_as_decimal(*below);
  }
}

Checked<void> check_values(const CLI::App& program, const EmptyRule& may_be_empty) {
  for (const CLI::App* command = &program; command != nullptr;
       command = command->get_subcommands().empty() ? nullptr
                                                    : command->get_subcommands().front()) {
    for (const CLI::Option* option : command->get_options()) {
      const std::vector<std::string>& values = option->results();
      // The library makes no value at all of "[]", which would turn a list of ids into all work.
      const bool is_empty = values.empty() ? std::ranges::count(command->parse_order(), option) > 0
                                           : std::ranges::count(values, "") > 0;
      if (is_empty && !may_be_empty(path_of_command(*command), option->get_name())) {
        return problem_of_value(
            *command, option->get_name() + " is empty",
            option->get_required() ? "give it a value" : "give it a value, or leave it out");
      }
    }
  }
  return {};
}

}  // namespace troupe::cli

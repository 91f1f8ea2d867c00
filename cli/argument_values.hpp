#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <string>
#include <vector>

#include "cli/problem.hpp"

// Finds the values that a script has lost, because a variable was not set. These functions go
// through all arguments, so that a new one needs no check of its own.

namespace troupe::cli {

/// Before parsing. Turns "--id=" into "--id" and an empty word, because the library would take the
/// next word for its value. Fails with usage if a flag of the command stands in place of a value.
[[nodiscard]] Checked<std::vector<std::string>> with_values_apart(
    const CLI::App& program, const std::vector<std::string>& words);

/// Before parsing. The library would read 010 as C does.
void read_numbers_as_decimal(CLI::App& command);

/// Gets a command such as "state ls", and an argument such as "NAME" or "--where". The command of a
/// global flag is empty.
using EmptyRule = std::function<bool(const std::string& command, const std::string& name)>;

/// After parsing, also if that has failed. Fails with usage.
[[nodiscard]] Checked<void> check_values(const CLI::App& program, const EmptyRule& may_be_empty);

}  // namespace troupe::cli

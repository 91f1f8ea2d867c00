#pragma once

#include <string>
#include <string_view>
#include <vector>

// The parts of --help that are no options: groups of commands, examples and exit codes.

namespace troupe::cli {

struct CommandGroup {
  std::string title;
  std::vector<std::string> commands;
};
/// Each command of the program is in one of them.
[[nodiscard]] const std::vector<CommandGroup>& command_groups();

/// The end of the help of a command, such as "work submit". The program itself has the empty path.
/// Empty for a path that is no command.
[[nodiscard]] std::string help_footer(std::string_view path);

}  // namespace troupe::cli

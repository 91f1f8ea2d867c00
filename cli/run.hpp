#pragma once

#include <functional>
#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cli/commands/commands.hpp"

namespace troupe::cli {

/// Everything outside of the program. Tests replace it. The references outlive run().
struct World {
  std::function<std::shared_ptr<Cluster>(const Settings&)> connect;
  /// Runs `troupe dev`, which starts programs and handles signals.
  std::function<Done(const DevCommand&, const Settings&, Output&)> dev;
  Environment environment;
  const base::Clock& clock;
  std::istream& input;
  std::ostream& data;
  std::ostream& notes;
  bool data_is_terminal = false;
  bool notes_are_terminal = false;
  std::string_view error_prefix{};  ///< see OutputOptions
  bool has_input = false;  ///< it is a file or a pipe, and neither a terminal nor /dev/null
};

/// Runs `troupe store`. It opens the store itself, and asks no node.
[[nodiscard]] Done run_store(const StoreCommand& command, const Settings& settings,
                             const World& world, Output& output);

/// The whole program: runs the command line and returns the exit code.
[[nodiscard]] ExitCode run(const std::vector<std::string>& words, const World& world);

}  // namespace troupe::cli

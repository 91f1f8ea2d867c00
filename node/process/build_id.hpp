#pragma once

#include <string>
#include <vector>

namespace troupe::node {

struct Config;

/// Tells one build of this program from another: the first eight digits of the linker's build ID,
/// and after a "+" those of each loaded plugin. Without such an ID, a hash of the code stands in.
[[nodiscard]] std::string build_id(const std::vector<std::string>& plugins);

/// " POOL=HASH" for the command of each pool. It follows the build ID in a member's status, where
/// `troupe status` compares it. Options such as `workers` may differ, so they do not count.
[[nodiscard]] std::string command_ids(const Config& config);

/// Whether the library was compiled with optimisation. The program's own code may differ.
[[nodiscard]] bool is_library_optimised();

}  // namespace troupe::node

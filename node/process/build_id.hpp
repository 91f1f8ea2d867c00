#pragma once

#include <string>
#include <vector>

namespace troupe::node {

/// Tells one build of this program from another: the first eight digits of the linker's build ID,
/// and after a "+" those of each loaded plugin. Without such an ID, a hash of the code stands in.
[[nodiscard]] std::string build_id(const std::vector<std::string>& plugins);

/// Whether the library was compiled with optimisation. The program's own code may differ.
[[nodiscard]] bool is_library_optimised();

}  // namespace troupe::node

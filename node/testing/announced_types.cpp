#include "node/testing/announced_types.hpp"

#include <set>
#include <string_view>

#include "actors/message/readable_types.hpp"

namespace troupe::harness {

std::vector<std::uint64_t> types_of_any_version(std::uint32_t own_shape) {
  const std::vector<std::uint64_t> readable = actors::readable_types();
  std::set<std::uint32_t> changed;
  for (const std::uint64_t type : readable) {
    const auto id = static_cast<std::uint32_t>(type >> 32U);
    for (const actors::ReadableType* one : actors::readable_namesakes({.name = {}, .id = id})) {
      if (one->type().shape() != static_cast<std::uint32_t>(type) ||
          !one->type().former_names.empty()) {
        one->type().visit_names([&](std::string_view name) { changed.insert(base::fnv1a(name)); });
      }
    }
  }
  std::set<std::uint64_t> types;
  for (const std::uint64_t type : readable) {
    const auto id = static_cast<std::uint32_t>(type >> 32U);
    types.insert(changed.contains(id) ? std::uint64_t{id} << 32U | own_shape : type);
  }
  return {types.begin(), types.end()};
}

}  // namespace troupe::harness

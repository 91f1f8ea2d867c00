#pragma once

#include <cstdint>
#include <vector>

namespace troupe::harness {

/// The types that a simulated node announces if its process may hold two versions of a program; see
/// NodeParts::types.
///
/// A real node announces one version of a type. So the nodes of the other version send it by field
/// name, and add its former names. Here no node can tell which version is its own: a test may ask
/// with either through any node. So each announces a version that nobody else has, with this shape.
[[nodiscard]] std::vector<std::uint64_t> types_of_any_version(std::uint32_t own_shape);

}  // namespace troupe::harness

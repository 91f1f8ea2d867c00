#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

// The kinds by which a process counts its actors: hosted patterns and names, and classes. The table
// belongs to the process, as the types of actors do. Thread-safe.

namespace troupe::actors {

using KindId = std::uint8_t;
inline constexpr std::size_t kinds_max = 256;
/// Has the name "other". For what is unknown, and for kinds beyond kinds_max.
inline constexpr KindId other_kind = 0;

/// Adds the kind if it is new.
KindId kind_id(std::string_view kind);
/// Lives forever.
[[nodiscard]] std::string_view kind_name(KindId kind);
/// All ids are lower.
[[nodiscard]] std::size_t kind_count();
/// The kind with this name, or else the longest pattern that fits it.
[[nodiscard]] KindId kind_of_name(std::string_view name);

}  // namespace troupe::actors

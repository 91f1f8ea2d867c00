#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::base {

/// Spreads names evenly; each `salt` gives another order. Stores keep results, so it never changes.
[[nodiscard]] std::uint64_t name_hash(std::string_view name, std::string_view salt = {});

/// The number of a name's slot, from 0 to 255. See registry/slots.hpp.
[[nodiscard]] std::size_t slot_of_name(std::string_view name);

}  // namespace troupe::base

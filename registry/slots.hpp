#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "registry/member.hpp"
#include "registry/record.hpp"

/// Names of a pattern, such as account/7 of "account/*". The store would be too slow for one record
/// a name. So these names are dealt to 256 slots, by their hash. A node holds a slot as it holds a
/// name: by a record, here "account/*#17". It runs all actors whose names are in the slot.
namespace troupe::registry {

inline constexpr std::size_t slots_of_a_pattern = 256;

/// Whether a kind is for many names: it ends in "/*".
[[nodiscard]] bool is_pattern(std::string_view kind);
/// Whether a record is a slot, and not the name of one actor.
[[nodiscard]] bool is_slot(std::string_view name);

/// What hosts `name`: a kind with this name, or else the longest pattern that fits. Empty if
/// nothing does.
[[nodiscard]] std::string host_of(std::string_view name,
                                  const std::set<std::string, std::less<>>& kinds);
/// What stands for the "*": "7" for account/7 of "account/*". Empty if `kind` is no pattern.
[[nodiscard]] std::string_view key_of(std::string_view name, std::string_view kind);

/// Names with the same remainder modulo slots_of_a_pattern are in slots with the same number.
[[nodiscard]] std::uint64_t slot_hash(std::string_view name);
/// The record of the slot with this number.
[[nodiscard]] std::string slot_name(std::string_view pattern, std::size_t number);
/// The record of the slot for a name.
[[nodiscard]] std::string slot_of(std::string_view name, std::string_view pattern);
/// From 0 to slots_of_a_pattern - 1.
[[nodiscard]] std::size_t slot_number(std::string_view slot);

/// The names of a slot whose actors always run. Its record keeps them as `args`.
[[nodiscard]] std::set<std::string> kept_names(const Record& slot);
/// The same in order, without copies.
[[nodiscard]] std::vector<std::string_view> kept_views(const Record& slot);
void set_kept_views(Record& slot, const std::vector<std::string_view>& names);

/// The node for each slot of a pattern. Empty if no member hosts the pattern.
///
/// Each node gets the floor or the ceiling of its share, which follows from weight_of(). Slots go
/// to the nodes with the highest weight() that have room, so few of them have another node after a
/// member has come or gone.
[[nodiscard]] std::vector<base::NodeId> deal_slots(const std::string& pattern,
                                                   const std::vector<Member>& members);

}  // namespace troupe::registry

#include "actors/state/state_fields.hpp"

#include "actors/state/value_reader.hpp"

namespace troupe::actors {

detail::FormerFields detail::listed_by(StateFields::ListFormerFields list) {
  FormerFields all;
  if (list != nullptr) {
    list(all);
  }
  return all;
}

bool StateFields::has(std::string_view name) const {
  return std::ranges::contains(std::span{names, count}, name, detail::state_name);
}

bool StateFields::reads(std::string_view stored) const {
  return has(stored) ||
         std::ranges::any_of(
             detail::listed_by(list_former_fields_of_class), [&](const auto& former) {
               return !former.now.empty() && detail::state_name(former.name) == stored;
             });
}

std::string_view detail::name_in_new_state(std::string_view listed,
                                           StateFields::ListFormerFields list) {
  for (const base::FormerField& former : listed_by(list)) {
    if (!former.now.empty() && is_same_member(state_name(former.now), state_name(listed))) {
      return state_name(former.name);
    }
  }
  return state_name(listed);
}

}  // namespace troupe::actors

#include "actors/state/state_fields.hpp"

#include "actors/state/value_reader.hpp"

namespace troupe::actors {

namespace {

std::vector<base::FormerField> renames_of(base::detail::WriteTable::ListFormerFields list) {
  std::vector<base::FormerField> all;
  if (list != nullptr) {
    list(all);
  }
  std::erase_if(all, [](const base::FormerField& field) { return field.now.empty(); });
  return all;
}

}  // namespace

bool StateFields::reads(std::string_view stored) const {
  return has(stored) ||
         std::ranges::any_of(renames_of(list_former_fields_of_class), [&](const auto& former) {
           return detail::state_name(former.name) == stored;
         });
}

std::string_view detail::name_in_new_state(
    std::string_view listed, base::detail::WriteTable::ListFormerFields list_former_fields) {
  for (const base::FormerField& former : renames_of(list_former_fields)) {
    if (is_same_member(state_name(former.now), state_name(listed))) {
      return state_name(former.name);
    }
  }
  return state_name(listed);
}

}  // namespace troupe::actors

#include "store/refused_holders.hpp"

#include <algorithm>
#include <utility>

namespace troupe::store {

void RefusedHolders::note_refused(const StateTable::Save& save) {
  // No save follows a removal, and its name may never be opened here again.
  if (!save.state.is_gone) {
    holders_[save.name].try_emplace(save.epoch, save.is_damaged);
  }
}

void RefusedHolders::note_opened(const StateTable::Open& open) {
  const auto found = holders_.find(open.name);
  if (found == holders_.end() || open.is_refused || !open.damage.empty()) {
    return;
  }
  // This holder has read what is stored, and the table itself refuses the earlier ones from now on.
  found->second.erase(found->second.begin(), found->second.upper_bound(open.epoch));
  if (found->second.empty()) {
    holders_.erase(found);
  }
}

CommitRequests RefusedHolders::take_saves(CommitRequests& requests) const {
  const auto is_refused = [this](const StateTable::Save& save) {
    const auto found = holders_.find(save.name);
    return found != holders_.end() && found->second.contains(save.epoch);
  };
  CommitRequests taken;
  if (std::ranges::none_of(requests.saves, is_refused)) {
    return taken;
  }
  requests.save_index = {};
  for (StateTable::Save& save : std::exchange(requests.saves, {})) {
    save.is_refused = is_refused(save);
    save.is_damaged = save.is_refused && holders_.at(save.name).at(save.epoch);
    (save.is_refused ? taken : requests).add(std::move(save));
  }
  return taken;
}

}  // namespace troupe::store

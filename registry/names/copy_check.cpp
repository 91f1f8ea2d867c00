#include "registry/names/copy_check.hpp"

#include <algorithm>

namespace troupe::registry {

void CopyCheck::on(const base::NodeId& from, const Nudge& nudge) {
  const bool follows_answer = nudge.revision != epoch_max;
  if (follows_answer && is_older(self_, from) && names_.lives().members().contains(from) &&
      names_.lives().has_ended(from)) {
    expected_.try_emplace(from, names_.ask_anew());
  }
}

void CopyCheck::on_unseen_by(const base::NodeId& member) {
  if (!unseen_by_ && seen_.contains(member)) {
    unseen_by_.emplace(member, names_.ask_anew());
  }
}

void CopyCheck::on_answer(const StoreAnswer& answer, const StoreId& store, Outbox& out) {
  const auto is_missing = [&](const base::NodeId& id) {
    return std::ranges::find(answer.lives, id, &Life::id) == answer.lives.end();
  };
  const auto& members = names_.lives().members();
  std::erase_if(seen_, [&](const base::NodeId& id) { return !members.contains(id); });
  for (const Life& life : answer.lives) {
    seen_.insert(life.id);
  }
  std::erase_if(expected_, [&](const auto& each) {
    const bool is_decided = answer.number >= each.second;
    if (is_decided && is_missing(each.first)) {
      out.send(each.first, Unseen{store});
    }
    return is_decided;
  });
  if (!names_.lives().is_one_missing()) {
    return;
  }
  for (const auto& [id, member] : members) {
    if (is_older(id, self_) && is_missing(id)) {
      out.send(id, Nudge{answer.revision});
    }
  }
}

std::optional<base::NodeId> CopyCheck::user_of_other_copy(const StoreAnswer& answer) const {
  if (unseen_by_ && answer.number >= unseen_by_->second) {
    return unseen_by_->first;
  }
  return std::nullopt;
}

}  // namespace troupe::registry

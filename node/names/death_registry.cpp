#include "node/names/death_registry.hpp"

#include <algorithm>

namespace troupe::node {

void DeathRegistry::record(base::ProcessDeath death, std::function<void()> recorded) {
  changes_.push_back({std::move(death), {}, std::move(recorded)});
  refresh_();
}

bool DeathRegistry::pardon(const std::string& actor_or_process) {
  const auto is_meant = [&](const base::ProcessDeath& death) {
    return death.actor == actor_or_process || death.process == actor_or_process;
  };
  if (std::erase_if(known_, is_meant) == 0 &&
      std::ranges::none_of(changes_, [&](const Change& change) {
        return change.death && is_meant(*change.death);
      })) {
    return false;
  }
  suspects_.set(known_);
  changes_.push_back({std::nullopt, actor_or_process, [] {}});
  refresh_();
  return true;
}

void DeathRegistry::add_to(const base::NodeId& incarnation, registry::StoreRequest& request) {
  if (request_.second != request.number || request_.first != incarnation) {
    request_ = {incarnation, request.number};
    sent_ = changes_.size();
  }
  for (const Change& change : std::span{changes_}.first(sent_)) {
    request.only_reads = false;
    if (change.death) {
      request.deaths.push_back(*change.death);
    } else {
      request.pardons.push_back(change.pardon);
    }
  }
}

void DeathRegistry::on_answer(const registry::StoreAnswer& answer) {
  if (answer.ended != 0 || request_.second != answer.number || request_.first != answer.life) {
    return;
  }
  request_.second = 0;  // as for the registry, only the first answer counts
  if (answer.deaths) {
    known_ = *answer.deaths;
    suspects_.set(known_);
  }
  if (sent_ == 0) {
    return;
  }
  const auto end = changes_.begin() + static_cast<std::ptrdiff_t>(std::exchange(sent_, 0));
  const std::vector<Change> done{changes_.begin(), end};
  changes_.erase(changes_.begin(), end);
  refresh_();
  for (const Change& change : done) {
    change.recorded();
  }
}

}  // namespace troupe::node

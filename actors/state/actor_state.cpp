#include "actors/state/actor_state.hpp"

namespace troupe::actors {

void ActorState::load(std::uint64_t version) {
  version_ = version;
  stored_ = version;
  is_loaded_ = true;
}

void ActorState::settle() {
  for (Output& output : fresh_) {
    held_.push_back({version_, std::move(output)});
  }
  fresh_.clear();
}

std::optional<ActorState::Output> ActorState::take_stored() {
  if (held_.empty() || held_.front().version > stored_) {
    return std::nullopt;
  }
  Output output = std::move(held_.front().output);
  held_.pop_front();
  return output;
}

std::vector<ActorState::Output> ActorState::take_all() {
  settle();
  std::vector<Output> all;
  for (Held& held : std::exchange(held_, {})) {
    all.push_back(std::move(held.output));
  }
  stored_ = version_;
  return all;
}

}  // namespace troupe::actors

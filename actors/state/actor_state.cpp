#include "actors/state/actor_state.hpp"

namespace troupe::actors {

void ActorState::load(std::uint64_t version) {
  version_ = version;
  stored_ = version;
  is_loaded_ = true;
}

void ActorState::settle() {
  for (auto at = held_.rbegin(); fresh_ > 0; --fresh_) {
    at++->version = version_;
  }
}

MessageBlock* ActorState::find_fresh(ReplyAddress asker) {
  auto at = held_.rbegin();
  for (std::uint32_t left = fresh_; left > 0; --left) {
    MessageBlock& message = *at++->output.message;
    if (message.kind == BlockKind::message && message.reply().sink == asker.sink &&
        message.reply().request == asker.request) {
      return &message;
    }
  }
  return nullptr;
}

std::vector<ActorState::Output> ActorState::take_fresh() {
  std::vector<Output> fresh(fresh_);
  for (; fresh_ > 0; held_.pop_back()) {
    fresh[--fresh_] = std::move(held_.back().output);
  }
  return fresh;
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

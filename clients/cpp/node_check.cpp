#include "clients/cpp/node_check.hpp"

#include <utility>

namespace troupe::clients {

void NodeCheck::begin(const std::string& node, base::TimePoint now) {
  std::erase_if(left_at_, [now](const auto& left) { return left.second + stay_time <= now; });
  node_ = node;
  asks_at_ = now + interval;
  holds_until_ = now;
  stays_until_ = left_at_.contains(node) ? now + stay_time : now;
  has_asked_ = false;
  serves_ = true;
}

bool NodeCheck::take_question(bool has_message, base::TimePoint now) {
  if (now < asks_at_ && (has_asked_ || !has_message)) {
    return false;
  }
  // After an idle time the last answer says nothing any more.
  if (!std::exchange(has_asked_, true) || now > asks_at_ + interval) {
    holds_until_ = now + hold_max;
    serves_ = true;
  }
  asks_at_ = base::time_never;
  return true;
}

void NodeCheck::note_answer(bool serves, base::TimePoint now) {
  serves_ = serves;
  holds_until_ = now;
  asks_at_ = now + (serves ? interval : hold_max);
}

void NodeCheck::note_move(base::TimePoint now) {
  left_at_[node_] = now;
}

bool NodeCheck::wants_move(base::TimePoint now) const {
  return !serves_ && now >= stays_until_;
}

bool NodeCheck::holds_messages(base::TimePoint now) const {
  return now < holds_until_ || wants_move(now);
}

}  // namespace troupe::clients

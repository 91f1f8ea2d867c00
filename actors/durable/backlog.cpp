#include "actors/durable/backlog.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

constexpr base::Duration retry_pause_min = std::chrono::milliseconds{1};
constexpr base::Duration retry_pause_max = std::chrono::milliseconds{100};

}  // namespace

Backlog::Backlog(WorkOwner& owner, std::function<void()> on_progress)
    : owner_(owner), on_progress_(std::move(on_progress)) {}

Backlog::~Backlog() {
  drop("its sender ended while it waited for room");
}

void Backlog::send(const AnyRef& to, Envelope message) {
  auto line = by_receiver_.find(key_of(to));
  if (line == by_receiver_.end()) {
    if (try_send(to, message)) {
      return;
    }
    line = by_receiver_.emplace(key_of(to), &lines_.emplace_back(Line{to})).first;
  }
  line->second->messages.push_back(std::move(message));
  ++size_;
  retry_later();
}

/// Returns false if the message has to wait. A request does not: its asker learns the outcome.
bool Backlog::try_send(const AnyRef& to, Envelope& message) {
  if (message->kind == BlockKind::control) {
    owner_.call_outside(std::ref(message->as<HeldCall>().function));
    return true;
  }
  message->target = to.id();
  message->is_accepted = message->is_accepted || hurries_;
  base::Outcome outcome = base::Outcome::refused;
  owner_.call_outside([&] { outcome = to.deliver(std::move(message)); });
  if (outcome == base::Outcome::stopped && to == owner_.ref()) {
    own_.push_back(std::move(message));
    return true;
  }
  if (outcome == base::Outcome::mailbox_full && !message->reply()) {
    if (owner_.clock().coarse_now() <= message->deadline) {
      return false;
    }
    outcome = base::Outcome::expired;
  }
  if (outcome != base::Outcome::accepted && message) {
    bury(to, std::move(message), outcome, "the message was not accepted");
  }
  return true;
}

void Backlog::bury(const AnyRef& to, Envelope message, base::Outcome outcome,
                   const std::string& why) {
  if (message->kind == BlockKind::message) {
    owner_.dead_letter(to, std::move(message), {AskError::Kind::not_run, outcome, why});
  }
}

void Backlog::send_waiting() {
  for (auto line = lines_.begin(); line != lines_.end();) {
    while (!line->messages.empty() && try_send(line->to, line->messages.front())) {
      line->messages.pop_front();
      --size_;
    }
    if (line->messages.empty()) {
      by_receiver_.erase(key_of(line->to));
      line = lines_.erase(line);
    } else {
      ++line;
    }
  }
}

void Backlog::retry_later() {
  if (timer_ || size_ == 0) {
    return;
  }
  timer_ = std::allocate_shared<char>(BlockAllocator<char>{});
  pause_ = std::clamp(4 * pause_, retry_pause_min, retry_pause_max);
  owner_.set_timer(pause_, InTurn::always, [this, timer = std::weak_ptr{timer_}] {
    if (!timer.expired()) {
      retry();
    }
  });
}

void Backlog::retry() {
  timer_.reset();
  const std::size_t before = size_;
  send_waiting();
  const bool has_sent = size_ < before;
  if (has_sent) {
    // Thousands of senders with a few messages each may wait for one receiver.
    pause_ = before >= 64 ? base::Duration{} : pause_ / 8;
  }
  retry_later();
  if (has_sent) {
    std::function<void()>{on_progress_}();
  }
}

void Backlog::hurry() {
  hurries_ = true;
  send_waiting();
}

void Backlog::drop(const std::string& why) {
  by_receiver_.clear();
  size_ = 0;
  for (Line& line : std::exchange(lines_, {})) {
    for (Envelope& message : line.messages) {
      bury(line.to, std::move(message), base::Outcome::stopped, why);
    }
  }
}

}  // namespace troupe::actors

#include "actors/system/absent_receivers.hpp"

#include <algorithm>
#include <utility>

#include "actors/observe/work_counters.hpp"

namespace troupe::actors {

namespace {

constexpr std::size_t released_senders_max = 4'096;
/// For each receiver that is back, so many others of its pattern are tried at once.
constexpr std::size_t turns_for_a_find = 4;
/// So many receivers are away only if their whole pattern is, and any try finds that it is back.
constexpr std::size_t large_group_size = 1'000;
constexpr base::Duration large_group_pause = std::chrono::milliseconds{250};

}  // namespace

std::shared_ptr<void> AbsentReceivers::wait(const std::string& receiver, bool is_job,
                                            std::function<void()> try_again) {
  auto waiter = std::make_shared<std::function<void()>>(std::move(try_again));
  const base::MutexLock lock{mutex_};
  const auto [at, is_new] = receivers_.try_emplace(receiver);
  Receiver& absent = at->second;
  if (absent.senders.size() > 2 * absent.pruned_size) {
    std::erase_if(absent.senders, [](const auto& sender) { return sender.expired(); });
    absent.pruned_size = absent.senders.size();
  }
  absent.senders.emplace_back(waiter);
  absent.was_missed = true;
  absent.is_job = is_job;
  if (is_new) {
    begin_round(receiver, absent, pause_min);
  }
  return waiter;
}

void AbsentReceivers::note_found(const std::string& receiver, bool is_job) {
  const std::string group = WorkCounters::queue_of(receiver, is_job);
  const base::MutexLock lock{mutex_};
  if (const auto at = receivers_.find(receiver); at != receivers_.end()) {
    Receiver& absent = at->second;
    if (!std::exchange(absent.was_found, true) && absent.batch == 1) {
      begin_round(receiver, absent, {});
    }
  }
  if (groups_.contains(group)) {
    (void)timers_.add(clock_.now(), [this, group] { give_turns(group, false); });
  }
}

AbsentReceivers::Receiver* AbsentReceivers::find(const Turn& turn) {
  const auto at = receivers_.find(turn.receiver);
  if (at == receivers_.end() || at->second.round != turn.round) {
    return nullptr;
  }
  auto& senders = at->second.senders;
  while (!senders.empty() && senders.front().expired()) {
    senders.pop_front();
  }
  if (senders.empty()) {
    receivers_.erase(at);
    return nullptr;
  }
  return &at->second;
}

void AbsentReceivers::begin_round(const std::string& receiver, Receiver& absent,
                                  base::Duration pause) {
  absent.round = ++last_round_;
  (void)timers_.add(clock_.now() + pause,
                    [this, turn = Turn{receiver, absent.round}] { end_round(turn); });
}

void AbsentReceivers::end_round(const Turn& turn) {
  Released released;
  {
    const base::MutexLock lock{mutex_};
    Receiver* const absent = find(turn);
    if (absent == nullptr) {
      return;
    }
    // An offer that finds its receiver has no answer until a worker is free. So silence is success.
    // A delivery is silent while it waits for the name's next holder.
    const bool is_back = absent->was_found || (absent->is_job && !absent->was_missed);
    absent->batch = is_back ? std::min(8 * absent->batch, released_senders_max) : 1;
    absent->pause = is_back ? pause_min : std::min(2 * absent->pause, pause_max);
    if (is_back) {
      release(turn.receiver, *absent, released);
    } else {
      const std::string name = WorkCounters::queue_of(turn.receiver, absent->is_job);
      const auto [at, is_new] = groups_.try_emplace(name);
      Group& group = at->second;
      group.turns.push_back(turn);
      if (is_new) {
        (void)timers_.add(clock_.now(), [this, name] { give_turns(name, true); });
      }
    }
  }
  for (const auto& try_again : released) {
    (*try_again)();
  }
}

void AbsentReceivers::release(const std::string& receiver, Receiver& absent, Released& released) {
  for (std::size_t left = absent.batch; left > 0 && !absent.senders.empty();
       absent.senders.pop_front()) {
    if (auto sender = absent.senders.front().lock()) {
      released.push_back(std::move(sender));
      --left;
    }
  }
  absent.was_missed = absent.was_found = false;
  begin_round(receiver, absent, absent.pause);
}

void AbsentReceivers::give_turns(const std::string& group, bool is_regular) {
  Released released;
  {
    const base::MutexLock lock{mutex_};
    const auto at = groups_.find(group);
    if (at == groups_.end()) {
      return;
    }
    std::deque<Turn>& turns = at->second.turns;
    // Senders may fall asleep faster than their turns come.
    if (turns.size() > 2 * at->second.pruned_size) {
      for (Turn& turn : std::exchange(turns, {})) {
        if (find(turn) != nullptr) {
          turns.push_back(std::move(turn));
        }
      }
      at->second.pruned_size = turns.size();
    }
    const std::size_t count = is_regular ? 1 : turns_for_a_find;
    for (; released.size() < count && !turns.empty(); turns.pop_front()) {
      if (Receiver* const absent = find(turns.front())) {
        release(turns.front().receiver, *absent, released);
      }
    }
    if (is_regular && released.empty()) {
      groups_.erase(at);
    } else if (is_regular) {
      const base::Duration pause =
          turns.size() > large_group_size ? large_group_pause : group_pause;
      (void)timers_.add(clock_.now() + pause, [this, group] { give_turns(group, true); });
    }
  }
  for (const auto& try_again : released) {
    (*try_again)();
  }
}

}  // namespace troupe::actors

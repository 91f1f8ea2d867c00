#include "node/sleep/waiting_lists.hpp"

#include <algorithm>

namespace troupe::node {

using base::WaitingList;

namespace {

constexpr std::uint64_t list_ticks_a_second = 4;
constexpr base::Duration list_tick = std::chrono::milliseconds{1'000 / list_ticks_a_second};
constexpr base::Duration backed_up_pause = std::chrono::milliseconds{10};
constexpr base::Duration failed_list_pause = std::chrono::milliseconds{500};
/// A list without an earlier time is read again after this one.
constexpr base::Duration list_horizon = std::chrono::minutes{1};
constexpr std::size_t list_page_min = 16;
constexpr std::size_t list_page_max = 256;
/// In this time each list gets a probe. A probe costs a start, a failed try and a save.
constexpr std::size_t probe_round_seconds = 4;
constexpr std::uint32_t turns_max = 1'024;

WaitingLists::Due before_list(std::uint32_t number) {
  return {WaitingList{number, {}}.due(), ""};
}

}  // namespace

void WaitingLists::discover(bool has_new_slots) {
  next_search_ = next_search_.value_or(false) || has_new_slots;
  go_on();
}

WaitingLists::List& WaitingLists::note(WaitingList position) {
  List& list = lists_.try_emplace(position.number, List{.after = before_list(position.number)})
                   .first->second;
  list.is_found = true;
  list.next_time = std::min(list.next_time, position.time);
  if (!std::exchange(is_ticking_, true)) {
    host_.call_after(list_tick, [this] { tick(); });
  }
  return list;
}

void WaitingLists::add(WaitingList position) {
  note(position).fills_room = false;  // memory is short
}

void WaitingLists::wake_next(std::uint32_t number, std::uint32_t count) {
  if (const auto known = lists_.find(number); known != lists_.end()) {
    known->second.turns = std::min(known->second.turns + count, turns_max);
    go_on();
  }
}

/// The senders that were woken before may all have gone to sleep again, or wait for a receiver that
/// never comes. And a calendar that was ahead may have set their times. So each list gets
/// a probe from time to time (G19).
void WaitingLists::tick() {
  is_ticking_ = !lists_.empty();
  if (!is_ticking_) {
    return;
  }
  // That list gets no probe, and a simulation finds its times in the store.
  if (lists_.begin()->first == WaitingList::unstarted) {
    host_.call_lazily(list_tick, [this] { tick(); });
  } else {
    host_.call_after(list_tick, [this] { tick(); });
  }
  if (++ticks_ % list_ticks_a_second == 0) {
    const std::size_t due = (lists_.size() + probe_round_seconds - 1) / probe_round_seconds;
    for (std::size_t left = std::clamp(due, probes_min, probes_max); left > 0; --left) {
      auto next = lists_.upper_bound(last_probed_);
      next = next == lists_.end() ? lists_.begin() : next;
      last_probed_ = next->first;
      if (next->second.turns < probes_max && next->first != WaitingList::unstarted) {
        ++next->second.turns;
      }
    }
  }
  go_on();
}

void WaitingLists::go_on_after(base::Duration delay) {
  is_busy_ = true;
  host_.call_after(delay, [this] {
    is_busy_ = false;
    go_on();
  });
}

/// The lists take turns.
WaitingLists::Lists::iterator WaitingLists::next_with_work() {
  const auto has_work = [now = clock_.wall_now()](const auto& entry) {
    const List& list = entry.second;
    return list.timed_after || list.next_time <= now || list.turns > 0 || list.fills_room;
  };
  const auto behind = std::find_if(lists_.upper_bound(last_served_), lists_.end(), has_work);
  return behind != lists_.end() ? behind : std::ranges::find_if(lists_, has_work);
}

void WaitingLists::go_on() {
  if (is_busy_) {
    return;
  }
  if (search_ || next_search_) {
    search();
    return;
  }
  const auto next = next_with_work();
  if (next == lists_.end()) {
    return;
  }
  if (host_.is_backed_up()) {
    go_on_after(backed_up_pause);
    return;
  }
  last_served_ = next->first;
  if (List& list = next->second; list.timed_after || list.next_time <= clock_.wall_now()) {
    wake_by_time(next->first, list);
  } else {
    wake_in_turn(next->first, list);
  }
}

void WaitingLists::ask(Query query, std::function<void(const std::vector<Due>&, bool)> take) {
  is_busy_ = true;
  const std::size_t count = query.count_max;
  host_.list(std::move(query), [this, count, take = std::move(take)](const Page& page) {
    if (!page.ok()) {
      go_on_after(failed_list_pause);
      return;
    }
    take(page.value(), page->size() < count);
    is_busy_ = false;
    go_on();
  });
}

/// Reads only the first senders of each list.
void WaitingLists::search() {
  if (!search_) {
    search_ = {before_list(0), std::exchange(next_search_, {}).value_or(false)};
    for (auto& [number, list] : lists_) {
      list.is_found = false;
    }
  }
  const Search now = *search_;
  const auto take = [this, fills_room = now.fills_room](const std::vector<Due>& page,
                                                        bool is_last) {
    std::uint32_t number = 0;
    for (const Due& due : page) {
      const WaitingList position = WaitingList::at(due.time);
      number = position.number;
      List& list = note(position);
      if (fills_room && number != WaitingList::unstarted) {
        list.fills_room = true;
        list.after = before_list(number);
      }
    }
    if (is_last || number == WaitingList::number_max) {
      search_.reset();
      std::erase_if(lists_, [](const auto& entry) { return !entry.second.is_found; });
      if (lists_.upper_bound(WaitingList::only_time) != lists_.find(WaitingList::unstarted)) {
        host_.on_discovered(fills_room);
      }
    } else {
      search_ = {before_list(number + 1), fills_room};
    }
  };
  ask({.until = WaitingList::last_due, .after = now.after, .count_max = list_page_min}, take);
}

void WaitingLists::wake_by_time(std::uint32_t number, List& list) {
  if (!list.timed_after) {
    list.next_time = base::WallTime::max();  // add() may lower it meanwhile
  }
  const Due after = list.timed_after.value_or(before_list(number));
  list.timed_after = after;
  const base::WallTime horizon = clock_.wall_now() + list_horizon;
  const auto take = [this, number, horizon](const std::vector<Due>& page, bool is_last) {
    List& same = lists_.at(number);
    const base::WallTime now = clock_.wall_now();
    base::WallTime next = horizon;
    for (const Due& due : page) {
      if (const base::WallTime time = WaitingList::at(due.time).time; time > now) {
        next = time;
        is_last = true;
        break;
      }
      (void)host_.wake(due.name);
      same.timed_after = due;
    }
    if (is_last) {
      same.timed_after.reset();
      same.next_time = std::min(same.next_time, next);
    }
  };
  const bool is_first = after.name.empty();
  ask({.until = WaitingList{number, horizon}.due(),
       .after = after,
       .count_max = is_first ? list_page_min : list_page_max},
      take);
}

void WaitingLists::wake_in_turn(std::uint32_t number, const List& list) {
  const auto take = [this, number](const std::vector<Due>& page, bool is_last) {
    List& same = lists_.at(number);
    same.fills_room = same.fills_room && host_.has_room();
    bool has_woken = false;
    for (const Due& due : page) {
      if (same.turns == 0 && !same.fills_room) {
        return;
      }
      same.after = due;
      if ((same.turns > 0 || !host_.counts_asleep(due.name)) && host_.wake(due.name)) {
        has_woken = same.has_woken = true;
        same.turns -= same.turns > 0 ? 1 : 0;
      }
    }
    // The senders may all belong to other nodes. A probe must not read through them.
    if (!has_woken) {
      same.turns -= same.turns > 0 ? 1 : 0;
      same.fills_room = false;
    }
    if (is_last) {
      same.after = before_list(number);
      same.turns = std::exchange(same.has_woken, false) ? same.turns : 0;
      same.fills_room = false;
    }
  };
  const std::size_t wanted = list.fills_room ? list_page_max : list.turns;
  ask({.until = WaitingList{number}.due(),
       .after = list.after,
       .count_max = std::clamp(wanted, list_page_min, list_page_max)},
      take);
}

}  // namespace troupe::node

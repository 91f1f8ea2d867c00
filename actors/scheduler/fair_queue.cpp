#include "actors/scheduler/fair_queue.hpp"

#include <algorithm>
#include <functional>

namespace troupe::actors {

namespace {

constexpr base::Duration unknown_turn = std::chrono::milliseconds{1};
/// By time and not by turns, so that many quick turns do not hide a few slow ones.
constexpr base::Duration remembered_time = std::chrono::milliseconds{500};

}  // namespace

void FairQueue::Entry::update(Runnable::NextWork next) {
  order = next.work_class == work.work_class ? order : 0;
  work = next;
}

void FairQueue::Entry::follow_turn(Runnable::NextWork next) {
  // A turn that has stopped before a later class has not used the place up.
  if (work.work_class == home && next.work_class <= home) {
    place = 0;
    home = Turn::Class::control;
  }
  order = 0;
  work = next;
}

base::Duration FairQueue::Share::usual_turn() const {
  return turns != 0 ? time / turns : unknown_turn;
}

void FairQueue::push(Entry entry) {
  const Turn::Class work = entry.work.work_class;
  if (entry.order == 0) {
    // Work that passes the mailbox queues anew. With the old place, an actor that always has some
    // would starve the others of that class (G4).
    if (work < entry.home && work <= Turn::Class::stored) {
      entry.order = ++last_order_;
    } else {
      entry.home = work;
      entry.order = entry.place = entry.place != 0 ? entry.place : ++last_order_;
    }
  }
  std::vector<Entry>& heap = share_of(work).heap;
  heap.push_back(entry);
  std::ranges::push_heap(heap, std::greater{}, &Entry::order);
  ++size_;
}

std::optional<FairQueue::Taken> FairQueue::pop(base::TimePoint now) {
  Share* payer = nullptr;
  for (Share& share : shares_) {
    // A class saves nothing up while it has no work.
    share.served = std::max(share.served, virtual_now_);
    if (!share.heap.empty() && (payer == nullptr || share.served < payer->served)) {
      payer = &share;
    }
  }
  if (payer == nullptr) {
    return std::nullopt;
  }
  const Turn::Class chosen = payer->heap.front().work.work_class;
  Share& from = awaits_begun_work(chosen, now) ? share_of(Turn::Class::continued) : *payer;
  std::ranges::pop_heap(from.heap, std::greater{}, &Entry::order);
  const Taken taken{.entry = from.heap.back(), .payer = chosen, .expected = from.usual_turn()};
  from.heap.pop_back();
  --size_;
  // Charged beforehand, or all workers would take from the same class at once.
  virtual_now_ = payer->served;
  payer->served += taken.expected;
  return taken;
}

// A handler may be quick to begin, and slow to end. A share of the time would then let in far more
// asks than can end in time (G21). No ask waits for ever, because later work has later deadlines.
bool FairQueue::awaits_begun_work(Turn::Class work, base::TimePoint now) {
  const std::vector<Entry>& begun = share_of(Turn::Class::continued).heap;
  if ((work != Turn::Class::asks && work != Turn::Class::relayed) || begun.empty()) {
    return false;
  }
  const base::TimePoint deadline = begun.front().work.deadline;
  return now < deadline && deadline != base::time_never &&
         deadline <= share_of(work).heap.front().work.deadline;
}

void FairQueue::finish(const Taken& taken, base::Duration time) {
  const base::Duration charge = std::min(time, charge_max);
  share_of(taken.payer).served += charge - taken.expected;
  Share& share = share_of(taken.entry.work.work_class);
  if (share.time >= remembered_time) {
    share.time -= share.usual_turn() * (share.turns / 2);
    share.turns -= share.turns / 2;
  }
  share.time += charge;
  ++share.turns;
}

std::vector<FairQueue::Entry> FairQueue::take_from(Turn::Class first) {
  std::vector<Entry> all;
  all.reserve(size_);
  for (auto index = static_cast<std::size_t>(first); index < shares_.size(); ++index) {
    std::vector<Entry>& heap = shares_.at(index).heap;
    all.insert(all.end(), heap.begin(), heap.end());
    heap = std::vector<Entry>{};
  }
  size_ -= all.size();
  return all;
}

base::Duration FairQueue::slowest_turn() const {
  base::Duration slowest{};
  for (const Share& share : shares_) {
    slowest = share.heap.empty() ? slowest : std::max(slowest, share.usual_turn());
  }
  return slowest;
}

base::Duration FairQueue::round_time() const {
  base::Duration time{};
  for (const Share& share : shares_) {
    time += share.usual_turn() * static_cast<std::int64_t>(share.heap.size());
  }
  return time;
}

}  // namespace troupe::actors

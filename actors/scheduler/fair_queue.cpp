#include "actors/scheduler/fair_queue.hpp"

#include <algorithm>
#include <functional>

namespace troupe::actors {

namespace {

constexpr base::Duration unknown_turn = std::chrono::milliseconds{1};
/// By time and not by turns, so that many quick turns do not hide a few slow ones.
constexpr base::Duration remembered_time = std::chrono::milliseconds{500};
/// How much work the asks that have begun may still need, for each worker.
constexpr base::Duration booked_max = std::chrono::milliseconds{100};
/// The work of an ask far from its deadline is an import or the like. It says nothing about the
/// next.
constexpr base::Duration sequel_within = std::chrono::seconds{10};
/// New asks wait only for begun ones that have less time left. So none of those holds them up
/// longer.
constexpr base::Duration urgent_within = std::chrono::seconds{1};
constexpr base::Duration sequels_remembered = std::chrono::seconds{2};

bool is_sequel(Runnable::NextWork work, base::TimePoint now) {
  return work.work_class == Turn::Class::continued && work.deadline <= now + sequel_within &&
         work.deadline >= now - sequel_within;
}

bool begins_asks(Turn::Class work) {
  return work == Turn::Class::asks || work == Turn::Class::relayed;
}

}  // namespace

void FairQueue::Entry::update(Runnable::NextWork next) {
  order = next.work_class == work.work_class ? order : 0;
  work = next;
}

void FairQueue::Entry::follow_turn(Runnable::NextWork next) {
  // A turn that has stopped before a later class has not used the position up.
  if (work.work_class == home && next.work_class <= home) {
    home_order = 0;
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
    // Work that passes the mailbox queues anew. With the old position, an actor that always has
    // some would starve the others of that class (G4).
    if (work < entry.home && work <= Turn::Class::stored) {
      entry.order = ++last_order_;
    } else {
      entry.home = work;
      entry.order = entry.home_order = entry.home_order != 0 ? entry.home_order : ++last_order_;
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
    if (!share.heap.empty() && (payer == nullptr || share.served < payer->served) &&
        !is_booked_out(share.heap.front().work.work_class, now)) {
      payer = &share;
    }
  }
  if (payer == nullptr) {
    return std::nullopt;
  }
  const Turn::Class chosen = payer->heap.front().work.work_class;
  Share& from = awaits_begun_work(chosen, now) ? share_of(Turn::Class::continued) : *payer;
  std::ranges::pop_heap(from.heap, std::greater{}, &Entry::order);
  const Runnable::NextWork work = from.heap.back().work;
  const Taken taken{.entry = from.heap.back(),
                    .payer = chosen,
                    .expected = from.usual_turn(),
                    .is_sequel = is_sequel(work, now)};
  from.heap.pop_back();
  --size_;
  // Charged beforehand, or all workers would take from the same class at once.
  virtual_now_ = payer->served;
  payer->served += taken.expected;
  if (begins_asks(work.work_class)) {
    book_sequel(now);
  } else if (taken.is_sequel) {
    sequels_.last_at = now;
  }
  return taken;
}

// A handler may wait for the store or for a timer before its slow part. Meanwhile all asks that
// wait would begin, and few of them end in time (G21).
bool FairQueue::is_booked_out(Turn::Class work, base::TimePoint now) const {
  return begins_asks(work) && sequels_.booked_until > now + booked_max;
}

void FairQueue::book_sequel(base::TimePoint now) {
  if (now - sequels_.last_at > sequels_remembered) {
    sequels_ = {};
  }
  // While no sequel waits long, a little less than it needs: then no worker is idle, and a guess
  // that is too high fades. Otherwise more, until the workers have caught up.
  const Share& begun = share_of(Turn::Class::continued);
  const bool is_behind =
      !begun.heap.empty() && is_sequel(begun.heap.front().work, now) &&
      begun.usual_turn() * static_cast<std::int64_t>(begun.heap.size()) > booked_max * workers_;
  const base::Duration need = std::min(sequels_.each(), charge_max) / workers_;
  const base::Duration time = is_behind ? 2 * need : need * 4 / 5;
  sequels_.booked_until =
      std::min(std::max(sequels_.booked_until, now) + time, now + booked_max + charge_max);
  ++sequels_.asks;
}

// A handler may be quick to begin, and slow to end. A share of the time would then let in far more
// asks than can end in time (G21). No ask waits for ever, because later work has later deadlines.
bool FairQueue::awaits_begun_work(Turn::Class work, base::TimePoint now) {
  const std::vector<Entry>& begun = share_of(Turn::Class::continued).heap;
  if (!begins_asks(work) || begun.empty()) {
    return false;
  }
  const base::TimePoint deadline = begun.front().work.deadline;
  return now < deadline && deadline <= now + urgent_within &&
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
  if (taken.is_sequel) {
    if (sequels_.time >= sequels_remembered * workers_) {
      sequels_.time /= 2;
      sequels_.asks -= sequels_.asks / 2;
    }
    sequels_.time += charge;
  }
}

base::Duration FairQueue::cost_of(const Share& share) const {
  if (share.heap.empty()) {
    return {};
  }
  const bool has_sequel = begins_asks(share.heap.front().work.work_class);
  return std::min(share.usual_turn() + (has_sequel ? sequels_.each() : base::Duration{}),
                  charge_max);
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
    slowest = std::max(slowest, cost_of(share));
  }
  return slowest;
}

base::Duration FairQueue::round_time() const {
  base::Duration time{};
  for (const Share& share : shares_) {
    time += cost_of(share) * static_cast<std::int64_t>(share.heap.size());
  }
  return time;
}

}  // namespace troupe::actors

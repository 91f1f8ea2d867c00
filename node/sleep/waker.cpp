#include "node/sleep/waker.hpp"

#include <algorithm>
#include <iterator>

#include "actors/system/observer.hpp"
#include "base/expiry_list.hpp"
#include "base/name_hash.hpp"
#include "node/hosting/run_after.hpp"
#include "protocol/batch_protocol.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

/// Slots come in bursts, and one query serves many.
constexpr base::Duration query_delay = std::chrono::milliseconds{20};
constexpr base::Duration failed_query_delay = std::chrono::milliseconds{500};
/// Reading one again takes about 30 microseconds. So they cost less than half a percent of a core.
constexpr base::Duration rest_for_each_sender = std::chrono::milliseconds{8};
constexpr base::Duration inherited_poll_interval = std::chrono::milliseconds{500};
constexpr std::uint64_t ticks_a_clearing = 36;
/// The node learns at once of the lists on which its own senders sleep.
constexpr std::uint64_t ticks_a_list_search = 6;
/// Beside an old snapshot. Only a late commit of an earlier holder needs such a query.
constexpr base::Duration whole_query_interval = std::chrono::minutes{5};
constexpr base::WallTime unsaved_due = base::StateStore::unsaved_due;

}  // namespace

void Waker::listen_to_senders() {
  system_.core().set_wake_from_list(
      loop_.posting(std::bind_front(&WaitingLists::wake_next, &lists_)));
  news_->on_asleep = loop_.posting(std::bind_front(&SleeperQueues::on_asleep, &queues_));
  news_->on_awake = loop_.posting(std::bind_front(&SleeperQueues::on_awake, &queues_));
  news_->on_served = loop_.posting(std::bind_front(&SleeperQueues::on_served, &queues_));
  system_.core().set_queue_news(news_);
}

void Waker::start() {
  reads_senders_next_ = true;
  ticks_at_start_ = ticks_;
  if (std::exchange(is_ticking_, true)) {
    want_all();
  } else {
    tick();
  }
}

void Waker::tick() {
  if (!is_stopped_) {
    want_all();
    if (++ticks_ % ticks_a_list_search == 0) {
      lists_.discover(false);
    }
    if (ticks_ % ticks_a_clearing == 0 && wanted_.any()) {
      ask({.slots = wanted_, .until = unsaved_due, .after = {unsaved_due}, .count_max = page_size});
    }
    run_lazily(system_, interval, [this] { tick(); });
  }
}

void Waker::want_all() {
  const auto want = [this](const std::string& slot, std::size_t number) {
    const registry::Record* record = claims_.cluster().find(slot);
    if (record == nullptr || record->holder == system_.node()) {
      wanted_.set(number);
    }
    if (record != nullptr && reads_senders_next_) {
      ever_held_.insert(slot);
    }
  };
  auto kinds = kinds_.all();
  std::ranges::copy(kinds_.stored_of_system(), std::back_inserter(kinds));
  for (const auto& kind : kinds) {
    if (kind->type->state == nullptr) {
      continue;
    }
    if (!registry::is_pattern(kind->name)) {
      want(kind->name, base::slot_of_name(kind->name));
      continue;
    }
    for (std::size_t number = 0; number < registry::slots_of_a_pattern; ++number) {
      if (!wanted_[number]) {
        want(registry::slot_name(kind->name, number), number);
      }
    }
  }
  own_ = wanted_;
  wants_all_ = true;
  query_after(query_delay);
}

void Waker::on_settled(const registry::Record& record) {
  const bool is_free = record.state == registry::NameState::released;
  // The queries since the start have covered a slot that nobody held, and nothing has been saved
  // there since. A further query would pass over all senders of the other slots.
  const bool is_covered = !is_single(record.name) && kinds_.is_stored(record.kind) &&
                          ever_held_.insert(record.name).second && ticks_ > ticks_at_start_ + 2;
  if (is_free && kinds_.is_stored(record.name)) {
    freed_[record.name] = system_.clock().now();
    // No Catalog starts it again after its pause, so the next query has to find it.
    run_after(system_, actors::AfterExit::pause_max, [this] { reads_senders_next_ = true; });
  } else if (!is_free && record.holder == system_.node() && !is_single(record.name) &&
             kinds_.is_stored(record.kind) &&
             std::exchange(epochs_[record.name], record.epoch) != record.epoch && !is_covered) {
    wanted_.set(registry::slot_number(record.name));
    own_ |= wanted_;
    reads_senders_next_ = true;
    query_after(query_delay);
  }
}

void Waker::query_after(base::Duration delay) {
  if (wanted_.any() && !std::exchange(is_querying_, true)) {
    run_after(system_, delay, [this] {
      const base::TimePoint now = system_.clock().now();
      const base::WallTime wall_now = system_.clock().wall_now();
      const base::WallTime mark = std::min(mark_, wall_now);
      const bool is_new = std::exchange(reads_senders_next_, false);
      reads_new_slots_ = is_new;
      if (is_new) {
        lists_.discover(true);
      }
      const bool wants_all = std::exchange(wants_all_, false);
      // The mark may have passed an actor that was loading, and nothing else wakes it (G19).
      const bool has_failed = wants_all && backoffs_ != catalog_.backoffs() && has_old_snapshot();
      backoffs_ = wants_all ? catalog_.backoffs() : backoffs_;
      Due after{mark};
      reads_expiries_ = is_new || has_failed || now >= whole_query_at_ || !has_old_snapshot();
      if (reads_expiries_) {
        const bool reads_senders = is_new || has_failed || now >= senders_read_at_;
        senders_read_at_ = reads_senders ? now : senders_read_at_;
        whole_query_at_ = wants_all ? now + whole_query_interval : whole_query_at_;
        after = {.name = reads_senders ? "" : "\xFF"};
      }
      mark_ = wants_all ? wall_now : mark;
      ask({.slots = std::exchange(wanted_, {}),
           .until = wall_now + 2 * interval,
           .after = after,
           .count_max = page_size});
    });
  }
}

bool Waker::has_old_snapshot() const {
  const base::StateStore* const store = open_store();
  return store != nullptr && !store->health().old_snapshot.empty();
}

void Waker::ask(const Query& query) {
  // Senders go on beside a stream of messages for sleeping actors, but no faster than memory
  // allows.
  const bool is_early = query.after.time == base::StateStore::due_at_once
                            ? pacer_.is_behind_by(4 * page_size)
                            : pacer_.is_backed_up();
  if (is_early && is_active()) {
    run_after(system_, query_delay, [this, query] { ask(query); });  // the last page still waits
    return;
  }
  base::StateStore* const store = open_store();
  if (store == nullptr) {
    mark_ = {};  // it must not pass what no query has seen (G19)
    is_querying_ = is_querying_ && query.until == unsaved_due;  // until the next tick
    return;
  }
  using Page = WaitingLists::Page;
  if (lists_.size() == 0 || query.after.time >= base::WaitingList::first_due ||
      query.until <= base::WaitingList::last_due) {
    store->list_due(query,
                    loop_.posting([this, query](const Page& page) { on_page(query, page); }));
    return;
  }
  // A query for a few slots would pass over the whole backlog before its page is full.
  Query early = query;
  early.until = base::WaitingList::first_due - base::Duration{1};
  const auto read_the_rest = [this, query](const Page& first) {
    base::StateStore* const same = open_store();
    if (!first.ok() || first->size() == page_size) {
      on_page(query, first);
    } else if (same == nullptr) {
      ask(query);
    } else {
      Query late = query;
      late.after = {base::WaitingList::last_due + base::Duration{1}};
      late.count_max = page_size - first->size();
      same->list_due(late, loop_.posting([this, query, first](Page all) {
        if (all.ok()) {
          all->insert(all->begin(), first->begin(), first->end());
        }
        on_page(query, all);
      }));
    }
  };
  store->list_due(early, loop_.posting(read_the_rest));
}

void Waker::on_page(Query query, const base::Result<std::vector<Due>>& page) {
  if (!page.ok()) {
    if (query.until != unsaved_due) {
      run_after(system_, failed_query_delay, [this, query] { ask(query); });
    }
    return;
  }
  const base::WallTime now = system_.clock().wall_now();
  for (const Due& due : page.value()) {
    if (base::WaitingList::holds(due.time)) {
      continue;
    }
    if (due.time == unsaved_due && claims_.location_of(due.name).is_single) {
      continue;  // its object would start
    }
    // Its start may fail, or has failed.
    if (due.time <= now && !catalog_.running_actor_of(due.name)) {
      mark_ = std::min(mark_, due.time);
    }
    if (due.time == base::StateStore::due_at_once && catalog_.activations().contains(due.name)) {
      senders_read_at_ += rest_for_each_sender;
    } else if (due.time <= now || due.time == unsaved_due) {
      if (wake(due.name) && due.time == base::StateStore::due_at_once && reads_new_slots_) {
        note_inherited(due.name);
      }
    } else if (planned_.insert(due).second) {
      run_after(system_, due.time - now, [this, due] {
        planned_.erase(due);
        wake(due.name);
      });
    }
  }
  if (page->size() == page_size) {
    const bool is_on_list = base::WaitingList::holds(page->back().time);
    query.after = is_on_list ? Due{base::WaitingList::last_due + base::Duration{1}} : page->back();
    run_after(system_, query_delay, [this, query] { ask(query); });
  } else if (query.until != unsaved_due) {
    if (std::exchange(reads_expiries_, false)) {
      expirer_.sweep();
    }
    is_querying_ = false;
    query_after(query_delay);
  }
}

void Waker::note_inherited(const std::string& sender) {
  if (std::exchange(last_inherited_, sender).empty()) {
    system_.core().observer().work().set_lacks_senders(true);
    await_inherited();
  }
}

/// Senders start in their order. An actor that runs may still load, so a whole period follows.
void Waker::await_inherited() {
  const bool has_begun = !(is_querying_ && reads_new_slots_) &&
                         (catalog_.running_actor_of(last_inherited_) || !pacer_.is_backed_up());
  call_after(inherited_poll_interval, [this, has_begun, sender = last_inherited_] {
    if (has_begun && sender == last_inherited_) {
      last_inherited_.clear();
      system_.core().observer().work().set_lacks_senders(false);
    } else {
      await_inherited();
    }
  });
}

bool Waker::wake(const std::string& name) {
  if (!is_active() || catalog_.activations().contains(name) ||
      locator_.check_start(name) != base::Outcome::accepted) {
    return false;
  }
  // stop(name) frees such a name, so no Catalog keeps its pause.
  const auto freed = freed_.find(name);
  if (freed != freed_.end() &&
      system_.clock().now() < freed->second + actors::AfterExit::pause_max) {
    return false;
  }
  const NameLocation location = claims_.location_of(name);
  const registry::Record* record = claims_.cluster().find(location.slot);
  const bool is_own =
      kinds_.is_stored(location.kind) && (record == nullptr || record->holder == system_.node());
  if (is_own && record == nullptr) {
    ever_held_.insert(location.slot);  // reach() only claims it, and the query that follows wakes
  }
  if (is_own) {
    locator_.reach(name);
  }
  return is_own;
}

/// Any other sender than a batch may have large fields.
bool Waker::wake_for_one_job(const std::string& name) {
  pacer_.expect_small(name.starts_with(control::batch_prefix) ? &name : nullptr);
  const bool wakes = wake(name);
  pacer_.expect_small(nullptr);
  return wakes;
}

void Waker::list(Query query, std::function<void(const WaitingLists::Page&)> done) {
  base::StateStore* const store = open_store();
  if (store == nullptr) {
    // Without a table of names, the next start() searches again.
    loop_.post([done = std::move(done)] { done(std::vector<Due>{}); });
    return;
  }
  query.slots = own_;
  store->list_due(std::move(query), loop_.posting(std::move(done)));
}

void Waker::list_marks(base::MarkQuery query,
                       std::function<void(const SleeperQueues::Page&)> done) {
  base::StateStore* const store = open_store();
  if (store == nullptr) {
    loop_.post([done = std::move(done)] { done(base::MarkPage{}); });
    return;
  }
  query.slots = own_;
  store->list_marks(query, loop_.posting(std::move(done)));
}

bool Waker::adopts(const std::string& name) {
  const registry::Record* const record = claims_.record_of(name);
  return record == nullptr ? wake(name) : record->holder == system_.node();
}

/// A batch has only jobs. Other actors may have deliveries.
bool Waker::counts_asleep(const std::string& name) const {
  return name.starts_with(control::batch_prefix) &&
         !system_.core().observer().work().are_marks_partial();
}

void Waker::on_listed(base::WallTime due) {
  if (base::WaitingList::holds(due)) {
    lists_.add(base::WaitingList::at(due));
  } else {
    expirer_.expect(base::ExpiryList::time_of(due));
  }
}

base::StateStore* Waker::open_store() const {
  return is_active() ? states_().value_or(nullptr) : nullptr;
}

std::bitset<256> Waker::batch_slots() const {
  std::bitset<256> slots;
  const std::string pattern = control::batch_pattern;
  if (is_active() && kinds_.is_stored(pattern)) {
    for (std::size_t number = 0; number < slots.size(); ++number) {
      const registry::Record* record = claims_.cluster().find(registry::slot_name(pattern, number));
      slots[number] = record == nullptr || record->holder == system_.node();
    }
  }
  return slots;
}

std::uint64_t Waker::epoch_of_sleeper(const std::string& name) const {
  const bool sleeps =
      name.starts_with(control::batch_prefix) && !catalog_.activations().contains(name);
  return sleeps ? catalog_.epoch_of(claims_.location_of(name).slot) : 0;
}

void Waker::on_marks_removed() {
  system_.core().observer().work().note_mark_change();
}

void Waker::call_after(base::Duration delay, std::function<void()> function) {
  if (!is_stopped_) {
    run_after(system_, delay, std::move(function));
  }
}

void Waker::call_lazily(base::Duration delay, std::function<void()> function) {
  if (!is_stopped_) {
    run_lazily(system_, delay, std::move(function));
  }
}

bool Waker::is_active() const {
  return !is_stopped_ && claims_.cluster().has_table();
}

}  // namespace troupe::node

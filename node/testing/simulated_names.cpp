#include "node/testing/simulated_names.hpp"

#include <deque>
#include <optional>
#include <utility>

#include "base/check.hpp"

namespace troupe::harness {

using registry::Ending;

/// One incarnation's access. No answer comes after its end.
class SimulatedNames::Access final : public node::NamesStore {
 public:
  Access(SimulatedNames& names, std::uint64_t store, base::NodeId life)
      : names_(names), store_(store), life_(std::move(life)) {
    names_.alive_[life_] = true;
  }
  ~Access() override { names_.alive_[life_] = false; }

  void ask(const base::NodeId& life, registry::StoreRequest request, Answered done) override {
    if (names_.cut_off.contains(life_.name)) {
      return;
    }
    if (names_.round_trips.contains(life_.name) || !queue_.empty()) {
      enqueue({life, std::move(request), std::move(done)});
      return;
    }
    names_.ask(store_, life, std::move(request), while_it_exists(std::move(done)));
  }
  void sync(Synced done) override { names_.sync(store_, while_it_exists(std::move(done))); }
  [[nodiscard]] std::string problem() const override {
    if (names_.stores_[store_].has_failed_sync) {
      return "a sync has failed";
    }
    return names_.clock_.now() < names_.down_until ? "the store is down" : "";
  }

 private:
  struct Queued {
    base::NodeId life;
    registry::StoreRequest request;
    Answered done;
  };

  template <class Answer>
  std::function<void(Answer)> while_it_exists(std::function<void(Answer)> done) const {
    return [asker = std::weak_ptr{exists_}, done = std::move(done)](Answer answer) {
      if (!asker.expired()) {
        done(std::move(answer));
      }
    };
  }

  /// As in SharedNames, a request replaces the waiting one of its incarnation.
  void enqueue(Queued next) {
    if (queue_.empty()) {
      queue_.push_back(std::move(next));
      send_first();
    } else if (queue_.size() > 1 && queue_.back().life == next.life) {
      queue_.back() = std::move(next);
    } else {
      queue_.push_back(std::move(next));
    }
  }
  void send_first() {
    const Queued& first = queue_.front();
    const auto slow = names_.round_trips.find(life_.name);
    const base::Duration trip = slow == names_.round_trips.end() ? base::Duration{} : slow->second;
    const bool writes = !first.request.only_reads || first.request.reports_waiting();
    const auto answer = std::make_shared<std::optional<registry::StoreAnswer>>();
    names_.add(
        [&names = names_, store = store_, first, answer] {
          names.ask(store, first.life, first.request,
                    [answer](registry::StoreAnswer given) { *answer = std::move(given); });
        },
        trip / 2);
    names_.add(
        [this, asker = std::weak_ptr{exists_}, answer] {
          if (!asker.expired()) {
            end_first(*answer);
          }
        },
        trip * (writes ? 2 : 1) + std::chrono::milliseconds{2});
  }
  /// As in SharedNames, an answer also serves the repetitions of its request.
  void end_first(const std::optional<registry::StoreAnswer>& answer) {
    const Queued first = std::move(queue_.front());
    queue_.pop_front();
    if (answer) {
      std::erase_if(queue_, [&](const Queued& next) {
        return next.life == first.life && next.request.number == first.request.number &&
               !next.request.is_look();
      });
      first.done(*answer);
    }
    if (!queue_.empty()) {
      send_first();
    }
  }

  SimulatedNames& names_;
  const std::uint64_t store_;
  const base::NodeId life_;
  std::deque<Queued> queue_;  ///< only on a slow way; the first is under way
  const std::shared_ptr<bool> exists_ = std::make_shared<bool>(true);
};

std::unique_ptr<node::NamesStore> SimulatedNames::open(const registry::StoreId& store,
                                                       const base::NodeId& life) {
  const auto copy = copies.find(life.name);
  return std::make_unique<Access>(*this, copy == copies.end() ? store.number : copy->second, life);
}

base::TimePoint SimulatedNames::next_event() const {
  return events_.empty() ? base::time_never : events_.begin()->first;
}

void SimulatedNames::run_until(base::TimePoint now) {
  while (next_event() <= now) {
    const std::function<void()> event = std::move(events_.begin()->second);
    events_.erase(events_.begin());
    event();
  }
}

void SimulatedNames::add(std::function<void()> event, base::Duration later) {
  const base::Duration delay = std::chrono::microseconds{20 + random_.below(500)};
  events_.emplace(clock_.now() + later + delay, std::move(event));
}

void SimulatedNames::ask(std::uint64_t store, const base::NodeId& life,
                         registry::StoreRequest request,
                         std::function<void(registry::StoreAnswer)> done) {
  ++requests;
  add([=, this]() mutable {
    if (clock_.now() < down_until) {
      return;
    }
    std::erase_if(request.endings, [this](const Ending& ending) {
      return ending.how == Ending::How::if_dead && !is_proven_dead(ending.life);
    });
    Store& own = stores_[store];
    if (clock_.now() >= own.synced_at + std::chrono::seconds{1}) {
      (void)sync_now(own);
    }
    if (on_access) {
      on_access(life, own.state);
    }
    own.state.apply(life, request);
    if (on_access) {
      on_access(life, own.state);
    }
    own.log.emplace_back(life, request);
    const bool waits_for_sync =
        own.has_failed_sync || request.number == 1 || own.state.has_outrun(own.synced_revision);
    if (!waits_for_sync || sync_now(own)) {
      registry::StoreAnswer answer = own.state.answer(life, request);
      for (const registry::Life& other : answer.lives) {
        if (request.is_look() && is_proven_dead(other.id)) {
          answer.gone.push_back(other.id);
        }
      }
      add([done, answer = std::move(answer)] { done(answer); });
    }
  });
}

bool SimulatedNames::is_proven_dead(const base::NodeId& life) const {
  const auto process = alive_.find(life);
  return proves_deaths && process != alive_.end() && !process->second;
}

bool SimulatedNames::sync_now(Store& store) const {
  constexpr std::size_t entries_max = 1'000;
  store.has_failed_sync = fails_syncs;
  if (fails_syncs) {
    return false;
  }
  if (store.log.size() > entries_max) {
    store.snapshot = store.state.snapshot();
    store.log.clear();
  }
  store.synced = store.log.size();
  store.synced_revision = store.state.revision();
  store.synced_at = clock_.now();
  return true;
}

void SimulatedNames::sync(std::uint64_t store, const node::NamesStore::Synced& done) {
  add([=, this] {
    Store& own = stores_[store];
    if (clock_.now() >= down_until && sync_now(own)) {
      add([done, boot = own.state.boot()] { done(boot); });
    } else {
      done(base::Error{base::Errc::unavailable, "the store cannot be synced"});
    }
  });
}

void SimulatedNames::cut_power() {
  for (auto& [number, store] : stores_) {
    // The kernel may have written some of the rest by itself.
    const std::size_t unsynced = store.log.size() - store.synced;
    store.log.resize(store.synced + (random_.chance(0.3) ? random_.below(unsynced + 1) : 0));
    TROUPE_CHECK(store.state.restore(store.snapshot), "a snapshot of the names cannot be read");
    for (const auto& [life, request] : std::exchange(store.log, {})) {
      store.state.apply(life, request);
    }
    store.state.reboot(0, [this](const base::NodeId& life) {
      const auto process = alive_.find(life);
      return process == alive_.end() || process->second;
    });
    store.snapshot = store.state.snapshot();
    store.synced = 0;
    store.has_failed_sync = false;
  }
}

}  // namespace troupe::harness

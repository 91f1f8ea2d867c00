#include "node/monitoring/queues.hpp"

#include <algorithm>
#include <map>

#include "actors/system/observer.hpp"

namespace troupe::node {

namespace {

constexpr std::uint32_t places_a_slice = 4'096;

/// The actors of each kind with the highest figures.
class Ranking {
 public:
  struct Entry {
    std::int64_t figure = 0;
    base::ActorId actor;
    base::ActorId request{};
  };

  void offer(actors::KindId kind, const Entry& entry) {
    std::vector<Entry>& best = by_kind_[kind];  // the highest first
    if (best.size() == top_actors_max && entry.figure <= best.back().figure) {
      return;
    }
    if (const auto same = std::ranges::find(best, entry.actor, &Entry::actor); same != best.end()) {
      if (same->figure >= entry.figure) {
        return;
      }
      best.erase(same);
    }
    best.insert(std::ranges::upper_bound(best, entry.figure, std::greater{}, &Entry::figure),
                entry);
    best.resize(std::min(best.size(), top_actors_max));
  }

  /// An entry with a request is a wait, any other a mailbox.
  void append_to(std::vector<control::ActorLoad>& rows, actors::ActorSystem& system) const {
    const actors::Observer& observer = system.core().observer();
    for (const auto& [kind, best] : by_kind_) {
      for (const Entry& entry : best) {
        control::ActorLoad row{observer.name_of(entry.actor), std::string{actors::kind_name(kind)}};
        if (!entry.request) {
          row.mailbox = entry.figure;
        } else if (const actors::CallLink* link = system.requests().link_of(entry.request)) {
          row.waiting_ms = entry.figure;
          row.waits_for = link->awaited() ? observer.name_of(link->awaited())
                                          : system.requests().named_receiver(entry.request);
        }
        rows.push_back(std::move(row));
      }
    }
  }

 private:
  std::map<actors::KindId, std::vector<Entry>> by_kind_;
};

/// Returns false if no more follow.
bool rank_mailboxes(const actors::ActorSystem& system, std::uint32_t first, Ranking& ranking) {
  return system.visit_actors(first, places_a_slice, [&](actors::Activation each) {
    if (const std::uint32_t queued = each.mailbox().messages) {
      ranking.offer(each.identity().kind, {queued, each.identity().actor});
    }
  });
}

bool rank_waits(actors::ActorSystem& system, std::uint32_t first, Ranking& ranking) {
  const base::TimePoint now = system.clock().coarse_now();
  return system.requests().visit_waits(first, places_a_slice, [&](const auto& wait) {
    const auto ms = (now - std::min(now, wait.since)) / std::chrono::milliseconds{1};
    ranking.offer(system.core().observer().kind_of(wait.asker), {ms, wait.asker, wait.request});
  });
}

}  // namespace

actors::Task<std::vector<control::ActorLoad>> walk_queues(actors::ActorSystem& system) {
  constexpr base::Duration moment{1};
  Ranking mailboxes;
  for (std::uint32_t first = 0; rank_mailboxes(system, first, mailboxes); first += places_a_slice) {
    actors::detail::Pause pause{moment};
    co_await pause;
  }
  Ranking waits;
  for (std::uint32_t first = 0; rank_waits(system, first, waits); first += places_a_slice) {
    actors::detail::Pause pause{moment};
    co_await pause;
  }
  std::vector<control::ActorLoad> rows;
  mailboxes.append_to(rows, system);
  waits.append_to(rows, system);
  co_return rows;
}

}  // namespace troupe::node

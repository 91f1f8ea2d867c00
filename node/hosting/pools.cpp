#include "node/hosting/pools.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "actors/activation.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node {

using actors::detail::PoolActor;
using actors::detail::PoolWorker;

namespace {

constexpr base::Duration crew_wait_max = std::chrono::seconds{2};
constexpr std::uint32_t unknown_count = std::numeric_limits<std::uint32_t>::max();

/// Asks the control service of the node. `take` gets the pool and the answer, in the pool's turn.
template <class Question, class Take>
void ask_node(Router& router, const base::NodeId& node, Question question,
              const std::shared_ptr<actors::detail::PoolDesk>& desk, Take take) {
  const actors::ActorRef<actors::Protocol<Question>> control{
      actors::AnyRef{*router.sink_for({node, control_actor_id, {}}), control_actor_id}};
  control.ask(std::move(question), crew_wait_max).then([desk, take](const auto& answer) {
    desk->call([take, answer](PoolActor& pool) { take(static_cast<PoolOfCrews&>(pool), answer); });
  });
}

}  // namespace

void PoolOfCrews::on_start() {
  show_quarantine();
  // The crews have gone on with their jobs. Until a node has answered, it may run all that are allowed.
  for (const base::NodeId& node : hosted_.members_with(kind_)) {
    earlier_[node].jobs = unknown_count;
    if (setup().routing == actors::Routing::by_key) {
      earlier_[node].keys.reset();
    }
  }
  look();
}

void PoolOfCrews::apply_earlier() {
  std::uint64_t jobs = 0;
  EarlierKeys keys{std::in_place};
  for (const auto& [node, earlier] : earlier_) {
    jobs += earlier.jobs;
    if (keys && earlier.keys) {
      keys->insert(earlier.keys->begin(), earlier.keys->end());
    } else {
      keys.reset();
    }
  }
  set_earlier(jobs, std::move(keys));
  // A crew gets no job for a worker that still has one, because that may run for hours.
  for (const auto& [node, place] : places_) {
    if (place.crew != nullptr) {
      const auto known = earlier_.find(node);
      const std::uint32_t earlier = known != earlier_.end() ? known->second.jobs : 0;
      place.crew->earlier_offers = place.refuses_jobs ? unknown_count : earlier;
    }
  }
}

void PoolOfCrews::count_earlier() {
  const std::vector<base::NodeId> members = hosted_.members_with(kind_);
  std::erase_if(earlier_,
                [&](const auto& entry) { return !std::ranges::contains(members, entry.first); });
  apply_earlier();
  for (const base::NodeId& node : members) {
    if (const auto known = earlier_.find(node); known != earlier_.end()) {
      const CountJobs question{name(), now() - gives_from_, known->second.may_have_keys()};
      ask_node(router_, node, question, desk(),
               [node](PoolOfCrews& pool, const auto& count) { pool.take_earlier(node, count); });
    }
  }
}

void PoolOfCrews::take_earlier(const base::NodeId& node, const actors::AskResult<JobCount>& count) {
  const auto known = earlier_.find(node);
  if (known == earlier_.end()) {
    return;
  }
  Earlier& earlier = known->second;
  if (earlier.jobs > 0 && count.ok()) {
    if (earlier.jobs == unknown_count && desk()->offers == 0) {
      gives_from_ = now();  // no job of this actor is older
    }
    earlier.jobs = std::min(earlier.jobs, count->jobs);
    apply_earlier();
    go_on();
  }
  // A silent node holds up only the keys that it has named before.
  if (earlier.may_have_keys() && (!earlier.keys || count.ok())) {
    const JobCount answer = count.value_or({});
    std::set<std::uint64_t> keys{answer.keys.begin(), answer.keys.end()};
    if (earlier.keys) {  // further keys are of this actor
      std::erase_if(keys, [&](std::uint64_t key) { return !earlier.keys->contains(key); });
    }
    earlier.keys = std::move(keys);
    apply_earlier();
    go_on();
  }
  if (earlier.jobs == 0 && !earlier.may_have_keys()) {
    earlier_.erase(known);
  }
}

base::Result<actors::AnyRef> spawn_pool(actors::ActorSystem& system, const Kind& kind,
                                        actors::SpawnOptions options, const HostedKinds& hosted,
                                        Router& router) {
  const auto setup = std::make_shared<actors::detail::PoolSetup>(
      actors::detail::pool_setup(*kind.type, nullptr, options));
  setup->has_own_processes = kind.has_own_processes;
  return system.spawn_any(
      actors::detail::pool_type(*kind.type),
      [setup, name = kind.name, &hosted, &router]() -> std::unique_ptr<actors::Actor> {
        return std::make_unique<PoolOfCrews>(setup, name, hosted, router);
      },
      std::move(options), nullptr);
}

/// Resizes all crews. The number outlives this actor, because the crews know it.
void PoolOfCrews::on(const actors::Resize& m) {
  want_workers(m.workers);
  revision_ = std::max(revision_ + 1, epoch() << 16U);
  has_resized_ = true;
  ask_all();
}

void PoolOfCrews::retire(const std::shared_ptr<PoolWorker>& crew) {
  const auto at = std::find(workers().begin(), workers().end(), crew);
  if (at != workers().end()) {
    retire_worker(static_cast<std::size_t>(at - workers().begin()));
  }
}

void PoolOfCrews::ask_all() {
  for (auto& [node, place] : places_) {
    ask(node, place);
  }
}

void PoolOfCrews::follow_hosts() {
  const std::vector<base::NodeId> hosts = hosted_.hosts_of(kind_);
  std::erase_if(places_, [&](const auto& entry) {
    const auto& [node, place] = entry;
    if (std::find(hosts.begin(), hosts.end(), node) != hosts.end()) {
      return false;
    }
    retire(place.crew);
    return true;
  });
  for (const base::NodeId& node : hosts) {
    Place& place = places_[node];
    if (place.crew == nullptr || !place.crew->is_alive || place.ask_at <= now()) {
      ask(node, place);
    }
  }
}

void PoolOfCrews::look() {
  follow_hosts();
  if (!earlier_.empty()) {
    count_earlier();
  }
  go_on();  // a link may have room again
  system().timers().set_slack(actors::Activation{*this}.call_later(look_interval, [desk = desk()] {
    if (desk->actor != nullptr) {
      static_cast<PoolOfCrews*>(desk->actor)->look();
    }
  }));
}

void PoolOfCrews::ask(const base::NodeId& node, Place& place) {
  place.ask_at = base::later(now(), ask_interval);
  ask_node(router_, node, FindCrew{kind_, name(), workers_wanted(), revision_}, desk(),
           [node](PoolOfCrews& pool, const auto& found) { pool.take(node, found); });
}

void PoolOfCrews::take(const base::NodeId& node, const actors::AskResult<Crew>& found) {
  const auto place = places_.find(node);
  if (place == places_.end() || !found.ok()) {
    return;  // look() asks again
  }
  const Crew& crew = found.value();
  std::shared_ptr<PoolWorker>& known = place->second.crew;
  const bool is_worker = std::find(workers().begin(), workers().end(), known) != workers().end();
  if (is_worker && known->ref == crew.ref) {
    known->is_alive = true;  // it had no room, or its connection had broken
  } else {
    retire(known);
    // After an uncordon the crew may still run jobs of this pool, and has no room for more.
    known = take_worker_back(crew.ref);
    if (known == nullptr) {
      known = std::make_shared<PoolWorker>();
      known->ref = crew.ref;
      known->is_pool = true;
      known->site = node.text();
      // The node tells it, because this actor moves in the very deployment in which that matters.
      known->site_started = crew.uptime ? wall_now() - *crew.uptime : base::WallTime{};
      add_worker(known);
    }
    known->is_alive = true;
  }
  place->second.refuses_jobs = crew.refuses_jobs;
  known->room = crew.workers * room_of_worker();
  apply_earlier();
  if (has_resized_ && crew.revision >= revision_ && crew.workers != workers_wanted()) {
    revision_ = crew.revision + 1;  // an earlier actor of this name had the same epoch
    ask_all();
  } else if (crew.revision > revision_) {
    revision_ = crew.revision;
    want_workers(crew.workers);
    ask_all();
  }
  go_on();
}

}  // namespace troupe::node

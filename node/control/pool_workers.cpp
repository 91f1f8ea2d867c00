#include "node/control/pool_workers.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/coroutine/channel.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/observe/pool_names.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/pool/any_pool.hpp"
#include "node/node_core.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

using CountedPool = std::pair<std::string, WorkerCount>;

/// The actors of this node that have the workers of a pool, with the name of that pool.
std::vector<std::pair<std::string, base::ActorId>> pools_with_workers(NodeCore& core) {
  std::vector<std::pair<std::string, base::ActorId>> pools;
  for (const std::string& pool : core.crews().pools()) {
    pools.emplace_back(pool, core.crews().actor_of(pool));
  }
  for (const std::string& name : core.hosting().held_names()) {
    const registry::Record* const record = core.cluster().find(name);
    if (record != nullptr && record->kind == client_pool_kind &&
        record->state == registry::NameState::bound && record->holder == core.system().node()) {
      pools.emplace_back(name, record->actor);
    }
  }
  return pools;
}

}  // namespace

actors::Task<WorkerCounts> count_pool_workers(NodeCore& core) {
  constexpr base::Duration places_wait_max = std::chrono::milliseconds{100};
  actors::ActorSystem& system = core.system();
  WorkerCounts workers;
  for (const auto& [pool, count] : core.crews().workers()) {
    workers[pool].all = count;
  }
  if (!core.knows_names()) {
    co_return workers;
  }
  const auto pools = pools_with_workers(core);
  const actors::Channel<CountedPool> told{pools.size() + 1};
  auto asked = std::ranges::count_if(pools, [&](const auto& pool) {
    return system.call(system.ref_of(pool.second), [told, name = pool.first] {
      if (const actors::AnyPool* const object = actors::AnyPool::in_turn()) {
        const actors::AnyPool::Load load = object->load();
        (void)told.try_send(CountedPool{name, {load.client_places, load.busy}});
      }
    });
  });
  const auto timer =
      system.timers().add(system.clock().now() + places_wait_max, [told] { told.close(); });
  for (; asked > 0; --asked) {
    const auto counted = co_await told.receive();
    if (counted && counted->second.all + counted->second.busy > 0) {
      WorkerCount& sum = workers[actors::WorkCounters::group_of(counted->first, true)];
      sum.all += counted->second.all;
      sum.busy += counted->second.busy;
    }
  }
  (void)system.timers().cancel(timer);
  co_return workers;
}

std::function<void()> make_pool_namer(NodeCore& core) {
  using Names = std::set<std::string, std::less<>>;
  return [&core, names = std::make_shared<actors::PoolNames>(), external = Names{},
          revision = ~std::uint64_t{0}]() mutable {
    if (!core.knows_names()) {
      return;
    }
    if (std::exchange(revision, core.cluster().revision()) != core.cluster().revision()) {
      external.clear();
      for (const auto& [name, record] : core.cluster().records()) {
        if (record.kind == client_pool_kind) {
          external.insert(name);
        }
      }
    }
    Names hosted;
    for (const registry::Member& member : core.cluster().members()) {
      hosted.insert(member.hosts.begin(), member.hosts.end());
    }
    Names all = external;
    // Alerts match a pause with the counts by their label, so both need the same one.
    for (const auto& [pool, rule] : core.system().core().runs().rules().all()) {
      if (registry::host_of(pool, hosted).empty()) {
        all.insert(pool);
      }
    }
    all.merge(hosted);
    names->set(std::move(all));
  };
}

}  // namespace troupe::node

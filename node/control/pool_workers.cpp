#include "node/control/pool_workers.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/activation.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/observe/pool_names.hpp"
#include "actors/observe/work_book.hpp"
#include "actors/pool/pool_actor.hpp"
#include "jobs/external/job_queue.hpp"
#include "node/node_core.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

using CountedPool = std::pair<std::string, WorkerCount>;

/// Returns how many will answer.
std::size_t ask_crews(NodeCore& core, const std::vector<std::string>& pools,
                      const actors::Channel<CountedPool>& told) {
  return static_cast<std::size_t>(std::ranges::count_if(pools, [&](const std::string& pool) {
    return core.system().call(core.system().ref_of(core.crews().actor_of(pool)), [told, pool] {
      const auto& crew =
          static_cast<const actors::detail::PoolActor&>(*actors::Activation::current().object());
      (void)told.try_send(CountedPool{pool, {.busy = crew.busy_workers()}});
    });
  }));
}

/// Returns how many will answer.
std::size_t ask_job_queues(NodeCore& core, const std::vector<std::string>& names,
                           const actors::Channel<CountedPool>& told) {
  actors::ActorSystem& system = core.system();
  return static_cast<std::size_t>(std::ranges::count_if(names, [&](const std::string& name) {
    const registry::Record* const record = core.cluster().find(name);
    return record != nullptr && record->kind == client_pool_kind &&
           record->state == registry::NameState::bound && record->holder == system.node() &&
           system.call(system.ref_of(record->actor), [told, name] {
             const auto& queue =
                 static_cast<const JobQueue&>(*actors::Activation::current().object());
             const std::uint64_t begun = queue.counts().begun;
             (void)told.try_send(
                 CountedPool{name, {queue.places(), std::min(begun, queue.places())}});
           });
  }));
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
  const std::vector<std::string> pools = core.crews().pools();
  const std::vector<std::string> names = core.hosting().held_names();
  const actors::Channel<CountedPool> told{pools.size() + names.size() + 1};
  std::size_t asked = ask_crews(core, pools, told);
  asked += ask_job_queues(core, names, told);
  const auto timer =
      system.timers().add(system.clock().now() + places_wait_max, [told] { told.close(); });
  for (; asked > 0; --asked) {
    const auto counted = co_await told.receive();
    if (counted && counted->second.all + counted->second.busy > 0) {
      WorkerCount& sum = workers[actors::WorkBook::group_of(counted->first, true)];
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
    for (const auto& [pool, rule] : core.hosting().rules().all()) {
      if (registry::host_of(pool, hosted).empty()) {
        all.insert(pool);
      }
    }
    all.merge(hosted);
    names->set(std::move(all));
  };
}

}  // namespace troupe::node

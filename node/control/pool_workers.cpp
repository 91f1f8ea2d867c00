#include "node/control/pool_workers.hpp"

#include <utility>
#include <vector>

#include "actors/cell/actor_cell.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/observe/pool_names.hpp"
#include "actors/observe/work_book.hpp"
#include "jobs/external/job_queue.hpp"
#include "node/node_core.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

actors::Task<std::map<std::string, std::uint64_t>> count_pool_workers(NodeCore& core) {
  constexpr base::Duration places_wait_max = std::chrono::milliseconds{100};
  using Places = std::pair<std::string, std::uint64_t>;
  actors::ActorSystem& system = core.system();
  std::map<std::string, std::uint64_t> workers = core.crews().workers();
  if (!core.knows_names()) {
    co_return workers;
  }
  const std::vector<std::string> names = core.hosting().held_names();
  const actors::Channel<Places> told{names.size() + 1};
  std::size_t asked = 0;
  for (const std::string& name : names) {
    const registry::Record* const record = core.cluster().find(name);
    if (record != nullptr && record->kind == JobQueue::kind &&
        record->state == registry::NameState::bound && record->holder == system.node()) {
      ++asked;
      (void)system.call(system.ref_of(record->actor), [told, name] {
        const auto& queue = static_cast<const JobQueue&>(actors::ActorCell::current()->object());
        (void)told.try_send(Places{name, queue.places()});
      });
    }
  }
  const auto timer =
      system.timers().add(system.clock().now() + places_wait_max, [told] { told.close(); });
  for (; asked > 0; --asked) {
    const auto places = co_await told.receive();
    if (places && places->second > 0) {
      workers[actors::WorkBook::group_of(places->first, true)] += places->second;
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
        if (record.kind == JobQueue::kind) {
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

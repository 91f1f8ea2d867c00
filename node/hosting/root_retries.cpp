#include "node/hosting/root_retries.hpp"

#include <utility>

#include "actors/system/system_core.hpp"
#include "node/hosting/run_after.hpp"

namespace troupe::node {

RootRetries::RootRetries(actors::ActorSystem& system, std::function<void(registry::TreeEvent)> note)
    : system_(system), note_(std::move(note)), random_(system.core().seed()) {}

void RootRetries::on_given_up(const registry::TreeName& root) {
  Root& known = roots_[root.name];
  if (std::exchange(known.order, root.order) == root.order) {
    return;
  }
  const base::TimePoint now = system_.clock().now();
  known.failures = now < known.failed_at + stable_after ? known.failures + 1 : 1;
  known.failed_at = now;
  run_after(system_, backoff.delay(known.failures, random_),
            [this, name = root.name, order = root.order] {
              // After reset() the node may have no registry. It sees the failure again if it joins.
              if (roots_.contains(name)) {
                note_({.kind = registry::TreeEvent::Kind::retry, .name = name, .order = order});
              }
            });
}

}  // namespace troupe::node

#include "node/testing/cluster_simulation.hpp"

#include <string>
#include <utility>

#include "actors/activation.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/testing/own_process.hpp"
#include "actors/testing/unexpected_exceptions.hpp"
#include "node/testing/cluster.hpp"
#include "node/testing/fault_injector.hpp"
#include "registry/slots.hpp"
#include "registry/tree.hpp"

namespace troupe::testing {

namespace {

/// Nodes are never idle, so only time can end a wait without a timeout that nothing else ends.
constexpr base::Duration endless_wait_max = std::chrono::minutes{10};

void simulate_own_process(node::Kind& kind) {
  detail::check_process_messages(kind.name, *kind.type);
  kind.shared_maker = nullptr;
  kind.prepare = [prepare = std::move(kind.prepare)](
                     base::ByteView args) -> base::Result<actors::ActorFactory> {
    auto factory = prepare(args);
    if (!factory.ok()) {
      return factory;
    }
    return detail::as_process_worker(std::move(factory).value());
  };
}

}  // namespace

void ClusterSimulation::prepare(node::Node& node,
                                const std::function<void(node::Node&)>& function) {
  add(node.system().core());
  node.kinds().set_isolation(&simulate_own_process);
  if (!function) {
    return;
  }
  is_preparing_ = true;
  try {
    function(node);
  } catch (...) {
    is_preparing_ = false;
    throw;
  }
  is_preparing_ = false;
  for (const auto& kind : node.kinds().all()) {
    hosted_.insert(kind->name);
  }
}

void ClusterSimulation::note_start(const std::string& name) {
  const auto caller = actors::Activation::current();
  started_[name] = caller && registry::is_below(name, caller.status().name);
}

void ClusterSimulation::note_refused_start(const std::string& name, const std::string& why) {
  // A parent runs on while its children stop, and cannot know that it is stopped itself.
  const bool is_by_stopped_parent = started_[name] && why.contains("is stopped");
  if (on_exception && !is_by_stopped_parent) {
    cluster_.unexpected_->note("start()", why);
  }
}

void ClusterSimulation::check_hosts_of_starts() {
  for (const auto& [name, is_by_parent] : started_) {
    if (!name.starts_with("system/") && registry::host_of(name, hosted_).empty()) {
      cluster_.unexpected_->note(
          "start()", actors::explain_unknown_name(name, {hosted_.begin(), hosted_.end()}));
    }
  }
}

bool ClusterSimulation::has_faults() const {
  return cluster_.faults_->is_aiming();
}

bool ClusterSimulation::run_until(const std::function<bool()>& is_over, base::Duration limit) {
  return cluster_.run_until(is_over, limit == base::Duration::max() ? endless_wait_max : limit);
}

}  // namespace troupe::testing

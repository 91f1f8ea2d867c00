#include "cluster-tests/harness/failover.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "node/node_core.hpp"

namespace troupe::harness {

Failover::Failover(World& world, std::uint64_t store)
    : world_(world), store_(store), standby_states_(world.states()) {
  world.names().on_access = [this](const base::NodeId& life, registry::StoreState& names) {
    on_access(life, names);
  };
}

Failover::~Failover() {
  world_.names().on_access = nullptr;
}

void Failover::replicate() {
  standby_names_ = world_.names().state(store_).snapshot();
  standby_states_ = world_.states();
  is_lagging_ = true;
}

void Failover::crash() {
  for (const std::string& node : world_.running()) {
    world_.names().cut_off.insert(node);
    world_.held_stores.insert(node);
  }
  // The requests that are on their way get their answers.
  world_.run_for(std::chrono::milliseconds{2});
}

bool Failover::promote() {
  TROUPE_CHECK(std::exchange(is_lagging_, false), "only a standby is promoted");
  const std::set<std::string> writers = writers_of_lost_states();
  bool has_lost = !writers.empty();
  ++promotions_;
  for (auto& [name, process] : processes_) {
    const base::Bytes read = std::exchange(process.read, {});
    process.has_lost = writers.contains(name) || (!read.empty() && read != standby_names_);
    process.has_moved = true;
    has_lost = has_lost || process.has_lost;
  }
  TROUPE_CHECK(world_.names().state(store_).restore(standby_names_), "a snapshot can be read");
  world_.states() = standby_states_;
  return has_lost;
}

void Failover::reconnect(const std::string& node) {
  world_.names().cut_off.erase(node);
}

void Failover::forget(const std::string& node) {
  processes_.erase(node);
  world_.held_stores.erase(node);
}

/// The holders of the names whose rows differ. If a name has none, any node may have written it.
std::set<std::string> Failover::writers_of_lost_states() {
  std::map<std::string, std::uint64_t> versions;
  for (store::testing::SimulatedDatabase* database : {&world_.states(), &standby_states_}) {
    const auto rows = database->connect()->list("");
    for (const auto& row : rows.value()) {
      versions[row.name] ^= row.version;
    }
  }
  std::erase_if(versions, [](const auto& row) { return row.second == 0; });
  std::set<std::string> writers;
  const std::vector<std::string> running = world_.running();
  for (const auto& [name, difference] : versions) {
    const std::string holder = world_.node(running.front())
                                   .core()
                                   .hosting()
                                   .status(name)
                                   .value_or(node::control::NameRow{})
                                   .node;
    if (holder.empty()) {
      return {running.begin(), running.end()};
    }
    writers.insert(holder);
  }
  return writers;
}

/// As SharedNames does around each entry.
void Failover::on_access(const base::NodeId& life, registry::StoreState& names) {
  Process& process = processes_[life.name];
  if (std::exchange(process.has_lost, false)) {
    process.watch->on_commits_lost();
  }
  if (std::exchange(process.has_moved, false)) {
    process.watch->on_other_history(promotions_, false);
  }
  while (const auto report = process.watch->on_read(names, life, world_.wall_now())) {
    registry::apply_log_entry(names, base::to_wire(*report));
    process.watch->on_reported();
  }
  if (is_lagging_) {
    process.read = names.snapshot();
  } else if (process.watch->is_settled() && !world_.names().cut_off.contains(life.name)) {
    world_.states().epoch_min = std::max(world_.states().epoch_min, names.boot());
    world_.held_stores.erase(life.name);
  }
}

}  // namespace troupe::harness

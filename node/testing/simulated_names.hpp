#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/random.hpp"
#include "node/names/names_store.hpp"
#include "registry/names/store_state.hpp"

namespace troupe::harness {

/// The stores of names that the nodes of a simulation share, in memory. Each request and each
/// answer takes a random time. Like a folder, a store syncs once a second and on demand.
///
/// Not thread-safe. Outlives the stores that it opens.
class SimulatedNames {
 public:
  SimulatedNames(base::Random random, const base::Clock& clock) : random_(random), clock_(clock) {}

  [[nodiscard]] std::unique_ptr<node::NamesStore> open(const registry::StoreId& store,
                                                       const base::NodeId& life);
  /// The time of the next event, or time_never.
  [[nodiscard]] base::TimePoint next_event() const;
  void run_until(base::TimePoint now);
  /// Each store loses some of the requests since its last sync, and begins a new boot with a
  /// calendar that is behind. End the nodes first, or wait for their leases.
  void cut_power();
  /// Of the store with this StoreId::number. cut_power() forgets a change that is made here.
  [[nodiscard]] registry::StoreState& state(std::uint64_t store) { return stores_[store].state; }

  /// Until this time, requests are lost.
  base::TimePoint down_until;
  /// The requests of the nodes with these names are lost.
  std::set<std::string> cut_off;
  /// By the name of a node with a slow way to the store. As with PostgreSQL, its requests take
  /// turns, and one that writes needs two round trips.
  std::map<std::string, base::Duration> round_trips;
  /// After a sync that has failed, a store answers nothing until this is false.
  bool fails_syncs = false;
  /// As on one machine. Otherwise only a witness or the lease ends the incarnation of a killed
  /// node.
  bool proves_deaths = true;
  std::uint64_t requests = 0;  ///< so far, of all nodes
  /// By the name of a node: the number of the store that it reaches, whichever it asks for.
  std::map<std::string, std::uint64_t> copies;
  /// Called before and after each request of an incarnation is applied.
  std::function<void(const base::NodeId&, registry::StoreState&)> on_access;

 private:
  /// A store and its disk.
  struct Store {
    registry::StoreState state;
    base::Bytes snapshot = state.snapshot();
    std::vector<std::pair<base::NodeId, registry::StoreRequest>> log;  ///< behind the snapshot
    std::size_t synced = 0;  ///< so many entries of the log are on the disk
    std::uint64_t synced_revision = 0;
    base::TimePoint synced_at;
    bool has_failed_sync = false;
  };

  class Access;
  [[nodiscard]] bool is_proven_dead(const base::NodeId& life) const;
  bool sync_now(Store& store) const;
  void sync(std::uint64_t store, const node::NamesStore::Synced& done);
  void add(std::function<void()> event, base::Duration later = {});
  void ask(std::uint64_t store, const base::NodeId& life, registry::StoreRequest request,
           std::function<void(registry::StoreAnswer)> done);

  base::Random random_;
  const base::Clock& clock_;
  std::multimap<base::TimePoint, std::function<void()>> events_;
  std::map<std::uint64_t, Store> stores_;  ///< by StoreId::number
  /// Whether the process of each incarnation is alive.
  std::map<base::NodeId, bool> alive_;
};

}  // namespace troupe::harness

#pragma once

#include <atomic>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/ids.hpp"
#include "base/state_store.hpp"
#include "node/names/loss_watch.hpp"
#include "node/names/names_store.hpp"
#include "node/names/store_identity.hpp"
#include "registry/options.hpp"
#include "registry/store.hpp"
#include "store/postgres/postgres_finder.hpp"
#include "store/postgres/server_choice.hpp"
#include "store/process_lock.hpp"

namespace troupe::node {

/// The place where the nodes of a cluster keep their names and the state of their actors, as this
/// process reaches it. It is a folder that the nodes of one machine share, or a PostgreSQL
/// database.
///
/// Not thread-safe.
class ClusterStore {
 public:
  struct Options {
    std::string where;       ///< Config::store
    std::string data;        ///< Config::data
    std::string cluster;     ///< its name: several clusters may use one place
    std::uint64_t seed = 1;  ///< differs for each start of a process on this machine
    /// Where relative paths begin. Empty: the working directory.
    std::filesystem::path directory{};
    /// The user has not named `where`. Then `data` notes only a store that was joined in its place.
    bool is_default = false;
    /// Until `where` is used, the node takes the store of any cluster.
    bool may_join_other = false;
  };

  /// Opens or makes the store that this node uses if it forms a cluster: at `where`, or the one
  /// that it used last, or a new one in `data`. Without all these, it is a temporary folder
  /// for names only.
  /// Refuses any other store than the one that it used last.
  /// `clock` counts from the start of the machine, as base::SteadyClock does.
  ClusterStore(Options options, const base::Clock& clock);
  /// Deletes the temporary folders that it has used, unless another process uses them.
  ~ClusterStore();
  ClusterStore(const ClusterStore&) = delete;
  ClusterStore& operator=(const ClusterStore&) = delete;

  /// A database has no identity here: see find_database().
  [[nodiscard]] const registry::StoreId& own() const { return own_; }
  [[nodiscard]] registry::StoreTie tie() const { return tie_; }
  /// Asks the database for its identity, and calls `found` on another thread after each attempt.
  /// Null for a folder. Destroy the result before this object.
  [[nodiscard]] std::unique_ptr<store::PostgresFinder> find_database(
      std::function<void(base::Result<registry::StoreId>)> found);
  /// The folder whose file last-store ties this node to its store. Empty if there is none.
  [[nodiscard]] std::string memory() const;
  /// Why the own store cannot be used, if it cannot.
  [[nodiscard]] const base::Result<void>& usable() const { return usable_; }

  /// Says in the log, and in --data, that this node has joined a cluster with this store.
  void remember(const registry::StoreId& id);
  /// The names, for one life of this node. Null if this process cannot reach the store.
  [[nodiscard]] std::unique_ptr<NamesStore> open_names(const registry::StoreId& store,
                                                       const base::NodeId& life);
  /// Where the processes of this machine keep their locks. Empty if it cannot reach the store.
  [[nodiscard]] std::string locks_of(const registry::StoreId& store) const;
  /// The state of actors. Fails with `unavailable` if this process cannot reach the store,
  /// and with `refused` if that is for names only.
  [[nodiscard]] base::Result<std::shared_ptr<base::StateStore>> open_states(
      const registry::StoreId& store) const;

 private:
  [[nodiscard]] bool is_database() const;
  [[nodiscard]] std::string absolute(const std::string& path) const;
  base::Result<void> open_own();
  base::Result<void> open_folder(const std::string& folder);
  base::Result<void> open_temporary();
  void use_folder(const std::string& folder);
  [[nodiscard]] std::string folder_of(const registry::StoreId& store) const;

  const Options options_;
  const base::Clock& clock_;
  registry::StoreId own_;
  base::Result<void> usable_;
  registry::StoreTie tie_ = registry::StoreTie::none;
  std::optional<LastStore> last_;
  bool has_entered_ = false;
  std::atomic<bool> is_own_new_{false};
  std::map<std::string, base::Result<store::ProcessLock>> temporary_folders_;
  /// Shared by the logs and the table of a database.
  const std::shared_ptr<store::ServerChoice> server_ = std::make_shared<store::ServerChoice>();
  const std::shared_ptr<LossWatch> losses_ = std::make_shared<LossWatch>();
  const std::shared_ptr<store::SpareConnection> spare_ = std::make_shared<store::SpareConnection>();
};

}  // namespace troupe::node

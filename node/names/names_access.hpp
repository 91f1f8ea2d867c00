#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/actor_ref.hpp"
#include "node/loop/cluster_loop.hpp"
#include "node/names/names_store.hpp"

namespace troupe::node {

/// From a node that cannot reach the store of names, to the control service of one that perhaps
/// can. Refused: unavailable, invalid_argument.
struct AskNames {
  using Reply = registry::StoreAnswer;
  base::NodeId life;
  registry::StoreRequest request;
  TROUPE_MESSAGE(AskNames, life, request)
};

/// Between the same two nodes: see NamesStore::sync(). Refused if that fails.
struct SyncNames {
  using Reply = std::uint64_t;
  TROUPE_MESSAGE(SyncNames)
};

/// Asks the store of names. If this process cannot reach the store, it asks through a member that
/// can.
///
/// Owned by the cluster thread.
class NamesAccess {
 public:
  struct Parts {
    ClusterLoop& loop;
    OpenNamesStore open;
    /// The control services of the other living members.
    std::function<std::vector<actors::AnyRef>()> members;
    /// Called on the cluster thread.
    std::function<void(const registry::StoreAnswer&)> answered;
  };

  explicit NamesAccess(Parts parts) : parts_(std::move(parts)) {}

  /// Before enter(): see registry::StoreRequest::is_look(). `done` is called on the cluster thread.
  void look(const registry::StoreId& store, const base::NodeId& life, registry::StoreRequest request,
            const NamesStore::Answered& done);
  /// This life is a member of a cluster with this store. Returns whether this process can reach it.
  bool enter(registry::StoreId store, base::NodeId life);
  /// This life is over, and its named actors have ended. Others may prove that now.
  void leave();
  void ask(registry::StoreRequest request);
  /// Calls `done` when all answers so far outlive a power cut, or with false if the store has gone
  /// back meanwhile. Waits as long as the disk fails, also into the node's next life.
  void when_synced(std::function<void(bool is_kept)> done);
  /// For the requests of other nodes. Null if this process cannot reach the store.
  [[nodiscard]] NamesStore* own() const { return own_.get(); }

  [[nodiscard]] const registry::StoreId& store() const { return store_; }
  /// Where the store is, for a person. Empty before enter().
  [[nodiscard]] std::string place() const;
  /// Why there was no answer to the last request, as far as is known.
  [[nodiscard]] std::string problem() const;

 private:
  struct SyncWait {
    std::uint64_t number = 0;
    std::uint64_t boot = 0;  ///< of the answers that it depends on
    std::function<void(bool)> done;
  };

  void ask_member(const registry::StoreRequest& request, std::size_t tries);
  void on_answer(const registry::StoreAnswer& answer);
  void begin_sync();
  void on_synced(std::uint64_t last_wait, const base::Result<std::uint64_t>& boot);

  const Parts parts_;
  registry::StoreId store_;
  base::NodeId life_;
  std::unique_ptr<NamesStore> own_;  ///< null if this process cannot reach the store
  std::unique_ptr<NamesStore> looker_;  ///< becomes own_, so that a start reads the log only once
  registry::StoreId looked_at_;
  std::size_t member_ = 0;           ///< the one that answered last
  std::string problem_;              ///< of the members
  std::vector<std::unique_ptr<NamesStore>> closing_;  ///< of earlier lives
  std::uint64_t boot_ = 0;  ///< of the last answer that has not refused this node
  std::deque<SyncWait> sync_waits_;
  std::uint64_t last_wait_ = 0;
  bool is_syncing_ = false;  ///< one at a time; those that come meanwhile share the next
};

}  // namespace troupe::node

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/random.hpp"
#include "registry/effects.hpp"
#include "registry/member.hpp"
#include "registry/membership/membership.hpp"
#include "registry/names/copy_check.hpp"
#include "registry/names/names.hpp"
#include "registry/options.hpp"
#include "registry/placement.hpp"
#include "registry/record.hpp"
#include "registry/unjoined_node.hpp"

namespace troupe::registry {

/// This incarnation of this node, as the others see it.
struct Self {
  base::NodeId id;
  std::string address;
  std::map<std::string, std::string> labels;
  std::vector<std::string> hosts{};  ///< as in Member
  /// The store that this node uses if it forms a cluster.
  StoreId store{};
};

/// Asks for a name.
struct Claim {
  std::uint64_t token = 0;  ///< the caller's number for ClaimDone
  std::string name;
  /// An actor of this node that already runs. 0: the cluster starts one where `placement` says.
  base::ActorId actor;
  std::string kind;
  base::Bytes args;
  base::Bytes options{};
  bool respawn = false;
  std::string placement;
};

/// Whether the actor of a name always runs, also without messages.
struct Keep {
  std::string name;
  bool always = true;
  /// For a stop that the next holder has to finish, if there is none now; see Record::stopped.
  bool needs_holder = false;
};

/// Finds out which nodes are alive, and which node holds which name, together with the store of the
/// cluster. A state machine: an input and the time go in, Effects come out.
///
/// Not thread-safe. Has no clock, no thread and no I/O. `now` must not go back. Invalid messages
/// are counted and ignored.
class Cluster {
 public:
  using Now = base::TimePoint;

  struct Stats {
    std::uint64_t malformed = 0;  ///< messages that were ignored
    std::uint64_t from_dead = 0;  ///< messages of an incarnation that was declared down
  };

  Cluster(Self self, const ClusterOptions& options, base::Random random);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  /// Call it once, before all other inputs.
  Effects start(Now now);
  /// Call it at next_tick() or earlier.
  Effects tick(Now now);
  [[nodiscard]] base::TimePoint next_tick() const;

  /// The link to this peer works in both directions.
  Effects on_link_up(const base::NodeId& peer, const std::string& address, Now now);
  /// The connection was reset. It may be made again, and messages wait until then. `refused` means
  /// that the peer's process has ended, because a new connection was refused.
  Effects on_link_lost(const base::NodeId& peer, bool refused, Now now);
  /// The transport has cut the link. Messages may be lost.
  Effects on_link_down(const base::NodeId& peer, Now now);
  Effects on_message(const base::NodeId& from, base::ByteView body, Now now);
  /// The node at `address` refused this incarnation as dead. `known` is the latest incarnation that
  /// it knows. Ignored unless a member or a seed has this address.
  Effects on_stale(const std::string& address, std::uint64_t known, Now now);
  /// Whether the node at `address` answers, but refuses this one for its name, address or version.
  /// As long as a seed does so, this node does not form a cluster of its own.
  Effects on_refusal(const std::string& address, bool refuses, Now now);
  /// The transport has refused a node of a release before 0.6.0. `is_dialled`: this node has called
  /// it, and so forms no cluster while it runs.
  Effects on_old_node(const std::string& name, bool is_dialled, Now now);
  /// The machine has another address now. Ends this life, because a life has one address.
  Effects on_new_address(const std::string& address, Now now);
  /// The store has answered a request. Late answers and repeated ones are ignored.
  Effects on_store(const StoreAnswer& answer, Now now);
  /// Binds a node that has started with an empty StoreId and `joins_only` to this store.
  Effects set_store(StoreId store, Now now);
  /// A state has a higher epoch than its name. Unless this life has ended meanwhile, the names went
  /// back: all lives end, and later epochs are above `epoch_min`.
  Effects raise_epochs(std::uint64_t epoch_min, Now now);
  /// The process of this life has ended, and a witness has seen it. So the life ends without a wait
  /// for its lease, as soon as this node finds that it does not answer.
  Effects note_witnessed(const base::NodeId& life, Now now);
  /// Makes this node and all members ask the store soon.
  Effects refresh_all(Now now);
  /// The current addresses of dns:// and file:// seeds.
  Effects set_seeds(std::vector<std::string> seeds, Now now);

  /// Whether this node gets no new names. It keeps those that it has.
  Effects cordon(bool is_cordoned, Now now);
  /// Changes what this node can start; see Member.
  Effects set_hosts(std::vector<std::string> hosts, Now now);
  /// Starts to leave. Drained follows when all names are handed over.
  Effects leave(Now now);
  /// Tells all nodes that this one has left. Close the links afterwards.
  Effects depart(Now now);

  /// Ends in exactly one ClaimDone with its token. Waits while the store does not answer.
  Effects claim(Claim claim, Now now);
  /// Notes this in the record of a slot. `slot` is a claim for it, if no node holds it yet. Ends in
  /// a ClaimDone once the store has it. For a name with a record of its own, `slot` claims that
  /// record, and a name that need not always run is withdrawn.
  Effects keep(Claim slot, const Keep& keep, Now now);
  /// Ends the name for all: its actor is stopped wherever it is and not started again. Ends in a
  /// ClaimDone with the last record, or not_found.
  Effects withdraw(std::uint64_t token, const std::string& name, Now now);
  /// Changes nothing. Ends in a ClaimDone when find() is at least as new as this call.
  Effects look_up(std::uint64_t token, const std::string& name, Now now);
  /// Notes what has happened to a name of a tree. TreeChanged follows if that changes the tree.
  Effects note(TreeEvent event, Now now);
  /// Changes these settings. An empty value removes one. Ends in a ClaimDone once the store has them.
  Effects set(std::uint64_t token, Settings change, Now now);
  /// The answers to StartHere.
  Effects bound(const std::string& name, std::uint64_t epoch, base::ActorId actor, Now now);
  Effects failed(const std::string& name, std::uint64_t epoch, std::string text, Now now);
  /// The named actor has ended. If StopHere did not ask for it, the name is free.
  /// `resumed`: see Record.
  Effects stopped(const std::string& name, std::uint64_t epoch, Now now,
                  std::vector<std::string> resumed = {});
  /// The named actor, or all actors of a slot, have ended so that the name can move. It goes to the
  /// member that should hold it, or to `relief`, which takes it for its load, or because it
  /// `is_failing` to start here; see Record::avoids.
  Effects give_away(const std::string& name, std::uint64_t epoch, Now now,
                    std::vector<std::string> resumed = {}, base::NodeId relief = {},
                    bool is_failing = false);

  /// The end of this node's lease. Named actors may begin a turn before it, and never at it or
  /// after it: then another node may run them. Each answer of the store moves it.
  [[nodiscard]] base::TimePoint acts_until() const { return names_.acts_until(); }
  /// The lease of the cluster: the longest that a living node wants.
  [[nodiscard]] base::Duration lease() const { return names_.lives().lease(); }
  /// Whether names wait for the end of a lease that is longer than the default.
  [[nodiscard]] bool awaits_long_lease() const { return names_.lives().awaits_long_lease(); }
  /// The store of this node's cluster. Its own one before Ready.
  [[nodiscard]] const StoreId& store() const { return membership_.store(); }
  /// The store of a running cluster that this node has met and must not join.
  [[nodiscard]] std::optional<StoreId> refused_store() const { return membership_.refused_store(); }
  /// Before Ready: a seed or a former member that runs a cluster on another copy of this store.
  [[nodiscard]] std::optional<base::NodeId> user_of_other_copy() const {
    return membership_.user_of_other_copy();
  }
  /// Before Ready.
  [[nodiscard]] Hindrance hindrance() const { return membership_.hindrance(); }
  /// Empty without ClusterOptions::discovers_by_store.
  [[nodiscard]] std::vector<UnjoinedNode> unjoined() const { return membership_.unjoined().all(); }

  /// All known nodes, sorted by name. Includes this node, and dead ones for a while.
  [[nodiscard]] std::vector<Member> members() const { return membership_.members(); }
  [[nodiscard]] Member self() const { return membership_.self(); }
  [[nodiscard]] bool is_ready() const { return membership_.is_ready(); }
  /// The members that this node has to reach before it joins again.
  [[nodiscard]] const std::vector<std::string>& awaited() const { return membership_.awaited(); }
  /// How long the store takes to answer this node, if most other nodes are much quicker, and this
  /// one mostly pauses or stays outside for it.
  [[nodiscard]] std::optional<base::Duration> store_lag() const { return membership_.pace().lag(); }
  /// The oldest member that is not leaving. It has no power over names.
  [[nodiscard]] std::optional<base::NodeId> leader() const { return leader_of(members()); }
  /// Whether this node has a copy of the table of names. False just after joining.
  [[nodiscard]] bool has_table() const { return names_.has_table(); }
  /// The record of a name in this node's copy of the table, or null if the name is free. Valid
  /// until the next input.
  [[nodiscard]] const Record* find(std::string_view name) const {
    return names_.table().find(name);
  }
  /// What this node should give away: slots, and names with the placement "spread". Their places
  /// follow from the members. Empty during the QuietTime, unless `is_quiet` is given.
  [[nodiscard]] std::vector<Misplaced> misplaced(Now now, bool is_quiet = false) const {
    return names_.misplaced(now, is_quiet);
  }
  /// All names that are not free, sorted.
  [[nodiscard]] std::vector<Record> names() const;
  /// The same without a copy. Valid until the next input.
  [[nodiscard]] const NameTable::Records& records() const { return names_.table().records(); }
  /// Of the store, as far as this node has read it.
  [[nodiscard]] std::uint64_t revision() const { return names_.revision(); }
  /// The running nodes of releases before 0.6.0 that this one has met. None becomes a member. This
  /// node joins no cluster that has one, and uses no store in which one renews.
  [[nodiscard]] std::set<std::string> old_nodes() const { return membership_.old_nodes(); }
  /// See StoreAnswer::unmarked_at.
  [[nodiscard]] std::uint64_t unmarked_at() const { return names_.unmarked_at(); }
  /// A hash of the table. Equal tables have equal hashes.
  [[nodiscard]] std::uint64_t names_digest() const { return names_.table().digest(); }
  /// Grows whenever any name gets a new holder.
  [[nodiscard]] std::uint64_t last_holder_epoch() const {
    return names_.table().last_holder_epoch();
  }

  [[nodiscard]] Stats stats() const { return stats_; }

 private:
  template <class Input>
  Effects step(Now now, Input input);
  void settle(Now now, Outbox& out);
  void dispatch(const base::NodeId& from, base::ByteView body, Now now, Outbox& out);
  Effects request(Claim claim, Names::Wish wish, Now now);

  const base::NodeId id_;
  Membership membership_;
  Names names_;
  CopyCheck copies_{id_, names_};
  Stats stats_;
  bool ended_ = false;
};

}  // namespace troupe::registry

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/store.hpp"
#include "registry/unjoined_node.hpp"

namespace troupe::registry {

/// Follows the other nodes in the answers of the store, so that one store is one cluster (G18).
/// It says which addresses to dial, whether this node may form a cluster, and which side of a split
/// goes on. See docs/decisions/one-store-is-one-cluster.md.
///
/// A node counts as running only after this one has seen it renew. A restored dump has the
/// incarnations of the original, but they never renew there. Time passes only while the store
/// answers.
///
/// Not thread-safe. A part of Membership. It remembers no node that the store has forgotten.
class UnjoinedNodes {
 public:
  using Now = base::TimePoint;
  /// How this node stands to another one.
  enum class Reachability : std::uint8_t {
    reached,    ///< a member that answers
    unreached,  ///< a member that is a suspect, or answers only through others
    silent,     ///< a member whose time to answer is over
    none,       ///< no member
  };
  using ReachabilityOf = std::function<Reachability(const base::NodeId&)>;
  /// So many nodes outvote a lone one with another store. Two may have been added to it with a
  /// typo.
  static constexpr std::size_t outvoting_min = 3;
  /// Nodes that reach each other. Of two sides the larger goes on, or that with the oldest node.
  struct Side {
    std::size_t nodes = 0;
    base::NodeId oldest{};
    void add(const base::NodeId& node);
    [[nodiscard]] bool beats(const Side& other) const;
    /// Whether it goes on beside a lone node with another store, even if that store is older.
    [[nodiscard]] bool outranks_lone(const base::NodeId& node) const;
  };

  UnjoinedNodes(base::NodeId self, std::string address, base::Duration split_after)
      : self_(std::move(self)), address_(std::move(address)), split_after_(split_after) {}

  /// Takes the answer to a look or to a renewal.
  void on_answer(const StoreAnswer& answer, const ReachabilityOf& reachability_of, Now now);
  /// This node has joined or formed a cluster, which gets the whole time to merge with another.
  void on_ready();

  /// Whether no other incarnation may be running, and none was a short while ago.
  [[nodiscard]] bool is_store_free() const;
  /// Whether so many waiting nodes are more than the running ones, and those would give way.
  [[nodiscard]] bool are_outnumbered_by(std::size_t nodes) const;
  /// The node of another side to which the side of this one has to give way now.
  [[nodiscard]] std::optional<Life> winner_over(const Side& own) const;
  /// Whether a cluster of `members` would have to give way, even after `joiners` have joined it.
  [[nodiscard]] bool would_lose(const std::set<base::NodeId>& members, std::size_t joiners) const;

  [[nodiscard]] std::vector<std::string> addresses_to_dial(bool is_member) const;
  /// The running nodes that this one does not reach as members, those with an incarnation first.
  [[nodiscard]] std::vector<UnjoinedNode> all() const;
  [[nodiscard]] bool is_running(const base::NodeId& node) const;
  /// The names of the incarnations that renew without Presence::unreached, as releases before 0.6.0
  /// do. One that has stopped does not count, so the store of any release opens after a full stop.
  [[nodiscard]] std::set<std::string> of_old_releases() const;
  /// Whether an incarnation of this name may be running.
  [[nodiscard]] bool may_run(const std::string& name) const;
  /// The incarnations that have never renewed, each with the time at which this node first saw it.
  [[nodiscard]] std::vector<std::pair<base::NodeId, Now>> unrenewed() const;

 private:
  struct Watched {
    Life life{};
    Reachability reachability = Reachability::none;
    bool waits = false;  ///< it has no incarnation yet
    bool is_gone = false;
    bool has_renewed = false;
    std::uint64_t answer = 0;      ///< the last one that had it
    Now watched_since{};           ///< without a gap in the answers
    base::Duration quiet{};        ///< since its last renewal
    base::Duration apart{};        ///< how long it has run without being reached
    base::Duration time_linked{};  ///< since `reachability` has last got worse
    [[nodiscard]] bool is_running() const;
  };

  void note(const Life& life, bool waits, Now now);
  [[nodiscard]] bool may_run(const Watched& node) const;
  [[nodiscard]] bool is_lasting(const Watched& node) const;

  base::NodeId self_;
  std::string address_;
  base::Duration split_after_;
  std::map<base::NodeId, Watched> nodes_;
  std::uint64_t answers_ = 0;  ///< since the store has last gone back
  std::uint64_t boot_ = 0;
  Now answered_at_{};
  base::Duration occupied_{};  ///< how long other incarnations have run
  base::Duration calm_{};      ///< since the last renewal of any of them
};

}  // namespace troupe::registry

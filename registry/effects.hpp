#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/ids.hpp"
#include "registry/member.hpp"
#include "registry/record.hpp"
#include "registry/store.hpp"
#include "registry/tree.hpp"

namespace troupe::registry {

/// A node is a member now.
struct MemberUp {
  Member member;
};
struct MemberSuspect {
  Member member;
};
/// A suspect has answered.
struct MemberAlive {
  Member member;
};
/// A member, which may be this node, has another cordon, address, labels or kinds.
struct MemberChanged {
  Member member;
};
struct MemberLeaving {
  Member member;
};
struct MemberLeft {
  Member member;
};
/// The store has ended the life of a node, for ever. Cut the link to it now. Also sent for a node
/// that never became a member.
struct MemberDown {
  Member member;
  std::string reason;
  bool was_member = false;
};
/// This node is a member now. Sent once. `store` keeps the names of its cluster: open it, or, if
/// its folder cannot be reached from here, send the requests through a member that can.
struct Ready {
  StoreId store;
};
/// The life of this incarnation is over: the store has ended it, or its cluster gives way to an
/// older one. Stop its named actors, which StopHere lists. Then join again with a new Cluster,
/// through `contacts`, as `incarnation` or a later one.
struct SelfDown {
  std::string reason;
  std::uint64_t incarnation = 0;
  std::vector<std::string> contacts;   ///< addresses of members
  std::vector<std::string> awaited{};  ///< for ClusterOptions
  enum class Cause : std::uint8_t {
    other,
    store_went_back,  ///< all lives have ended, so no member is left to join
    copy_of_store,    ///< this node does not reach the same copy as an older member: do not join
    new_address,      ///< the other members cannot reach the address of this life
    gave_way,         ///< to another cluster
  };
  Cause cause = Cause::other;
  bool awaits_quick_store = false;  ///< for ClusterOptions
};
/// This node stood still for `gap`.
struct SelfPaused {
  base::Duration gap;
};

/// Start the actor on this node. Then call bound() or failed() with this name and epoch.
struct StartHere {
  Record record;
  std::uint64_t token = 0;  ///< of this node's open claim that it is for; 0: there is none
};
/// Stop the actor. Then call stopped() with this name and epoch. `actor` is 0 if it was not bound
/// yet.
struct StopHere {
  std::string name;
  std::uint64_t epoch;
  base::ActorId actor;
  std::string reason;
};
/// The name can be sent to: new holder, or the first. Also sent when a slot keeps other names.
struct NameBound {
  Record record;
};
/// The name is free, or has no holder yet or any more, but will have one (record.state says).
struct NameReleased {
  Record record;
};
/// How a tree has changed; see Tree::update().
struct TreeChanged {
  std::string record;  ///< "plant/**"
  Tree tree;           ///< the names that are new or differ
  std::vector<std::string> removed{};  ///< one that has moved is also new
  bool is_whole = false;               ///< `tree` replaces all that was reported before
};
/// The record `settings_record` is new or has changed.
struct SettingsChanged {};
/// This node's life ended before the store had this event. Note it again after joining.
struct TreeEventLost {
  TreeEvent event;
};
/// The end of one claim: the bound record; already_exists (context: who holds it), unavailable (no
/// member fits), refused (the start failed, and why), closed (this node is leaving). A name whose
/// claimant has ended is given to those that claim it again with the same kind.
struct ClaimDone {
  std::uint64_t token;
  base::Result<Record> result;
};
/// This node has handed over all its names. `moved` of them went to other members.
struct Drained {
  std::uint64_t moved;
};

using Event = std::variant<MemberUp, MemberSuspect, MemberAlive, MemberLeaving, MemberLeft,
                           MemberDown, Ready, SelfDown, SelfPaused, StartHere, StopHere, NameBound,
                           NameReleased, TreeChanged, TreeEventLost, ClaimDone, Drained,
                           MemberChanged, SettingsChanged>;

/// A cluster record for a peer. Drop it if there is no link: important records are repeated.
struct Send {
  base::NodeId to;
  base::Bytes body;
};

/// The caller carries these out in order: first sends, then connects, events, and the request.
struct [[nodiscard]] Effects {
  std::vector<Send> sends;
  std::vector<std::string> connects;  ///< addresses to dial, unless a link to them exists
  std::vector<Event> events;
  /// For the store of the cluster. Its answer goes to Cluster::on_store().
  std::optional<StoreRequest> store;
  /// Cluster::members() may differ. No event tells of a node that is still joining.
  bool have_members_changed = false;
};

}  // namespace troupe::registry

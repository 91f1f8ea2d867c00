#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.hpp"

namespace troupe::registry {

inline constexpr base::Duration lease_default = std::chrono::seconds{3};
inline constexpr base::Duration lease_min = std::chrono::seconds{1};
inline constexpr base::Duration lease_max = std::chrono::minutes{1};

/// How fast silent nodes are found, and how often a living one is suspected by mistake.
struct MembershipOptions {
  /// Each interval one member gets a ping. A shorter one finds dead nodes sooner and needs more
  /// traffic.
  base::Duration probe_interval = std::chrono::milliseconds{500};
  /// If no answer comes in this time, other members are asked to try. Keep it above the network's
  /// p99.
  base::Duration probe_timeout = std::chrono::milliseconds{250};
  /// How many other members are asked to try.
  std::uint32_t indirect_probes = 2;
  /// A suspect is silent after this time if only this node suspects it. The store ends the life of
  /// a silent node if most others do not hear it.
  base::Duration suspicion_max = std::chrono::milliseconds{2000};
  /// The same if other members suspect it, too.
  base::Duration suspicion_min = std::chrono::milliseconds{1500};
  /// The same if its connection was reset and no other member reaches it.
  base::Duration suspicion_reset = std::chrono::milliseconds{1000};
  /// A node is never silent earlier than this after its last message.
  base::Duration silence_min = std::chrono::milliseconds{1000};
  /// A node that gets few answers is probably slow itself. It multiplies its interval and timeouts
  /// by up to 1 + this.
  std::uint32_t health_max = 4;
  /// News are attached to the next messages: this times log2(members + 1) of them, rounded up.
  std::uint32_t gossip_repeat = 3;
  std::uint32_t gossip_members_max = 8;  ///< news a message
  std::uint32_t gossip_fanout = 3;       ///< members that get news at once
  /// How often a node exchanges its whole state with a random member. Views cannot differ for much
  /// longer.
  base::Duration exchange_interval = std::chrono::seconds{5};
  /// How often a node tries to connect to seeds and members without a link.
  base::Duration dial_interval = std::chrono::seconds{2};
  base::Duration dial_interval_joining = std::chrono::milliseconds{250};  ///< while not ready
  /// The first seed of the list forms a cluster alone after this time if no other node answers. The
  /// other seeds follow later, in the order of the list. Nodes that are not in the list never do.
  base::Duration form_alone_first = std::chrono::milliseconds{500};
  base::Duration form_alone_other = std::chrono::seconds{3};
  /// A node that was a member before forms a cluster alone if it finds no other node for this time.
  base::Duration form_alone_again = std::chrono::seconds{10};
  /// If a tick is later than this, the node assumes that it stood still.
  base::Duration pause_tolerated = std::chrono::milliseconds{400};
  /// The number of nodes, with dead ones, that are remembered. More are refused.
  std::uint32_t members_max = 1024;
  /// How long dead nodes are remembered. One that returns later is treated as new.
  base::Duration dead_kept = std::chrono::hours{1};
  /// A node tries to reach nodes that were declared down this recently, `dead_dials` of them each
  /// dial_interval. So it notices when a cut network heals.
  base::Duration dead_dialled = std::chrono::minutes{10};
  std::uint32_t dead_dials = 2;
  /// A node that was lost before it became a member is forgotten after this time.
  base::Duration newcomer_kept = std::chrono::seconds{10};
  /// If two members reach each other only through others for this time, one of them leaves.
  base::Duration detour_max = std::chrono::seconds{10};
  /// If two clusters on one store have not merged after this time, the smaller one gives way.
  base::Duration split_after = std::chrono::seconds{10};
};

struct NamesOptions {
  /// A node renews its lease in the store this often.
  base::Duration renew_interval = std::chrono::milliseconds{1000};
  /// Named actors may run for this time after a renewal was sent. Keep it above two renewals and
  /// the slowest answer of the store. The cluster uses the longest that a living node wants.
  base::Duration lease = lease_default;
  /// Other nodes wait this long after the last renewal that they saw. At least 1.1 times `lease`,
  /// because clocks may differ in speed by a tenth.
  base::Duration takeover_after = std::chrono::milliseconds{3300};
  /// While a member does not answer, the store is asked this often whether its process is dead.
  base::Duration watch_interval = std::chrono::milliseconds{10};
  /// An unanswered request is sent again after this time.
  base::Duration repeat_interval = std::chrono::milliseconds{1000};
  /// The time between two starts of an actor that could not be started.
  base::Duration restart_pause = std::chrono::milliseconds{300};
  /// Starts in a row that may fail before a name is released.
  std::uint32_t start_failures_max = 5;
  /// Names move to other nodes only after the same members have been up for this time.
  base::Duration quiet_before_moves = std::chrono::seconds{10};
  /// Names of the whole cluster; further claims are refused.
  std::uint32_t names_max = 1'000'000;

  /// The same options with another lease, and the times that follow from it.
  [[nodiscard]] NamesOptions with_lease(base::Duration other) const {
    NamesOptions options = *this;
    if (other != lease) {
      constexpr std::chrono::milliseconds unit{1};
      options.lease = other;
      options.renew_interval = std::min(other, lease_default) / 3;
      options.repeat_interval = options.renew_interval;
      options.takeover_after = other * (takeover_after / unit) / (lease / unit);
    }
    return options;
  }
};

/// How a node depends on its own store.
enum class StoreTie : std::uint8_t {
  none,        ///< it takes the store of the cluster that it meets
  bound,       ///< it joins no cluster with another store
  joins_only,  ///< the same, but it cannot reach its store, and so forms no cluster
  own_copy,    ///< it has met another copy of its store, and joins only nodes that renew in its own
};

struct ClusterOptions {
  /// The addresses to connect to first. Their order decides which node may form a cluster alone.
  /// Empty: this node may.
  std::vector<std::string> seeds;
  /// Other addresses to connect to. Not empty if this node was a member before.
  std::vector<std::string> contacts;
  MembershipOptions membership;
  NamesOptions names;
  /// Names of nodes. While one of them is a member and has not answered, this node does not join.
  std::vector<std::string> awaited{};
  StoreTie store_tie = StoreTie::none;
  /// Whether nodes find each other through a kept store, and form only one cluster on it. The caller
  /// then also carries out looks; see StoreRequest::is_look().
  bool discovers_by_store = false;
  /// The last life had a slow way to the store. This one does not join while its looks are slower
  /// than the renewals of most members.
  bool awaits_quick_store = false;
};

}  // namespace troupe::registry

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/random.hpp"
#include "registry/member.hpp"
#include "registry/membership/detours.hpp"
#include "registry/membership/old_nodes.hpp"
#include "registry/membership/store_pace.hpp"
#include "registry/membership/unjoined_nodes.hpp"
#include "registry/messages.hpp"
#include "registry/options.hpp"
#include "registry/outbox.hpp"

namespace troupe::registry {

/// Finds out which nodes answer. Follows SWIM (Das, Gupta, Motivala 2002) with suspicion, and
/// Lifeguard's local health (Dadgar, Phillips, Currey 2018), but uses links instead of datagrams.
///
/// Not thread-safe. Part of a Cluster, which calls begin() before and end() after each input.
/// Remembers at most members_max nodes. Forgets dead ones first, and after dead_kept.
/// Tells others only of dead nodes that it knew alive, and only for half of dead_kept.
///
/// A node that does not answer is only silent(). It is declared down once the store has ended its
/// life; see declare_down().
class Membership {
 public:
  using Now = base::TimePoint;

  /// `store` is used if this node forms a cluster.
  Membership(Member self, StoreId store, const ClusterOptions& options, base::Random random);

  void start(Now now, Outbox& out);
  /// Reports it if this node stood still for longer than pause_tolerated.
  void begin(Now now, Outbox& out);
  void tick(Now now, Outbox& out);
  /// Sends the news of this input.
  void end(Outbox& out);
  [[nodiscard]] base::TimePoint next_tick() const;

  void on_link_up(const base::NodeId& peer, const std::string& address, Now now, Outbox& out);
  /// `refused` means that its process has ended.
  void on_link_lost(const base::NodeId& peer, bool refused, Now now, Outbox& out);
  void on_link_down(const base::NodeId& peer, Now now, Outbox& out);
  /// The node at `address` refused this incarnation as dead; see Cluster.
  void on_stale(const std::string& address, std::uint64_t known, Outbox& out);
  void on_new_address(const std::string& address, Outbox& out);
  /// This life is over: the next one needs an incarnation above `known`. It joins the cluster
  /// through `contacts`; empty: through any member.
  void end_life(std::string reason, std::uint64_t known, std::vector<std::string> contacts,
                Outbox& out, SelfDown::Cause cause = SelfDown::Cause::other);
  /// Ends this life if it has to give way because of a broken link or a split; see Detours and
  /// UnjoinedNodes.
  void check_links(const std::vector<Life>& lives, Now now, Outbox& out);
  /// Ends this life if it has a much slower way to the store than the others; see StorePace.
  void check_pace(Outbox& out);
  /// The answers of the store, before and after this node has become a member.
  void on_look(const StoreAnswer& answer, Now now, Outbox& out);
  /// A member has written to its store. A node that waits to see that need not wait for its next look.
  void look_again(Now now, Outbox& out);
  void on_renewal(const StoreAnswer& answer, Now now);
  /// Joins those that the last answer has shown to run on this store.
  void take_offers(Now now, Outbox& out);
  void add_presence(StoreRequest& renewal);
  /// See Cluster::set_store().
  void set_store(StoreId store, Now now, Outbox& out);
  /// The store has ended the life of this member.
  void declare_down(const base::NodeId& id, Now now, Outbox& out);

  void on(const base::NodeId& from, const State& message, Now now, Outbox& out);
  void on(const base::NodeId& from, const Ping& message, Now now, Outbox& out);
  void on(const base::NodeId& from, const Ack& message, Now now, Outbox& out);
  void on(const base::NodeId& from, const PingRequest& message, Now now, Outbox& out);
  void on(const base::NodeId& from, const PingResult& message, Now now, Outbox& out);
  void on(const base::NodeId& from, const News& message, Now now, Outbox& out) {
    hear_all(message.news, from, now, out);
  }

  /// Call it for every message: it shows that the sender is alive. Returns false if the sender was
  /// declared down; ignore its message then.
  [[nodiscard]] bool on_contact(const base::NodeId& from, Now now);

  void set_seeds(std::vector<std::string> seeds, Now now);
  /// Whether the node at this address answers, but does not let this one in.
  void on_refusal(const std::string& address, bool refuses);
  void on_old_node(const std::string& name, OldNodes::Met met, Now now) {
    old_nodes_.note(name, met, now);
  }
  void leave();
  void cordon(bool is_cordoned, Outbox& out);
  void set_hosts(std::vector<std::string> hosts, Outbox& out);
  void depart(Outbox& out);

  /// Sends the whole state, so that `to` knows all members.
  void send_state(const base::NodeId& to, Outbox& out) const;

  /// All known nodes, sorted by name, with this one.
  [[nodiscard]] std::vector<Member> members() const;
  [[nodiscard]] const Member& self() const { return self_; }
  /// The store of this node's cluster.
  [[nodiscard]] const StoreId& store() const { return store_; }
  [[nodiscard]] std::optional<StoreId> refused_store() const;
  /// See Cluster::user_of_other_copy().
  [[nodiscard]] std::optional<base::NodeId> user_of_other_copy() const;
  [[nodiscard]] Hindrance hindrance() const;
  [[nodiscard]] std::set<std::string> old_nodes() const;
  [[nodiscard]] const UnjoinedNodes& unjoined() const { return unjoined_; }
  /// The suspects whose time to answer is over.
  [[nodiscard]] std::set<base::NodeId> silent() const;
  [[nodiscard]] const std::vector<std::string>& awaited() const { return awaited_; }
  [[nodiscard]] StorePace& pace() { return pace_; }
  [[nodiscard]] const StorePace& pace() const { return pace_; }
  [[nodiscard]] bool is_ready() const { return ready_; }
  /// Whether this incarnation has left or was declared down. It sends no answers then.
  [[nodiscard]] bool is_over() const { return over_; }
  [[nodiscard]] bool is_live(const base::NodeId& id) const;
  [[nodiscard]] bool has_changed() const { return changed_; }
  /// Returns true once after members() has changed.
  [[nodiscard]] bool take_changed() { return std::exchange(changed_, false); }

 private:
  struct Suspicion {
    base::TimePoint since;
    bool own = false;     ///< the probe of this node failed
    bool others = false;  ///< another member suspects it
    bool reset = false;   ///< the connection broke, and no other member reaches it
    bool silent = false;  ///< its time to answer is over
  };
  struct Entry {
    Member member;
    bool linked = false;
    bool is_shared = true;  ///< send_state() includes it; false only for a dead one
    base::TimePoint known_since;
    base::TimePoint slow_at;  ///< when it was new, or has last refuted a suspicion
    base::TimePoint last_contact;
    base::TimePoint lost_at;  ///< when it was declared down, or a new node lost its link
    std::optional<Suspicion> suspicion;
    std::optional<State> cluster;    ///< its own, while this node has not joined that
    std::optional<Now> answered_at;  ///< a ping
    bool awaits_cure = false;        ///< as in that answer
    std::optional<Now> offered_at{};  ///< its first `cluster` on the store of this node
    bool was_asked_to_renew = false;
    bool is_put_off = false;  ///< an old node has kept this one from joining its cluster
  };
  /// The looks at the store, until this node is a member.
  struct Looks {
    base::TimePoint next = base::time_never;
    bool is_open = false;     ///< the last one has no answer yet
    bool is_current = false;  ///< there is an answer, and the store has not stalled since
    bool has_stalled = false;
    bool is_outdated = false;  ///< the open one may have missed a renewal
    bool was_used = false;  ///< see StoreAnswer
    base::TimePoint next_report = base::time_never;  ///< that this node waits
    std::size_t company = 1;  ///< this node, and those that it reaches and that have waited for long
  };
  struct Probe {
    base::NodeId target;
    base::TimePoint ask_others_at;
    base::TimePoint ends_at;
    bool asked_others = false;
    bool after_reset = false;
    std::uint32_t helpers = 0;
    std::uint32_t answers = 0;  ///< helpers that could not reach it
  };
  /// A ping for another member.
  struct Relay {
    base::NodeId requester;
    std::uint64_t sequence = 0;
    base::NodeId target;
    base::TimePoint ends_at;
  };

  [[nodiscard]] const Entry* find(const base::NodeId& id) const;
  Entry* find(const base::NodeId& id) { return const_cast<Entry*>(std::as_const(*this).find(id)); }

  // Meeting another cluster.
  void meet_other_store(const State& message, Outbox& out);
  [[nodiscard]] bool gives_way_to(const State& other) const;
  [[nodiscard]] bool would_give_way(const UnjoinedNodes::Side& joined) const;
  [[nodiscard]] bool awaits_contact(Now now) const;
  [[nodiscard]] bool may_use_copy(const base::NodeId& node) const;
  [[nodiscard]] bool is_kept_out_by_copy(const Entry& entry) const;
  [[nodiscard]] bool is_vouched_for(const Entry& entry) const;
  void join_if_proven(Entry& entry, Now now, Outbox& out);
  void join(const State& message, Now now, Outbox& out);
  [[nodiscard]] bool is_too_old(const Member& member) const;
  [[nodiscard]] bool puts_off(const State& offer, Now now);
  [[nodiscard]] bool awaits_cure() const;
  [[nodiscard]] bool may_return() const;

  // News about a member, and their effects.
  void hear(const Member& said, const base::NodeId& by, Now now, Outbox& out);
  void hear_all(const std::vector<Member>& said, const base::NodeId& by, Now now, Outbox& out);
  void hear_of_self(const Member& said);
  void hear_of_known(Entry& entry, const Member& said, const base::NodeId& by, Now now,
                     Outbox& out);
  void add(const Member& said, const base::NodeId& by, Now now, Outbox& out);
  void apply(Entry& entry, const Member& said, const base::NodeId& by, Now now, Outbox& out);
  void suspect(Entry& entry, const base::NodeId& by, Now now, Outbox& out);
  void bury(Entry& entry, MemberState state, std::string reason, Now now, Outbox& out);
  void forget_the_lost(Now now, Outbox& out);
  void tell(const Member& member);
  void tell_change_of_self();
  void become_ready(Outbox& out);
  void wait_anew(Now now);

  // Probing.
  void probe_next(Now now, Outbox& out);
  void probe(Entry& entry, bool after_reset, Now now, Outbox& out);
  void ask_others(std::uint64_t sequence, Probe& probe, Outbox& out);
  void end_probe(const Probe& probe, Now now, Outbox& out);
  void reached(const base::NodeId& target);
  void tick_probes(Now now, Outbox& out);
  void tick_suspicions(Now now);
  void tick_dials(Now now, Outbox& out);
  void exchange(Now now, Outbox& out);
  [[nodiscard]] base::TimePoint silent_at(const Entry& entry) const;
  [[nodiscard]] base::Duration stretched(base::Duration plain) const;
  [[nodiscard]] std::vector<base::NodeId> pick_linked(std::size_t count,
                                                      const base::NodeId& except);

  // Gossip and discovery.
  [[nodiscard]] std::vector<Member> take_news(const base::NodeId& to);
  [[nodiscard]] std::uint32_t repeats() const;
  [[nodiscard]] base::TimePoint form_at() const;
  [[nodiscard]] base::TimePoint turn_among_seeds() const;
  [[nodiscard]] bool is_kept_out_by(const Entry& entry) const;
  [[nodiscard]] bool watches_store() const { return discovers_by_store_ && !is_temporary(store_); }
  [[nodiscard]] bool looks() const;
  void tick_looks(Now now, Outbox& out);
  void call_outsiders(Now now, Outbox& out);
  [[nodiscard]] std::size_t company(Now now, bool only_lasting) const;
  [[nodiscard]] UnjoinedNodes::Side side() const;

  Member self_;
  StoreId store_;
  StoreTie store_tie_;
  bool discovers_by_store_;
  MembershipOptions options_;
  base::Random random_;
  std::vector<std::string> seeds_;
  std::vector<std::string> contacts_;
  std::set<std::string> refusing_;                ///< addresses
  std::map<std::string, Entry> entries_;          ///< by node name: the latest incarnation
  std::map<std::string, std::uint32_t> rumours_;  ///< node name → how often to send it
  std::set<std::string> fresh_;                   ///< news of this input
  std::vector<std::string> order_;                ///< of the current round of probes
  std::map<std::uint64_t, Probe> probes_;
  std::map<std::uint64_t, Relay> relays_;
  Detours detours_{options_.detour_max};
  UnjoinedNodes unjoined_{self_.id, self_.address, options_.split_after};
  OldNodes old_nodes_;
  StorePace pace_{self_.id.name};
  Looks looks_;
  std::vector<std::string> found_;  ///< addresses from the store
  Now kept_out_until_{};            ///< by a cluster with another store, which may return
  Now store_answered_at_{};
  bool has_told_leaving_ = false;   ///< the store
  std::vector<std::string> awaited_;
  std::uint64_t sequence_ = 0;
  std::uint32_t health_ = 0;  ///< 0 is well
  base::TimePoint started_at_;
  base::TimePoint next_probe_ = base::time_never;
  base::TimePoint next_dial_ = base::time_never;
  base::TimePoint next_exchange_ = base::time_never;
  base::TimePoint promised_ = base::time_never;  ///< next_tick() after the last input
  Now awake_at_{};                               ///< the time of the last input
  bool ready_ = false;
  bool over_ = false;
  bool changed_ = false;
};

}  // namespace troupe::registry

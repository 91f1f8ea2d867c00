#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "registry/membership/membership.hpp"

// What other nodes say about the members.

namespace troupe::registry {

namespace {

/// Whether `said` is newer than `known`. Both are of one incarnation that is not dead. The higher
/// refutation is newer; within the same one, a suspicion wins.
bool is_news(const Member& said, const Member& known) {
  if (said.refutation != known.refutation) {
    return said.refutation > known.refutation;
  }
  return said.state == MemberState::suspect && known.state != MemberState::suspect;
}

}  // namespace

bool Membership::on_contact(const base::NodeId& from, Now now) {
  const auto at = entries_.find(from.name);
  if (over_ || from.name == self_.id.name) {
    return false;
  }
  if (at == entries_.end()) {
    return true;
  }
  Entry& entry = at->second;
  if (entry.member.id.incarnation > from.incarnation ||
      (entry.member.id == from && is_dead(entry.member))) {
    return false;
  }
  if (entry.member.id == from) {
    entry.last_contact = std::max(entry.last_contact, now);
    entry.linked = true;  // perhaps again: a link outlives its connections
  }
  return true;
}

void Membership::on(const base::NodeId& from, const State& message, Now now, Outbox& out) {
  if (message.sender.id != from) {
    return;
  }
  if (!message.ready) {
    hear(message.sender, from, now, out);
    if (ready_ && (message.wants_state || !message.members.empty())) {
      send_state(from, out);  // it waits for a member, and gets no gossip
    }
    return;
  }
  if (message.store != store_ && (ready_ || store_tie_ != StoreTie::none)) {
    meet_other_store(message, out);
    return;
  }
  Entry* entry = find(from);
  if (!watches_store() || message.store != store_ || entry == nullptr ||
      entry->member.state != MemberState::joining) {
    join(message, now, out);
    return;
  }
  entry->cluster = message;
  entry->offered_at = entry->offered_at.value_or(now);
  if (!is_vouched_for(*entry)) {
    out.send(from, Ping{++sequence_, {}});
  }
  join_if_proven(*entry, now, out);
}

/// Its state has come, but only an answer proves that it hears this node, or that it lists it.
bool Membership::is_vouched_for(const Entry& entry) const {
  return entry.answered_at ||
         (ready_ && std::ranges::count(entry.cluster->members, self_.id, &Member::id) != 0);
}

/// A copy of the store has the same identity, and the lives that the original had. Only a renewal
/// shows that a node uses this very store. Until then it is not joined, and nothing that it says
/// counts. So a node on a copy expels nobody, however old it is.
bool Membership::may_use_copy(const base::NodeId& node) const {
  return watches_store() && (ready_ || looks()) && !is_live(node) && !unjoined_.is_running(node);
}

/// This node was told to join that one, so it forms no second cluster. A node that merely calls here
/// keeps nobody out.
bool Membership::is_kept_out_by_copy(const Entry& entry) const {
  const std::string& address = entry.member.address;
  return entry.linked && entry.cluster && entry.cluster->store == store_ &&
         !entry.cluster->lacks_store && may_use_copy(entry.member.id) &&
         std::ranges::count(seeds_, address) + std::ranges::count(contacts_, address) != 0 &&
         (looks_.company < UnjoinedNodes::outvoting_min ||
          std::ranges::any_of(entry.cluster->members, registry::is_live));
}

std::optional<base::NodeId> Membership::user_of_other_copy() const {
  for (const auto& [name, entry] : entries_) {
    // By then, each node that runs on this store has renewed. But one late answer cannot show that.
    if (!ready_ && looks_.is_current && is_kept_out_by_copy(entry) && !unjoined_.may_run(name) &&
        entry.offered_at < store_answered_at_ - 2 * options_.suspicion_max) {
      return entry.member.id;
    }
  }
  return std::nullopt;
}

void Membership::take_offers(Now now, Outbox& out) {
  std::vector<base::NodeId> offers;
  for (const auto& [name, entry] : entries_) {
    if (entry.cluster) {
      offers.push_back(entry.member.id);
    }
  }
  for (const base::NodeId& id : offers) {
    if (Entry* entry = find(id); entry != nullptr && !over_) {
      join_if_proven(*entry, now, out);
    }
  }
}

void Membership::meet_other_store(const State& message, Outbox& out) {
  // Two clusters were formed apart. The sender gives way if this node does not.
  if (ready_ && gives_way_to(message)) {
    end_life(is_temporary(store_) && !is_temporary(message.store) ? "it met a cluster with a kept store"
             : message.store < store_ ? "it met a cluster with an older store"
                                      : "it is alone, and met a cluster with another store",
             self_.id.incarnation, {message.sender.address}, out, SelfDown::Cause::gave_way);
    return;
  }
  Entry* entry = find(message.sender.id);
  if (entry != nullptr && entry->member.state == MemberState::joining) {
    entry->cluster = message;
  }
}

bool Membership::gives_way_to(const State& other) const {
  // A temporary store must not hide the state in a kept one.
  if (is_temporary(store_) != is_temporary(other.store)) {
    return is_temporary(store_);
  }
  // One node with the wrong store must not stop a cluster.
  if (watches_store() && std::ranges::none_of(other.members, registry::is_live) &&
      side().outranks_lone(other.sender.id)) {
    return false;
  }
  if (watches_store() && other.outranks_lone_receiver &&
      std::ranges::count_if(members(), registry::is_live) == 1) {
    return true;
  }
  return other.store < store_;
}

/// Not all nodes of a cluster meet the one with the older store. A node that does must not return to
/// the others and give way again and again, because it would take their actors along each time.
bool Membership::would_give_way(const UnjoinedNodes::Side& joined) const {
  return std::ranges::any_of(entries_, [&](const auto& at) {
    const Entry& entry = at.second;
    return is_kept_out_by(entry) && entry.cluster->store < store_ &&
           (std::ranges::any_of(entry.cluster->members, registry::is_live) ||
            !joined.outranks_lone(entry.member.id));
  });
}

/// A single contact may be the node to which the last life gave way, so this one hears it first.
bool Membership::awaits_contact(Now now) const {
  return contacts_.size() == 1 && contacts_.front() != self_.address &&
         now < started_at_ + options_.dial_interval &&
         std::ranges::none_of(entries_, [this](const auto& at) {
           return at.second.cluster && at.second.member.address == contacts_.front();
         });
}

/// Joins the cluster of a node on the same store, unless this node would then be ready without
/// reaching all names (G18).
void Membership::join_if_proven(Entry& entry, Now now, Outbox& out) {
  // A renewal shows only after a first look. Without this, a join would wait for the next one.
  if (!ready_ && looks_.is_current && entry.linked && entry.cluster && entry.cluster->store == store_ &&
      may_use_copy(entry.member.id) && !std::exchange(entry.was_asked_to_renew, true)) {
    out.send(entry.member.id, State{.sender = self_, .store = store_, .wants_renewal = true});
  }
  if (!entry.cluster || entry.cluster->store != store_ || !is_vouched_for(entry) || !entry.linked ||
      may_use_copy(entry.member.id)) {
    return;
  }
  const std::size_t joiners = company(now, false);
  UnjoinedNodes::Side joined{joiners, self_.id};
  joined.add(entry.member.id);
  std::set<base::NodeId> heard{entry.member.id};
  for (const Member& member : entry.cluster->members) {
    if (registry::is_live(member) && member.state != MemberState::suspect) {
      heard.insert(member.id);
      joined.add(member.id);
    }
  }
  if (!ready_ && (would_give_way(joined) || awaits_contact(now))) {
    return;
  }
  // The nodes of a losing side end their lives one after the other. If each joined the next one
  // again, that side would never end.
  if (looks() && !contacts_.empty() && !looks_.has_stalled &&
      (!looks_.is_current || unjoined_.would_lose(heard, joiners))) {
    return;
  }
  join(*std::exchange(entry.cluster, std::nullopt), now, out);
}

/// Of a node that is joining, only the link may be known.
bool Membership::is_too_old(const Member& member) const {
  return registry::is_live(member) && release_of(member) == base::Release::none &&
         release_of(self_) != base::Release::none;
}

/// A node of 0.6.0 takes old nodes as members. They would ignore options of this one in silence.
bool Membership::puts_off(const State& offer, Now now) {
  std::set<std::string> old = unjoined_.of_old_releases();
  for (const Member& member : offer.members) {
    if (is_too_old(member)) {
      old.insert(member.id.name);
    }
  }
  if (is_too_old(offer.sender)) {
    old.insert(offer.sender.id.name);
  }
  for (const std::string& name : old) {
    old_nodes_.note(name, OldNodes::Met::on_the_way, now);
  }
  if (Entry* entry = find(offer.sender.id)) {
    entry->is_put_off = !old.empty();
  }
  return !old.empty();
}

std::set<std::string> Membership::old_nodes() const {
  std::set<std::string> names = old_nodes_.names(awake_at_);
  names.merge(unjoined_.of_old_releases());
  return names;
}

void Membership::join(const State& message, Now now, Outbox& out) {
  if (!ready_ && puts_off(message, now)) {
    return;
  }
  const base::NodeId& from = message.sender.id;
  hear(message.sender, from, now, out);
  if (!ready_ && message.store != store_) {
    // G10: what this node has seen in another store says nothing about the leases in this one.
    unjoined_ = {self_.id, self_.address, options_.split_after};
    awaited_.clear();
  }
  if (!ready_ && (store_tie_ == StoreTie::none || store_tie_ == StoreTie::joins_only)) {
    store_ = message.store;
  }
  hear_all(message.members, from, now, out);
  if (may_return()) {
    become_ready(out);
    return;
  }
  started_at_ = now;  // there is a cluster, so do not form one
  for (const std::string& name : awaited_) {
    if (const auto awaited = entries_.find(name);
        awaited != entries_.end() && awaited->second.linked) {
      out.send(awaited->second.member.id, Ping{++sequence_, {}});
    }
  }
}

void Membership::hear_all(const std::vector<Member>& said, const base::NodeId& by, Now now,
                          Outbox& out) {
  if (may_use_copy(by)) {
    return;
  }
  for (const Member& member : said) {
    hear(member, by, now, out);
    if (over_) {
      return;
    }
  }
}

void Membership::hear(const Member& said, const base::NodeId& by, Now now, Outbox& out) {
  if (said.id.name == self_.id.name) {
    hear_of_self(said);
    return;
  }
  if (is_too_old(said)) {
    old_nodes_.note(said.id.name, OldNodes::Met::in_passing, now);
    return;
  }
  if (said.state == MemberState::joining && said.id != by) {
    return;  // a node that is not a member yet speaks for itself, on its own link
  }
  const auto at = entries_.find(said.id.name);
  if (at == entries_.end()) {
    // In a full list, dead nodes would evict each other with each exchange.
    if (!is_dead(said) || entries_.size() < options_.members_max) {
      add(said, by, now, out);
    }
    return;
  }
  Entry& known = at->second;
  if (said.id.incarnation < known.member.id.incarnation) {
    return;
  }
  if (said.id.incarnation > known.member.id.incarnation) {
    bury(known, MemberState::down, "replaced by " + said.id.text(), now, out);
    entries_.erase(at);
    add(said, by, now, out);
    return;
  }
  hear_of_known(known, said, by, now, out);
}

/// A node that was declared down does not learn it here: its connections are refused, see
/// on_stale().
void Membership::hear_of_self(const Member& said) {
  if (said.id != self_.id || is_dead(said)) {
    return;
  }
  if (said.refutation > self_.refutation ||
      (said.refutation == self_.refutation && said.state == MemberState::suspect)) {
    self_.refutation = said.refutation + 1;
    health_ = std::min(health_ + 1, options_.health_max);
    tell(self_);
  }
}

void Membership::add(const Member& said, const base::NodeId& by, Now now, Outbox& out) {
  if (!entries_.contains(said.id.name) && entries_.size() >= options_.members_max) {
    const auto dead =
        std::ranges::find_if(entries_, [](const auto& at) { return is_dead(at.second.member); });
    if (dead == entries_.end()) {
      return;
    }
    entries_.erase(dead);
  }
  Entry& entry = entries_[said.id.name];
  TROUPE_CHECK(entry.member.state == MemberState::joining && said.id.name != self_.id.name,
               "only another node that is no member yet is added");
  entry.member = said;
  entry.cluster.reset();
  entry.known_since = now;
  entry.slow_at = now;
  entry.last_contact = now;
  entry.lost_at = now;
  changed_ = true;
  if (said.state == MemberState::joining) {
    return;
  }
  if (is_dead(said)) {
    // This node must refuse that incarnation too, but does not know how old the news is. If it
    // passed the news on, members that have forgotten the node would learn it again, for ever.
    entry.is_shared = false;
    return;
  }
  tell(entry.member);
  next_dial_ = std::min(next_dial_, now);
  entry.member.state = said.leaving ? MemberState::leaving : MemberState::up;
  out.event(MemberUp{entry.member});
  if (said.leaving) {
    out.event(MemberLeaving{entry.member});
  }
  if (said.state == MemberState::suspect) {
    suspect(entry, by, now, out);
  }
}

void Membership::hear_of_known(Entry& entry, const Member& said, const base::NodeId& by, Now now,
                               Outbox& out) {
  Member& known = entry.member;
  if (is_dead(known)) {
    if (known.state == MemberState::down && said.state == MemberState::left) {
      known.state = MemberState::left;  // the same choice on all nodes, so that their views agree
      changed_ = true;
      tell(known);
    }
    return;
  }
  if (is_dead(said)) {
    const bool is_heard = entry.linked && now < entry.last_contact + options_.silence_min;
    if (said.state == MemberState::left || !is_heard) {
      bury(entry, said.state, "reported by " + by.name, now, out);
    } else if (by != self_.id && registry::is_live(known)) {
      suspect(entry, by, now, out);  // the sender may be the one that is cut off
    }
    return;
  }
  if (known.state == MemberState::joining) {
    if (said.state != MemberState::joining) {
      add(said, by, now, out);
    } else {
      known.address = said.address;
      known.labels = said.labels;
      known.hosts = said.hosts;
      changed_ = true;
    }
    return;
  }
  if (said.state == MemberState::joining) {
    return;
  }
  if (is_news(said, known)) {
    apply(entry, said, by, now, out);
  } else if (said.state == MemberState::suspect && known.state == MemberState::suspect &&
             said.refutation == known.refutation && entry.suspicion && by != self_.id) {
    entry.suspicion->others = true;
  }
}

void Membership::apply(Entry& entry, const Member& said, const base::NodeId& by, Now now,
                       Outbox& out) {
  Member& known = entry.member;
  TROUPE_CHECK(known.id == said.id && registry::is_live(known) && registry::is_live(said) &&
                   said.refutation >= known.refutation,
               "news change a living member, and never go back");
  const bool differs = known.address != said.address || known.labels != said.labels ||
                       known.hosts != said.hosts || known.cordoned != said.cordoned;
  known.refutation = said.refutation;
  known.address = said.address;
  known.labels = said.labels;
  known.hosts = said.hosts;
  known.cordoned = said.cordoned;
  const bool began_to_leave = said.leaving && !known.leaving;
  known.leaving = known.leaving || said.leaving;
  changed_ = true;
  tell(known);
  if (said.state == MemberState::suspect) {
    suspect(entry, by, now, out);
  } else {
    const bool was_suspect = known.state == MemberState::suspect;
    // It has objected through others. With several broken links, often no helper reaches it.
    if (entry.suspicion && entry.suspicion->own && by != known.id) {
      detours_.note_detour(known.id, now);
    }
    known.state = known.leaving ? MemberState::leaving : MemberState::up;
    entry.suspicion.reset();
    if (was_suspect) {
      entry.slow_at = now;
      out.event(MemberAlive{known});
    }
  }
  if (began_to_leave) {
    out.event(MemberLeaving{known});
  }
  if (differs) {
    out.event(MemberChanged{known});
  }
}

void Membership::suspect(Entry& entry, const base::NodeId& by, Now now, Outbox& out) {
  TROUPE_CHECK(registry::is_live(entry.member), "only a member becomes a suspect");
  TROUPE_CHECK(entry.suspicion.has_value() == (entry.member.state == MemberState::suspect),
               "a suspect, and no other member, has a suspicion");
  if (!entry.suspicion) {
    entry.suspicion = Suspicion{.since = now};
  }
  (by == self_.id ? entry.suspicion->own : entry.suspicion->others) = true;
  if (entry.member.state != MemberState::suspect) {
    entry.member.state = MemberState::suspect;
    changed_ = true;
    tell(entry.member);
    out.event(MemberSuspect{entry.member});
  }
}

void Membership::bury(Entry& entry, MemberState state, std::string reason, Now now, Outbox& out) {
  if (is_dead(entry.member)) {
    return;
  }
  const bool was_member = registry::is_live(entry.member);
  entry.member.state = state;
  TROUPE_CHECK(is_dead(entry.member), "a buried node has left or is down");
  entry.cluster.reset();
  entry.suspicion.reset();
  entry.linked = false;
  entry.lost_at = now;
  changed_ = true;
  tell(entry.member);
  if (was_member && state == MemberState::left) {
    out.event(MemberLeft{entry.member});
  } else {
    out.event(MemberDown{entry.member, std::move(reason), was_member});
  }
}

void Membership::forget_the_lost(Now now, Outbox& out) {
  std::erase_if(entries_, [&](const auto& at) {
    return is_dead(at.second.member) && at.second.lost_at + options_.dead_kept <= now;
  });
  for (auto& [name, entry] : entries_) {
    // Members forget a node at different times. The last one must not teach it to the first.
    if (is_dead(entry.member) && entry.lost_at + options_.dead_kept / 2 <= now) {
      entry.is_shared = false;
    }
    // A node that runs on this store would be refused for good, and have to begin a new life.
    if (entry.member.state == MemberState::joining && !entry.linked &&
        !unjoined_.is_running(entry.member.id) && entry.lost_at + options_.newcomer_kept <= now) {
      const bool is_member_elsewhere = entry.cluster && !is_temporary(entry.cluster->store);
      bury(entry, MemberState::down, "it never became a member", now, out);
      if (is_member_elsewhere) {
        // It begins no new life for a refusal of this node. So the two may meet again, once each
        // has dropped its session with the other.
        entry.lost_at = now + 2 * options_.newcomer_kept - options_.dead_kept;
      }
    }
  }
}

void Membership::tell(const Member& member) {
  rumours_[member.id.name] = repeats();
  fresh_.insert(member.id.name);
}

}  // namespace troupe::registry

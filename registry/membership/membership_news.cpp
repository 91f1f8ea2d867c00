#include <algorithm>
#include <utility>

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
  if (ready_ && message.ready && message.store != store_) {
    // Two clusters were formed apart. The sender gives way if this node does not.
    if (message.store < store_) {
      end_life("it met a cluster with an older store", self_.id.incarnation,
               {message.sender.address}, out);
    }
    return;
  }
  if (message.ready && store_tie_ != StoreTie::none && message.store != store_) {
    if (store_ != StoreId{}) {
      refused_store_ = message.store;
    }
    return;
  }
  hear(message.sender, from, now, out);
  if (!message.ready) {
    if (ready_ && (message.wants_state || !message.members.empty())) {
      send_state(from, out);  // it waits for a member, and gets no gossip
    }
    return;
  }
  if (!ready_ && store_tie_ != StoreTie::bound) {
    store_ = message.store;
  }
  hear_all(message.members, from, now, out);
  const auto awaited = entries_.find(awaited_);
  if (awaited == entries_.end() || !registry::is_live(awaited->second.member)) {
    become_ready(out);
    return;
  }
  started_at_ = now;  // there is a cluster, so do not form one
  if (awaited->second.linked) {
    out.send(awaited->second.member.id, Ping{++sequence_, {}});
  }
}

void Membership::on(const base::NodeId& from, const News& message, Now now, Outbox& out) {
  hear_all(message.news, from, now, out);
}

void Membership::hear_all(const std::vector<Member>& said, const base::NodeId& by, Now now,
                          Outbox& out) {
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

bool Membership::make_room() {
  if (entries_.size() < options_.members_max) {
    return true;
  }
  const auto dead = std::find_if(entries_.begin(), entries_.end(),
                                 [](const auto& at) { return is_dead(at.second.member); });
  if (dead == entries_.end()) {
    return false;
  }
  entries_.erase(dead);
  return true;
}

void Membership::add(const Member& said, const base::NodeId& by, Now now, Outbox& out) {
  if (!entries_.contains(said.id.name) && !make_room()) {
    return;
  }
  Entry& entry = entries_[said.id.name];
  entry.member = said;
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
    } else if (by != self_.id) {
      suspect(entry, by, now, out);  // the sender may be the one that is cut off
    }
    return;
  }
  if (known.state == MemberState::joining) {
    if (said.state != MemberState::joining) {
      const bool linked = entry.linked;
      add(said, by, now, out);
      entry.linked = linked;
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
  entry.suspicion.reset();
  entry.linked = false;
  entry.lost_at = now;
  changed_ = true;
  tell(entry.member);
  if (was_member && state == MemberState::left) {
    out.event(MemberLeft{entry.member});
  } else {
    out.event(MemberDown{entry.member, std::move(reason)});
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
    if (entry.member.state == MemberState::joining && !entry.linked &&
        entry.lost_at + options_.newcomer_kept <= now) {
      bury(entry, MemberState::down, "it never became a member", now, out);
    }
  }
}

void Membership::tell(const Member& member) {
  rumours_[member.id.name] = repeats();
  fresh_.insert(member.id.name);
}

}  // namespace troupe::registry

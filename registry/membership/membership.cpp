#include "registry/membership/membership.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "registry/membership/leavers.hpp"

namespace troupe::registry {

Membership::Membership(Member self, StoreId store, const ClusterOptions& options,
                       base::Random random)
    : self_(std::move(self)),
      store_(std::move(store)),
      store_tie_(options.store_tie),
      discovers_by_store_(options.discovers_by_store),
      options_(options.membership),
      random_(random),
      seeds_(options.seeds),
      contacts_(options.contacts),
      awaited_(options.awaited) {
  self_.state = MemberState::joining;
  if (options.awaits_quick_store) {
    pace_.await_quick_polls();
  }
}

void Membership::start(Now now, Outbox& out) {
  started_at_ = now;
  next_probe_ = now + options_.probe_interval;
  next_exchange_ = awaits_cure() ? next_probe_ : now + options_.exchange_interval;
  next_dial_ = now;
  looks_.next = now;
  changed_ = true;
  tick(now, out);
}

void Membership::begin(Now now, Outbox& out) {
  awake_at_ = now;
  if (promised_ == base::time_never || now <= promised_ + options_.pause_tolerated) {
    return;
  }
  // This node stood still and could not receive answers, so all waits start again.
  const base::Duration gap = now - promised_;
  probes_.clear();
  relays_.clear();
  for (auto& [name, entry] : entries_) {
    entry.last_contact += gap;
    if (entry.suspicion) {
      entry.suspicion->since += gap;
    }
  }
  next_probe_ = std::min(next_probe_, now);
  out.event(SelfPaused{gap});
}

void Membership::end(Outbox& out) {
  if (!fresh_.empty() && !over_ && !awaits_cure()) {
    News message;
    for (const std::string& name : fresh_) {
      const auto at = entries_.find(name);
      message.news.push_back(at == entries_.end() ? self_ : at->second.member);
    }
    const base::Bytes body = encode_message(message);
    for (const base::NodeId& to : pick_linked(options_.gossip_fanout, self_.id)) {
      out.put(to, body);
    }
  }
  fresh_.clear();
  // Ticks that were due during a pause, or while this node waited to join, do not count as a pause.
  promised_ = std::max(next_tick(), awake_at_);
}

void Membership::tick(Now now, Outbox& out) {
  if (over_) {
    return;
  }
  tick_looks(now, out);
  if (!ready_ && form_at() <= now) {
    become_ready(out);
  }
  tick_probes(now, out);
  tick_suspicions(now);
  forget_the_lost(now, out);
  tick_dials(now, out);
  exchange(now, out);
}

base::TimePoint Membership::next_tick() const {
  if (over_) {
    return base::time_never;
  }
  base::TimePoint next = std::min(next_dial_, next_exchange_);
  next = std::min(next, ready_ ? next_probe_ : form_at());
  next = looks() ? std::min(next, looks_.next) : next;
  for (const auto& [sequence, probe] : probes_) {
    next = std::min(next, probe.asked_others ? probe.ends_at : probe.ask_others_at);
  }
  for (const auto& [sequence, relay] : relays_) {
    next = std::min(next, relay.ends_at);
  }
  for (const auto& [name, entry] : entries_) {
    if (entry.suspicion && !entry.suspicion->silent) {
      next = std::min(next, silent_at(entry));
    }
  }
  return next;
}

// ---- Links -------------------------------------------------------------------------------------

void Membership::on_link_up(const base::NodeId& peer, const std::string& address, Now now,
                            Outbox& out) {
  if (over_ || peer == self_.id) {
    return;
  }
  refusing_.clear();  // somebody lets this node in
  if (const auto at = entries_.find(peer.name);
      at == entries_.end() || at->second.member.id.incarnation < peer.incarnation) {
    // Only its link is known so far. An older incarnation of this name is dead.
    hear(Member{.id = peer, .address = address, .state = MemberState::joining}, peer, now, out);
  }
  Entry* const entry = find(peer);
  if (entry == nullptr || is_dead(entry->member)) {
    return;  // the node cuts the link to a dead one
  }
  entry->linked = true;
  entry->last_contact = now;
  if (entry->suspicion && entry->suspicion->silent) {
    wait_anew(now);
  }
  send_state(peer, out);
}

/// A cut network heals. All silent nodes may answer again once there are links to them.
void Membership::wait_anew(Now now) {
  for (auto& [name, entry] : entries_) {
    if (entry.suspicion) {
      entry.suspicion = Suspicion{.since = now};
    }
  }
  next_dial_ = now;
  changed_ = true;
}

void Membership::on_link_lost(const base::NodeId& peer, bool refused, Now now, Outbox& out) {
  Entry* entry = find(peer);
  if (over_ || entry == nullptr) {
    return;
  }
  if (entry->member.state == MemberState::joining) {
    entry->linked = false;
    entry->lost_at = now;
    return;
  }
  if (registry::is_live(entry->member)) {
    suspect(*entry, self_.id, now, out);
    entry->suspicion->reset = entry->suspicion->reset || refused;
    probe(*entry, true, now, out);
  }
}

void Membership::on_link_down(const base::NodeId& peer, Now now, Outbox& out) {
  Entry* entry = find(peer);
  if (over_ || entry == nullptr) {
    return;
  }
  entry->linked = false;
  if (entry->member.state == MemberState::joining) {
    entries_.erase(peer.name);
    changed_ = true;
    return;
  }
  next_dial_ = std::min(next_dial_, now + options_.dial_interval_joining);
  on_link_lost(peer, false, now, out);
}

void Membership::send_state(const base::NodeId& to, Outbox& out) const {
  State state{.sender = self_, .ready = ready_, .members = {}, .store = store_};
  state.prefers_kept_store = true;
  state.outranks_lone_receiver = watches_store() && side().outranks_lone(to);
  state.lacks_store = watches_store() && awake_at_ > store_answered_at_ + options_.suspicion_max;
  for (const auto& [name, entry] : entries_) {
    if (entry.member.state != MemberState::joining && entry.is_shared) {
      state.members.push_back(entry.member);
    }
  }
  out.send(to, state);
}

void Membership::set_store(StoreId store, Now now, Outbox& out) {
  store_ = std::move(store);
  store_tie_ = StoreTie::bound;
  started_at_ = now;
  looks_.next = now;
  tick_looks(now, out);
  for (const auto& [name, entry] : entries_) {
    if (entry.linked) {
      out.send(entry.member.id, State{.sender = self_, .store = store_, .wants_state = true});
    }
  }
}

void Membership::become_ready(Outbox& out) {
  if (ready_) {
    return;
  }
  TROUPE_CHECK(!over_ && self_.state == MemberState::joining, "a life joins once, before its end");
  ready_ = true;
  awaited_.clear();
  unjoined_.on_ready();
  pace_.on_ready(awake_at_);
  self_.state = self_.leaving ? MemberState::leaving : MemberState::up;
  changed_ = true;
  out.event(Ready{store_});
  for (const auto& [name, entry] : entries_) {
    if (entry.linked) {
      send_state(entry.member.id, out);
    }
  }
  tell(self_);
}

// ---- The end of a life -------------------------------------------------------------------------

std::set<base::NodeId> Membership::silent() const {
  std::set<base::NodeId> found;
  for (const auto& [name, entry] : entries_) {
    if (entry.suspicion && entry.suspicion->silent) {
      found.insert(entry.member.id);
    }
  }
  return found;
}

void Membership::declare_down(const base::NodeId& id, Now now, Outbox& out) {
  if (Entry* entry = find(id)) {
    bury(*entry, MemberState::down, "it does not answer, and the store has ended its life", now, out);
  }
}

void Membership::on_stale(const std::string& address, std::uint64_t known, Outbox& out) {
  const bool is_of_earlier_life = known != 0 && known < self_.id.incarnation;
  // Any program can listen at an address and refuse.
  // A seed may be a wrong node, too. A member that reaches its store learns of its end there.
  const bool needs_seeds = !ready_ || !watches_store() || store_tie_ != StoreTie::bound;
  const bool is_member_address =
      (needs_seeds && std::ranges::count(seeds_, address) + std::ranges::count(contacts_, address) != 0) ||
      (!ready_ && std::ranges::count(found_, address) != 0) ||
      std::any_of(entries_.begin(), entries_.end(), [&](const auto& at) {
        return (needs_seeds ? at.second.member.state != MemberState::joining
                            : registry::is_live(at.second.member)) &&
               at.second.member.address == address;
      });
  if (!over_ && !is_of_earlier_life && known < epoch_max && is_member_address) {
    end_life("the cluster knows incarnation " + std::to_string(known), known, {address}, out);
  }
}

void Membership::on_new_address(const std::string& address, Outbox& out) {
  // Members that this node could not reach may count as down here, and still be the cluster.
  std::vector<std::string> contacts = ready_ ? std::vector<std::string>{} : contacts_;
  for (const auto& [name, entry] : entries_) {
    if (entry.member.state != MemberState::left && entry.member.state != MemberState::joining &&
        !entry.member.address.empty()) {
      contacts.push_back(entry.member.address);
    }
  }
  end_life("its address changed from " + self_.address + " to " + address, self_.id.incarnation,
           std::move(contacts), out, SelfDown::Cause::new_address);
}

void Membership::end_life(std::string reason, std::uint64_t known,
                          std::vector<std::string> contacts, Outbox& out, SelfDown::Cause cause) {
  if (over_) {
    return;
  }
  over_ = true;
  self_.state = MemberState::down;
  changed_ = true;
  if (contacts.empty()) {
    for (const auto& [name, entry] : entries_) {
      if (registry::is_live(entry.member)) {
        contacts.push_back(entry.member.address);
      }
    }
  }
  out.event(SelfDown{std::move(reason), std::max(known, self_.id.incarnation) + 1,
                     std::move(contacts), awaited_, cause, pace_.was_slow(awake_at_)});
}

void Membership::check_links(const std::vector<Life>& lives, Now now, Outbox& out) {
  if (const auto winner = self_.leaving ? std::nullopt : unjoined_.winner_over(side())) {
    // G18: or both sides would be ready, and each would fail on the actors of the other.
    const std::string& address = winner->presence.address;
    end_life("the cluster of " + winner->id.name + " uses the same store, and is larger or older",
             self_.id.incarnation, {address.empty() ? self_.address : address}, out,
             SelfDown::Cause::gave_way);
    return;
  }
  if (detours_.current(now).empty()) {
    return;
  }
  // Members that have let another node in under this name will never connect to this one.
  const auto is_namesake = [this](const UnjoinedNode& node) {
    return node.id.name == self_.id.name;
  };
  for (const base::NodeId& id : detours_.current(now)) {
    const Entry* entry = find(id);
    if (entry != nullptr && !entry->answered_at && registry::is_live(entry->member) &&
        is_older(id, self_.id) && std::ranges::any_of(unjoined_.all(), is_namesake)) {
      awaited_ = {id.name};
      end_life("another node has its name, and " + id.name + " does not let this one in",
               self_.id.incarnation, {}, out);
      return;
    }
  }
  // A node that has just left has a life still, and must not count twice.
  const auto waiting = std::ranges::count_if(unjoined_.all(), [&](const UnjoinedNode& node) {
    const auto is_its_life = [&](const Life& life) { return life.id.name == node.id.name; };
    return node.kind == UnjoinedNode::Kind::waiting && std::ranges::none_of(lives, is_its_life);
  });
  std::string names;
  for (const base::NodeId& winner :
       detours_.winners(self_, members(), lives, static_cast<std::size_t>(waiting))) {
    awaited_.push_back(winner.name);
    names += (names.empty() ? "" : ", ") + winner.name;
  }
  if (!names.empty()) {
    end_life("it has no connection to " + names + ", which the other members reach",
             self_.id.incarnation, {}, out);
  }
}

void Membership::check_pace(Outbox& out) {
  // Without looks it could not tell when it is well, and would come and go for ever.
  const bool can_look = watches_store() && store_tie_ == StoreTie::bound;
  if (!pace_.is_lagging() || self_.leaving || !can_look) {
    return;
  }
  // Only quick members count, or two slow hosts of a kind would each leave it to the other.
  std::vector<Member> quick = members();
  std::erase_if(quick, [this](const Member& member) { return !pace_.is_quick(member.id); });
  if (is_replaceable(self_, quick)) {
    end_life("its way to the store is too slow to keep a lease, and those of most members are not",
             self_.id.incarnation, {}, out);
  }
}

/// Whether the last life has ended for a fault that this one has not seen cured yet.
bool Membership::awaits_cure() const {
  return !awaited_.empty() || (looks() && pace_.holds_back());
}

/// Whether this node may join the members that it has heard of. Otherwise it would be ready, fail
/// requests, and leave again (G18).
bool Membership::may_return() const {
  const auto is_member = [this](const std::string& name) {
    const auto entry = entries_.find(name);
    return entry != entries_.end() && registry::is_live(entry->second.member);
  };
  // A slow host is better than none.
  const bool is_too_slow = looks() && pace_.holds_back() && is_replaceable(self_, members());
  return !is_too_slow && std::ranges::none_of(awaited_, is_member);
}

// ---- Leaving -----------------------------------------------------------------------------------

void Membership::leave() {
  if (self_.leaving || over_) {
    return;
  }
  self_.leaving = true;
  self_.state = ready_ ? MemberState::leaving : self_.state;
  tell_change_of_self();
}

void Membership::cordon(bool is_cordoned, Outbox& out) {
  if (self_.cordoned != is_cordoned && !over_) {
    self_.cordoned = is_cordoned;
    tell_change_of_self();
    out.event(MemberChanged{self_});
  }
}

void Membership::set_hosts(std::vector<std::string> hosts, Outbox& out) {
  if (self_.hosts != hosts && !over_) {
    self_.hosts = std::move(hosts);
    tell_change_of_self();
    out.event(MemberChanged{self_});
  }
}

void Membership::tell_change_of_self() {
  ++self_.refutation;
  changed_ = true;
  if (ready_) {
    tell(self_);
  }
}

void Membership::depart(Outbox& out) {
  if (over_) {
    return;
  }
  self_.state = MemberState::left;
  self_.leaving = true;
  for (const auto& [name, entry] : entries_) {
    if (entry.linked) {
      out.send(entry.member.id, News{{self_}});
    }
  }
  over_ = true;
  changed_ = true;
}

// ---- Queries -----------------------------------------------------------------------------------

std::vector<Member> Membership::members() const {
  std::vector<Member> members;
  members.reserve(entries_.size() + 1);
  for (const auto& [name, entry] : entries_) {
    members.push_back(entry.member);
  }
  const auto place = std::distance(entries_.begin(), entries_.lower_bound(self_.id.name));
  members.insert(members.begin() + place, self_);
  return members;
}

const Membership::Entry* Membership::find(const base::NodeId& id) const {
  const auto at = entries_.find(id.name);
  return at == entries_.end() || at->second.member.id != id ? nullptr : &at->second;
}

bool Membership::is_live(const base::NodeId& id) const {
  const Entry* entry = find(id);
  return id == self_.id ? registry::is_live(self_)
                        : entry != nullptr && registry::is_live(entry->member);
}

}  // namespace troupe::registry

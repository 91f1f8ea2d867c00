#include <algorithm>
#include <bit>
#include <utility>

#include "registry/membership/membership.hpp"

namespace troupe::registry {

namespace {

/// For each so many slow members, a ping has its time once more.
constexpr std::ptrdiff_t slow_members_a_timeout = 6;

/// A look without an answer is repeated after this time. A waiting node reports as often.
constexpr base::Duration look_repeat = std::chrono::seconds{1};

/// Nodes that start together are slow while they connect to each other. So are nodes that many have
/// suspected by mistake. More suspicions would slow them further.
std::ptrdiff_t patience(const auto& entries, base::TimePoint since) {
  const auto is_slow = [&](const auto& at) { return at.second.slow_at > since; };
  return 1 + std::count_if(entries.begin(), entries.end(), is_slow) / slow_members_a_timeout;
}

}  // namespace

// ---- Probing -----------------------------------------------------------------------------------

base::Duration Membership::stretched(base::Duration plain) const {
  return plain * (1 + health_);
}

void Membership::tick_probes(Now now, Outbox& out) {
  std::vector<Probe> ended;
  for (auto at = probes_.begin(); at != probes_.end();) {
    Probe& probe = at->second;
    if (!probe.asked_others && probe.ask_others_at <= now) {
      ask_others(at->first, probe, out);
    }
    if (probe.ends_at <= now) {
      ended.push_back(probe);
      at = probes_.erase(at);
    } else {
      ++at;
    }
  }
  for (const Probe& probe : ended) {
    end_probe(probe, now, out);
  }
  for (auto at = relays_.begin(); at != relays_.end();) {
    if (at->second.ends_at <= now) {
      out.send(at->second.requester,
               PingResult{at->second.sequence, false, take_news(at->second.requester)});
      at = relays_.erase(at);
    } else {
      ++at;
    }
  }
  if (ready_ && next_probe_ <= now) {
    next_probe_ = now + stretched(options_.probe_interval);
    probe_next(now, out);
  }
}

void Membership::probe_next(Now now, Outbox& out) {
  // Suspects get a ping in every round, so that they can object.
  for (auto& [name, entry] : entries_) {
    if (entry.suspicion && entry.linked) {
      out.send(entry.member.id, Ping{++sequence_, take_news(entry.member.id)});
    }
  }
  for (const base::NodeId& member : detours_.current(now)) {
    if (Entry* entry = find(member); entry != nullptr && registry::is_live(entry->member)) {
      probe(*entry, false, now, out);
    }
  }
  const base::Duration first_link_time =
      options_.suspicion_max * patience(entries_, now - options_.newcomer_kept);
  const auto may_be_probed = [&](const Entry& entry) {
    return registry::is_live(entry.member) && !entry.suspicion &&
           (entry.linked || now - entry.known_since > first_link_time);
  };
  for (int round = 0; round < 2; ++round) {
    while (!order_.empty()) {
      const std::string name = std::move(order_.back());
      order_.pop_back();
      const auto at = entries_.find(name);
      if (at != entries_.end() && may_be_probed(at->second)) {
        probe(at->second, false, now, out);
        return;
      }
    }
    for (const auto& [name, entry] : entries_) {
      if (may_be_probed(entry)) {
        order_.push_back(name);
      }
    }
    for (std::size_t i = order_.size(); i > 1; --i) {
      std::swap(order_[i - 1], order_[random_.below(i)]);
    }
  }
}

void Membership::probe(Entry& entry, bool after_reset, Now now, Outbox& out) {
  const std::uint64_t sequence = ++sequence_;
  Probe probe{.target = entry.member.id,
              .ask_others_at = now + stretched(options_.probe_timeout),
              .ends_at = now + stretched(options_.probe_timeout * 5 / 2) *
                                   patience(entries_, now - options_.newcomer_kept),
              .after_reset = after_reset};
  if (entry.linked) {
    out.send(entry.member.id, Ping{sequence, take_news(entry.member.id)});
  }
  if (after_reset || !entry.linked) {
    ask_others(sequence, probe, out);
  }
  probes_.emplace(sequence, std::move(probe));
}

void Membership::ask_others(std::uint64_t sequence, Probe& probe, Outbox& out) {
  probe.asked_others = true;
  for (const base::NodeId& helper : pick_linked(options_.indirect_probes, probe.target)) {
    ++probe.helpers;
    out.send(helper, PingRequest{sequence, probe.target, take_news(helper)});
  }
}

void Membership::end_probe(const Probe& probe, Now now, Outbox& out) {
  if (probe.answers < probe.helpers) {
    // Not even the helpers answered in time, so this node may be the slow one (Lifeguard).
    health_ = std::min(health_ + 1, options_.health_max);
  }
  Entry* entry = find(probe.target);
  if (entry == nullptr || !registry::is_live(entry->member)) {
    return;
  }
  if (probe.after_reset) {
    // With only two members, a reset proves nothing: no third one can confirm it.
    if (entry->suspicion && probe.helpers > 0) {
      entry->suspicion->reset = true;
    }
    return;
  }
  suspect(*entry, self_.id, now, out);
}

void Membership::reached(const base::NodeId& target) {
  std::erase_if(probes_, [&](const auto& at) { return at.second.target == target; });
  if (health_ > 0) {
    --health_;
  }
}

void Membership::on(const base::NodeId& from, const Ping& message, Now now, Outbox& out) {
  hear_all(message.news, from, now, out);
  if (!ready_) {
    // The sender would count on this node, form a cluster beside another, and then lose it alone.
    const auto waiting =
        std::ranges::count(unjoined_.all(), UnjoinedNode::Kind::waiting, &UnjoinedNode::kind);
    const auto offering = std::ranges::count_if(entries_, [this](const auto& at) {
      return at.second.cluster && at.second.cluster->store == store_;
    });
    if (would_give_way({static_cast<std::size_t>(waiting + offering) + 1, self_.id})) {
      return;
    }
  }
  if (!over_) {
    out.send(from, Ack{message.sequence, take_news(from), awaits_cure()});
  }
}

void Membership::on(const base::NodeId& from, const Ack& message, Now now, Outbox& out) {
  if (Entry* entry = find(from)) {
    entry->answered_at = now;
    entry->awaits_cure = message.awaits_cure;
    if (entry->member.state == MemberState::joining) {
      join_if_proven(*entry, now, out);
      return;  // its news are of a cluster that this node may have to stay out of
    }
  }
  hear_all(message.news, from, now, out);
  if (over_) {
    return;
  }
  detours_.note_direct_answer(from);
  if (std::erase(awaited_, from.name) > 0 && may_return()) {
    become_ready(out);
  }
  const auto relay = relays_.find(message.sequence);
  if (relay != relays_.end() && relay->second.target == from) {
    out.send(relay->second.requester,
             PingResult{relay->second.sequence, true, take_news(relay->second.requester)});
    relays_.erase(relay);
    return;
  }
  const auto probe = probes_.find(message.sequence);
  if (probe != probes_.end() && probe->second.target == from) {
    reached(from);
  }
}

void Membership::on(const base::NodeId& from, const PingRequest& message, Now now, Outbox& out) {
  hear_all(message.news, from, now, out);
  if (over_) {
    return;
  }
  const Entry* target = find(message.target);
  if (target == nullptr || !target->linked) {
    const bool is_self = message.target == self_.id;
    out.send(from, PingResult{message.sequence, is_self, take_news(from)});
    return;
  }
  const std::uint64_t sequence = ++sequence_;
  relays_.emplace(sequence, Relay{from, message.sequence, message.target,
                                  now + stretched(options_.probe_timeout)});
  out.send(message.target, Ping{sequence, take_news(message.target)});
}

void Membership::on(const base::NodeId& from, const PingResult& message, Now now, Outbox& out) {
  hear_all(message.news, from, now, out);
  const auto at = probes_.find(message.sequence);
  if (over_ || at == probes_.end()) {
    return;
  }
  Probe& probe = at->second;
  if (message.alive) {
    const base::NodeId target = probe.target;
    detours_.note_detour(target, now);
    reached(target);
    return;
  }
  ++probe.answers;
  if (probe.after_reset && probe.answers == probe.helpers) {
    if (Entry* entry = find(probe.target); entry != nullptr && entry->suspicion) {
      entry->suspicion->reset = true;
    }
  }
}

// ---- Suspicion ---------------------------------------------------------------------------------

base::TimePoint Membership::silent_at(const Entry& entry) const {
  const Suspicion& suspicion = *entry.suspicion;
  base::Duration wait =
      suspicion.own && suspicion.others ? options_.suspicion_min : options_.suspicion_max;
  if (suspicion.reset) {
    wait = std::min(wait, options_.suspicion_reset);
  }
  return std::max(suspicion.since + wait, entry.last_contact + options_.silence_min);
}

void Membership::tick_suspicions(Now now) {
  for (auto& [name, entry] : entries_) {
    if (entry.suspicion && !entry.suspicion->silent && silent_at(entry) <= now) {
      entry.suspicion->silent = true;
      changed_ = true;
    }
  }
}

// ---- Gossip ------------------------------------------------------------------------------------

std::uint32_t Membership::repeats() const {
  const auto members = static_cast<std::uint32_t>(entries_.size() + 1);
  return options_.gossip_repeat * static_cast<std::uint32_t>(std::bit_width(members));
}

std::vector<Member> Membership::take_news(const base::NodeId& to) {
  // Always include this node, to contradict suspicions, and the receiver, so that it can object.
  std::vector<Member> news{self_};
  if (const Entry* entry = find(to); entry != nullptr && entry->suspicion) {
    news.push_back(entry->member);
  }
  for (auto at = rumours_.begin();
       at != rumours_.end() && news.size() < options_.gossip_members_max;) {
    const auto entry = entries_.find(at->first);
    if (entry != entries_.end() && at->first != to.name) {
      news.push_back(entry->second.member);
    }
    at = --at->second == 0 ? rumours_.erase(at) : std::next(at);
  }
  if (!ready_) {
    news.clear();
  }
  return news;
}

std::vector<base::NodeId> Membership::pick_linked(std::size_t count, const base::NodeId& except) {
  std::vector<base::NodeId> picked;
  for (const auto& [name, entry] : entries_) {
    if (entry.linked && registry::is_live(entry.member) && !entry.suspicion &&
        entry.member.id != except && !detours_.contains(entry.member.id)) {
      picked.push_back(entry.member.id);
    }
  }
  for (std::size_t i = 0; i < picked.size() && i < count; ++i) {
    std::swap(picked[i], picked[i + random_.below(picked.size() - i)]);
  }
  picked.resize(std::min(count, picked.size()));
  return picked;
}

void Membership::exchange(Now now, Outbox& out) {
  if (next_exchange_ > now) {
    return;
  }
  next_exchange_ = now + (awaits_cure() ? options_.probe_interval : options_.exchange_interval);
  const std::vector<base::NodeId> picked = pick_linked(1, self_.id);
  for (const base::NodeId& to : picked) {
    send_state(to, out);
  }
  // A node that waits outside suspects all members after a cut, and none hears that or objects.
  // It would never get the state with which it joins.
  for (const auto& [name, entry] : entries_) {
    if (picked.empty() && !ready_ && entry.linked && entry.suspicion) {
      send_state(entry.member.id, out);
    }
  }
}

// ---- Discovery ---------------------------------------------------------------------------------

base::TimePoint Membership::form_at() const {
  return hindrance() == Hindrance::none ? std::max(turn_among_seeds(), kept_out_until_)
                                        : base::time_never;
}

/// Without these rules, a node with a mistake in its settings would found a second cluster. But
/// several nodes that agree are more likely right than one, so that one does not keep them down.
Hindrance Membership::hindrance() const {
  // No number of new nodes outvotes an old one: its operator has to end it.
  if (old_nodes_.is_one_in_the_way(awake_at_) || !unjoined_.of_old_releases().empty()) {
    return Hindrance::old_node;
  }
  if (store_tie_ == StoreTie::joins_only || store_tie_ == StoreTie::own_copy ||
      std::ranges::any_of(entries_, [this](const auto& at) {
        return is_kept_out_by(at.second) || is_kept_out_by_copy(at.second);
      })) {
    return Hindrance::other_store;
  }
  if (looks() && !looks_.is_current) {
    return Hindrance::unread_store;
  }
  const auto refuses = [this](const std::string& seed) { return refusing_.contains(seed); };
  if (looks_.company == 1 && std::ranges::any_of(seeds_, refuses)) {
    return Hindrance::refusing_seed;
  }
  if (looks() && !unjoined_.is_store_free() && !unjoined_.are_outnumbered_by(looks_.company)) {
    return Hindrance::used_store;
  }
  return turn_among_seeds() == base::time_never ? Hindrance::no_seed : Hindrance::none;
}

bool Membership::is_kept_out_by(const Entry& entry) const {
  if (!entry.linked || !entry.cluster || entry.cluster->store == store_ ||
      is_temporary(entry.cluster->store)) {
    return false;
  }
  // Nodes with a new store may all have one typo, and would hide the state of the right one.
  return looks_.company < UnjoinedNodes::outvoting_min || !looks_.was_used ||
         std::ranges::any_of(entry.cluster->members, registry::is_live);
}

std::optional<StoreId> Membership::refused_store() const {
  if (ready_ || store_ == StoreId{}) {
    return std::nullopt;
  }
  for (const auto& [name, entry] : entries_) {
    if (entry.linked && entry.cluster && entry.cluster->store != store_ &&
        (is_kept_out_by(entry) || store_tie_ != StoreTie::bound ||
         turn_among_seeds() == base::time_never)) {
      return entry.cluster->store;
    }
  }
  return std::nullopt;
}

bool Membership::looks() const {
  // A node without a tie has a store of its own, unless it was a member before.
  return !ready_ && watches_store() && store_tie_ != StoreTie::joins_only &&
         (store_tie_ != StoreTie::none || !contacts_.empty());
}

void Membership::tick_looks(Now now, Outbox& out) {
  if (!looks() || looks_.next > now) {
    return;
  }
  looks_.has_stalled = std::exchange(looks_.is_open, true);
  looks_.is_current = looks_.is_current && !looks_.has_stalled;
  looks_.next = now + look_repeat;
  StoreRequest look;
  look.only_reads = true;
  // A report costs as much as a renewal. So it shows whether this node could keep a lease.
  if (looks_.next_report <= now || pace_.holds_back()) {
    looks_.next_report = now + look_repeat;
    look.presence.address = self_.address;
  }
  out.store(look);
}

void Membership::look_again(Now now, Outbox& out) {
  if (looks() && looks_.is_open) {
    looks_.is_outdated = true;
  } else if (looks()) {
    looks_.next = now;
    tick_looks(now, out);
  }
}

void Membership::on_look(const StoreAnswer& answer, Now now, Outbox& out) {
  if (!looks()) {
    return;
  }
  on_renewal(answer, now);
  looks_ = {.next = looks_.is_outdated ? now : now + options_.dial_interval_joining,
            .is_current = true,
            .was_used = answer.was_used,
            .next_report = looks_.next_report,
            .company = company(now, true)};
  std::erase_if(awaited_, [this](const std::string& name) { return !unjoined_.may_run(name); });
  pace_.on_look(answer.lives, now);
  // A node that joins in the usual time costs the store no commit.
  if (const Hindrance why = hindrance(); why != Hindrance::none && why != Hindrance::no_seed) {
    looks_.next_report = std::min(looks_.next_report, now + 2 * look_repeat);
  }
  take_offers(now, out);
  tick(now, out);
}

void Membership::on_renewal(const StoreAnswer& answer, Now now) {
  if (!watches_store()) {
    return;
  }
  store_answered_at_ = now;
  const std::vector<base::NodeId> detoured = detours_.current(now);
  const auto reachability_of = [&](const base::NodeId& id) {
    const Entry* entry = find(id);
    if (!ready_ || entry == nullptr || !registry::is_live(entry->member)) {
      return UnjoinedNodes::Reachability::none;
    }
    if (entry->suspicion && entry->suspicion->silent) {
      return UnjoinedNodes::Reachability::silent;
    }
    const bool is_reached = !entry->suspicion && std::ranges::count(detoured, id) == 0;
    return is_reached ? UnjoinedNodes::Reachability::reached
                      : UnjoinedNodes::Reachability::unreached;
  };
  unjoined_.on_answer(answer, reachability_of, now);
  if (auto found = unjoined_.addresses_to_dial(ready_); found != found_) {
    found_ = std::move(found);
    next_dial_ = found_.empty() ? next_dial_ : now;
  }
}

void Membership::add_presence(StoreRequest& renewal) {
  renewal.presence.unreached = detours_.report();
  if (!watches_store()) {
    return;
  }
  renewal.presence.address = self_.address;
  renewal.presence.members = static_cast<std::uint32_t>(side().nodes);
  renewal.presence.is_leaving = self_.leaving;
  if (self_.leaving && !std::exchange(has_told_leaving_, true)) {
    renewal.only_reads = false;
  }
}

UnjoinedNodes::Side Membership::side() const {
  UnjoinedNodes::Side own{1, self_.id};
  for (const auto& [name, entry] : entries_) {
    if (registry::is_live(entry.member) && !(entry.suspicion && entry.suspicion->silent)) {
      own.add(entry.member.id);
    }
  }
  return own;
}

/// This node, and the waiting nodes of its store that answer it. A sick one would not join it, so
/// this node would form a cluster, be ready, and give way, again and again (G18).
std::size_t Membership::company(Now now, bool only_lasting) const {
  const auto answers = [&](const UnjoinedNode& node) {
    const Entry* entry = find(node.id);
    return node.kind == UnjoinedNode::Kind::waiting && (node.is_lasting || !only_lasting) &&
           entry != nullptr && entry->answered_at > now - options_.suspicion_max &&
           !entry->awaits_cure;
  };
  return 1 + static_cast<std::size_t>(std::ranges::count_if(unjoined_.all(), answers));
}

/// Nobody probes a node that is no member. Without traffic, its end would go unnoticed.
void Membership::call_outsiders(Now now, Outbox& out) {
  bool is_kept_out = false;
  for (const auto& [name, entry] : entries_) {
    const base::NodeId& id = entry.member.id;
    is_kept_out = is_kept_out || is_kept_out_by(entry);
    if (entry.cluster && ready_) {
      send_state(id, out);
    } else if (entry.cluster || (entry.is_put_off && !ready_)) {
      out.send(id, State{.sender = self_, .store = store_, .wants_state = true});
    } else if (!ready_ && entry.member.state == MemberState::joining && unjoined_.is_running(id)) {
      out.send(id, Ping{++sequence_, {}});
    }
  }
  if (is_kept_out && store_ != StoreId{}) {
    kept_out_until_ = now + options_.form_alone_again;
  } else if (looks_.company >= UnjoinedNodes::outvoting_min && looks_.was_used) {
    kept_out_until_ = {};
  }
}

base::TimePoint Membership::turn_among_seeds() const {
  if (!contacts_.empty()) {
    return started_at_ + options_.form_alone_again;
  }
  const auto is_own = [this](const std::string& seed) { return seed == self_.address; };
  if (std::ranges::all_of(seeds_, is_own)) {
    return started_at_;
  }
  const auto own = std::ranges::find_if(seeds_, is_own);
  if (own == seeds_.end()) {
    return base::time_never;
  }
  const std::ptrdiff_t rank = own - seeds_.begin();
  return started_at_ + (rank == 0
                            ? options_.form_alone_first
                            : options_.form_alone_other + options_.form_alone_first * (rank - 1));
}

void Membership::tick_dials(Now now, Outbox& out) {
  if (next_dial_ > now) {
    return;
  }
  next_dial_ = now + (ready_ ? options_.dial_interval : options_.dial_interval_joining);
  call_outsiders(now, out);
  std::set<std::string> wanted{found_.begin(), found_.end()};
  for (const std::string& seed : seeds_) {
    // set_seeds() brings the addresses of others, such as dns://.
    if (seed != self_.address && seed.starts_with("tcp://")) {
      wanted.insert(seed);
    }
  }
  if (!ready_) {
    wanted.insert(contacts_.begin(), contacts_.end());
    wanted.erase(self_.address);
  }
  // The store tells who has come back. The address of a dead node may be another cluster's by now.
  const bool dials_dead = !watches_store() || std::ranges::count(unjoined_.all(), std::string{},
                                                                 &UnjoinedNode::address) != 0;
  std::vector<std::string> dead;
  for (const auto& [name, entry] : entries_) {
    if (registry::is_live(entry.member) && !entry.linked) {
      wanted.insert(entry.member.address);
    } else if (entry.member.state == MemberState::down && !entry.member.address.empty() &&
               dials_dead && now < entry.lost_at + options_.dead_dialled) {
      dead.push_back(entry.member.address);
    }
  }
  for (std::size_t i = 0; i < dead.size() && i < options_.dead_dials; ++i) {
    std::swap(dead[i], dead[i + random_.below(dead.size() - i)]);
    wanted.insert(dead[i]);
  }
  for (const auto& [name, entry] : entries_) {
    if (entry.linked) {
      wanted.erase(entry.member.address);
    }
  }
  for (const std::string& address : wanted) {
    out.connect(address);
  }
}

void Membership::on_refusal(const std::string& address, bool refuses) {
  if (refuses) {
    refusing_.insert(address);
  } else {
    refusing_.erase(address);
  }
}

void Membership::set_seeds(std::vector<std::string> seeds, Now now) {
  seeds_ = std::move(seeds);
  next_dial_ = std::min(next_dial_, now);
}

}  // namespace troupe::registry

#include "registry/cluster.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "registry/membership/membership.hpp"
#include "registry/messages.hpp"
#include "registry/names/copy_check.hpp"
#include "registry/names/names.hpp"
#include "registry/outbox.hpp"

namespace troupe::registry {

namespace {
using base::ByteView;
using base::NodeId;

Record record_of(Claim claim) {
  Record record;
  record.name = std::move(claim.name);
  record.actor = claim.actor;
  record.kind = std::move(claim.kind);
  record.args = std::move(claim.args);
  record.options = std::move(claim.options);
  record.respawn = claim.respawn;
  record.placement = std::move(claim.placement);
  return record;
}

}  // namespace

struct Cluster::Parts {
  NodeId id;
  Membership membership;
  Names names;
  CopyCheck copies{id, names};
  Stats stats;
  bool ended = false;

  Parts(Self self, ClusterOptions options, base::Random random)
      : id(self.id),
        membership(Member{.id = self.id,
                          .address = std::move(self.address),
                          .labels = std::move(self.labels),
                          .hosts = std::move(self.hosts)},
                   std::move(self.store), std::move(options.seeds), std::move(options.contacts),
                   options.membership, random),
        names(self.id, options.names) {
    membership.await(std::move(options.awaited), options.awaits_quick_store);
    membership.tie_to_store(options.store_tie, options.discovers_by_store);
  }

  /// Handles one input and all messages that this node sends to itself because of it.
  template <class Input>
  Effects step(Now now, Input&& input) {
    Effects effects;
    Outbox out{id, effects};
    if (ended) {
      return effects;
    }
    membership.begin(now, out);
    input(out);
    effects.have_members_changed = membership.has_changed();
    settle(now, out);
    membership.end(out);
    if (effects.store && !effects.store->is_look()) {
      membership.add_presence(*effects.store);
    }
    return effects;
  }

  static Effects refuse_claim(std::uint64_t token) {
    Effects effects;
    effects.events.push_back(
        ClaimDone{token, base::Error{base::Errc::unavailable, "this node is no longer a member"}});
    return effects;
  }

  void settle(Now now, Outbox& out) {
    for (;;) {
      if (membership.take_changed()) {
        names.on_view(membership.members(), membership.silent(), now);
      }
      if (membership.is_ready()) {
        names.start(now);
      }
      names.flush(now, out);
      for (const NodeId& dead : names.dead_members()) {
        membership.declare_down(dead, now, out);
      }
      const std::vector<Send> local = out.take_local();
      if (local.empty() && !membership.has_changed()) {
        break;
      }
      for (const Send& message : local) {
        dispatch(id, message.body, now, out);
      }
    }
    if (membership.is_over() && !ended) {
      ended = true;
      names.stop_all("this node is no longer a member", out);
    }
  }

  template <class M, class Handler>
  void decode(base::WireReader& in, Handler&& handler) {
    M message;
    if (decode_message(in, message)) {
      handler(std::move(message));
    } else {
      ++stats.malformed;
    }
  }

  template <class M>
  void to_membership(base::WireReader& in, const NodeId& from, Now now, Outbox& out) {
    decode<M>(in, [&](M message) { membership.on(from, message, now, out); });
  }

  void dispatch(const NodeId& from, ByteView body, Now now, Outbox& out) {
    base::WireReader in{body};
    std::uint64_t kind = 0;
    if (!in.unsigned_integer(kind, 255)) {
      ++stats.malformed;
      return;
    }
    switch (static_cast<MessageKind>(kind)) {
      case MessageKind::state:
        return decode<State>(in, [&](const State& state) {
          membership.on(from, state, now, out);
          if (state.wants_renewal && membership.is_ready() && state.store == membership.store()) {
            names.renew_for(from);
          }
        });
      case MessageKind::ping: return to_membership<Ping>(in, from, now, out);
      case MessageKind::ack: return to_membership<Ack>(in, from, now, out);
      case MessageKind::ping_request: return to_membership<PingRequest>(in, from, now, out);
      case MessageKind::ping_result: return to_membership<PingResult>(in, from, now, out);
      case MessageKind::news: return to_membership<News>(in, from, now, out);
      case MessageKind::nudge:
        return decode<Nudge>(in, [&](const Nudge& nudge) {
          names.on(nudge, now);
          copies.on(from, nudge);
          membership.look_again(now, out);
        });
      case MessageKind::unseen:
        return decode<Unseen>(in, [&](const Unseen& unseen) {
          if (names.has_table() && unseen.store == membership.store()) {
            copies.on_unseen_by(from);
          }
        });
    }
    ++stats.malformed;
  }
};

Cluster::Cluster(Self self, ClusterOptions options, base::Random random)
    : parts_(std::make_unique<Parts>(std::move(self), std::move(options), random)) {}

Cluster::~Cluster() = default;

Effects Cluster::start(Now now) {
  return parts_->step(now, [&](Outbox& out) { parts_->membership.start(now, out); });
}

Effects Cluster::tick(Now now) {
  return parts_->step(now, [&](Outbox& out) {
    parts_->membership.tick(now, out);
    parts_->names.tick(now, out);
  });
}

base::TimePoint Cluster::next_tick() const {
  if (parts_->ended) {
    return base::time_never;
  }
  return std::min(parts_->membership.next_tick(), parts_->names.next_tick());
}

// ---- Links -------------------------------------------------------------------------------------

Effects Cluster::on_link_up(const NodeId& peer, const std::string& address, Now now) {
  return parts_->step(now, [&](Outbox& out) {
    parts_->membership.on_link_up(peer, address, now, out);
    parts_->names.on_link_up(peer, out);
  });
}

Effects Cluster::on_link_lost(const NodeId& peer, bool refused, Now now) {
  return parts_->step(
      now, [&](Outbox& out) { parts_->membership.on_link_lost(peer, refused, now, out); });
}

Effects Cluster::on_link_down(const NodeId& peer, Now now) {
  return parts_->step(now, [&](Outbox& out) { parts_->membership.on_link_down(peer, now, out); });
}

Effects Cluster::on_message(const NodeId& from, ByteView body, Now now) {
  return parts_->step(now, [&](Outbox& out) {
    if (parts_->membership.on_contact(from, now)) {
      parts_->dispatch(from, body, now, out);
    } else {
      ++parts_->stats.from_dead;
    }
  });
}

Effects Cluster::on_stale(const std::string& address, std::uint64_t known, Now now) {
  return parts_->step(now, [&](Outbox& out) { parts_->membership.on_stale(address, known, out); });
}

Effects Cluster::on_new_address(const std::string& address, Now now) {
  return parts_->step(now, [&](Outbox& out) { parts_->membership.on_new_address(address, out); });
}

Effects Cluster::on_refusal(const std::string& address, bool refuses, Now now) {
  return parts_->step(now, [&](Outbox&) { parts_->membership.on_refusal(address, refuses); });
}

Effects Cluster::on_old_node(const std::string& name, bool is_dialled, Now now) {
  const auto met = is_dialled ? OldNodes::Met::on_the_way : OldNodes::Met::in_passing;
  return parts_->step(now, [&](Outbox&) { parts_->membership.on_old_node(name, met, now); });
}

Effects Cluster::set_seeds(std::vector<std::string> seeds, Now now) {
  return parts_->step(now, [&](Outbox&) { parts_->membership.set_seeds(std::move(seeds), now); });
}

Effects Cluster::on_store(const StoreAnswer& answer, Now now) {
  if (answer.life != parts_->id) {
    return {};  // for the node's life before this one
  }
  return parts_->step(now, [&](Outbox& out) {
    const std::uint64_t boot = parts_->names.boot();
    if (answer.number == 0) {
      parts_->membership.on_look(answer, now, out);
    } else if (answer.ended != 0 && boot != 0 && boot != answer.boot) {
      parts_->membership.end_life("the store went back to an earlier state", answer.ended, {}, out,
                                  SelfDown::Cause::store_went_back);
    } else if (answer.ended != 0) {
      parts_->membership.end_life("its lease is over, and the store has ended its life",
                                  answer.ended, {}, out);
    } else if (parts_->names.shows_namesake(answer)) {
      // The store would ignore its requests, and grant it the lease of the other process.
      parts_->membership.end_life("an earlier process had its incarnation", 0, {}, out);
    } else if (const auto member = parts_->copies.user_of_other_copy(answer)) {
      parts_->membership.end_life("it uses another copy of the store than " + member->name, 0, {},
                                  out, SelfDown::Cause::copy_of_store);
    } else {
      if (parts_->names.awaits(answer)) {
        parts_->membership.on_renewal(answer, now);
        parts_->membership.take_offers(now, out);
        parts_->membership.pace().on_renewal(answer.lives, parts_->names.acts_until(), now);
        if (answer.number == 1) {
          parts_->names.note_unrenewed(parts_->membership.unjoined().unrenewed());
        }
      }
      parts_->names.on_store(answer, now, out);
      parts_->copies.on_answer(answer, store(), out);
      parts_->membership.check_links(answer.lives, now, out);
      parts_->membership.check_pace(out);
    }
  });
}

Effects Cluster::set_store(StoreId store, Now now) {
  return parts_->step(
      now, [&](Outbox& out) { parts_->membership.set_store(std::move(store), now, out); });
}

Effects Cluster::raise_epochs(std::uint64_t epoch_min, Now now) {
  return parts_->step(now, [&](Outbox&) { parts_->names.raise_epochs(epoch_min); });
}

Effects Cluster::note_witnessed(const NodeId& life, Now now) {
  return parts_->step(now, [&](Outbox&) { parts_->names.note_witnessed(life); });
}

Effects Cluster::refresh_all(Now now) {
  return parts_->step(now, [&](Outbox& out) {
    for (const Member& member : members()) {
      if (is_live(member)) {
        out.send(member.id, Nudge{epoch_max});
      }
    }
  });
}

// ---- Leaving -----------------------------------------------------------------------------------

Effects Cluster::leave(Now now) {
  return parts_->step(now, [&](Outbox& out) {
    parts_->membership.leave();
    parts_->names.leave(out);
  });
}

Effects Cluster::cordon(bool is_cordoned, Now now) {
  return parts_->step(now, [&](Outbox& out) { parts_->membership.cordon(is_cordoned, out); });
}

Effects Cluster::set_hosts(std::vector<std::string> hosts, Now now) {
  return parts_->step(now,
                      [&](Outbox& out) { parts_->membership.set_hosts(std::move(hosts), out); });
}

Effects Cluster::depart(Now now) {
  return parts_->step(now, [&](Outbox& out) { parts_->membership.depart(out); });
}

// ---- Names -------------------------------------------------------------------------------------

Effects Cluster::claim(Claim claim, Now now) {
  if (parts_->ended) {
    return parts_->refuse_claim(claim.token);
  }
  return parts_->step(now, [&](Outbox& out) {
    const std::uint64_t token = claim.token;
    parts_->names.claim(token, record_of(std::move(claim)), {}, now, out);
  });
}

Effects Cluster::keep(Claim slot, const Keep& keep, Now now) {
  if (parts_->ended) {
    return parts_->refuse_claim(slot.token);
  }
  return parts_->step(now, [&](Outbox& out) {
    const std::uint64_t token = slot.token;
    using Wish = Names::Wish;
    const Wish::Kind kind = keep.always ? Wish::Kind::keep : Wish::Kind::let_go;
    parts_->names.claim(token, record_of(std::move(slot)), {kind, keep.name, keep.needs_holder},
                        now, out);
  });
}

Effects Cluster::withdraw(std::uint64_t token, const std::string& name, Now now) {
  if (parts_->ended) {
    return parts_->refuse_claim(token);
  }
  return parts_->step(now, [&](Outbox& out) {
    Record record;
    record.name = name;
    parts_->names.claim(token, std::move(record), {Names::Wish::Kind::withdraw, {}}, now, out);
  });
}

Effects Cluster::look_up(std::uint64_t token, const std::string& name, Now now) {
  if (parts_->ended) {
    return parts_->refuse_claim(token);
  }
  return parts_->step(now, [&](Outbox& out) {
    Record record;
    record.name = name;
    parts_->names.claim(token, std::move(record), {Names::Wish::Kind::look_up, {}}, now, out);
  });
}

Effects Cluster::note(TreeEvent event, Now now) {
  if (parts_->ended) {
    Effects effects;
    effects.events.emplace_back(TreeEventLost{std::move(event)});
    return effects;
  }
  return parts_->step(now, [&](Outbox&) { parts_->names.note(std::move(event)); });
}

Effects Cluster::set(std::uint64_t token, Settings change, Now now) {
  if (parts_->ended) {
    return Parts::refuse_claim(token);
  }
  return parts_->step(now, [&](Outbox&) { parts_->names.set(token, std::move(change)); });
}

Effects Cluster::bound(const std::string& name, std::uint64_t epoch, base::ActorId actor, Now now) {
  return parts_->step(now, [&](Outbox& out) { parts_->names.bound(name, epoch, actor, out); });
}

Effects Cluster::failed(const std::string& name, std::uint64_t epoch, std::string text, Now now) {
  return parts_->step(now,
                      [&](Outbox&) { parts_->names.failed(name, epoch, std::move(text), now); });
}

Effects Cluster::stopped(const std::string& name, std::uint64_t epoch, Now now,
                         std::vector<std::string> resumed) {
  return parts_->step(
      now, [&](Outbox&) { parts_->names.stopped(name, epoch, false, std::move(resumed)); });
}

Effects Cluster::give_away(const std::string& name, std::uint64_t epoch, Now now,
                           std::vector<std::string> resumed, NodeId relief, bool is_failing) {
  return parts_->step(now, [&](Outbox&) {
    parts_->names.stopped(name, epoch, true, std::move(resumed), std::move(relief), is_failing);
  });
}

// ---- Queries -----------------------------------------------------------------------------------

std::vector<Member> Cluster::members() const {
  return parts_->membership.members();
}
Member Cluster::self() const {
  return parts_->membership.self();
}
Hindrance Cluster::hindrance() const {
  return parts_->membership.hindrance();
}
std::vector<UnjoinedNode> Cluster::unjoined() const {
  return parts_->membership.unjoined().all();
}
std::set<std::string> Cluster::old_nodes() const {
  return parts_->membership.old_nodes();
}
std::optional<StoreId> Cluster::refused_store() const {
  return parts_->membership.refused_store();
}

std::optional<NodeId> Cluster::user_of_other_copy() const {
  return parts_->membership.user_of_other_copy();
}

const StoreId& Cluster::store() const {
  return parts_->membership.store();
}
bool Cluster::is_ready() const {
  return parts_->membership.is_ready();
}
const std::vector<std::string>& Cluster::awaited() const {
  return parts_->membership.awaited();
}
std::optional<base::Duration> Cluster::store_lag() const {
  return parts_->membership.pace().lag();
}
std::uint64_t Cluster::revision() const {
  return parts_->names.revision();
}
std::uint64_t Cluster::unmarked_at() const {
  return parts_->names.unmarked_at();
}
bool Cluster::has_table() const {
  return parts_->names.has_table();
}
base::TimePoint Cluster::acts_until() const {
  return parts_->names.acts_until();
}
base::Duration Cluster::lease() const {
  return parts_->names.lives().lease();
}
bool Cluster::awaits_long_lease() const {
  return parts_->names.lives().awaits_long_lease();
}

std::optional<NodeId> Cluster::leader() const {
  return leader_of(parts_->membership.members());
}
std::uint64_t Cluster::last_holder_epoch() const {
  return parts_->names.table().last_holder_epoch();
}

std::uint64_t Cluster::names_digest() const {
  return parts_->names.table().digest();
}

const Record* Cluster::find(std::string_view name) const {
  return parts_->names.table().find(name);
}

std::vector<Misplaced> Cluster::misplaced(Now now, bool is_quiet) const {
  return parts_->names.misplaced(now, is_quiet);
}

std::vector<Record> Cluster::names() const {
  return parts_->names.table().copy();
}

const std::map<std::string, Record, std::less<>>& Cluster::records() const {
  return parts_->names.table().records();
}

Cluster::Stats Cluster::stats() const {
  return parts_->stats;
}

}  // namespace troupe::registry

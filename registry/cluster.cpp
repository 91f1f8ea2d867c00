#include "registry/cluster.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace troupe::registry {

namespace {
using base::ByteView;
using base::NodeId;
using WishKind = Names::Wish::Kind;

Effects refuse_claim(std::uint64_t token) {
  return {.events = {ClaimDone{
              token, base::Error{base::Errc::unavailable, "this node is no longer a member"}}}};
}

}  // namespace

Cluster::Cluster(Self self, const ClusterOptions& options, base::Random random)
    : id_(self.id),
      membership_(Member{.id = self.id,
                         .address = std::move(self.address),
                         .labels = std::move(self.labels),
                         .hosts = std::move(self.hosts)},
                  std::move(self.store), options, random),
      names_(self.id, options.names) {}

/// Handles one input and all messages that this node sends to itself because of it.
template <class Input>
Effects Cluster::step(Now now, Input input) {
  Effects effects;
  Outbox out{id_, effects};
  if (ended_) {
    return effects;
  }
  membership_.begin(now, out);
  input(out);
  effects.have_members_changed = membership_.has_changed();
  settle(now, out);
  membership_.end(out);
  if (effects.store && !effects.store->is_look()) {
    membership_.add_presence(*effects.store);
  }
  return effects;
}

void Cluster::settle(Now now, Outbox& out) {
  for (;;) {
    if (membership_.take_changed()) {
      names_.on_view(membership_.members(), membership_.silent(), now);
    }
    if (membership_.is_ready()) {
      names_.start(now);
    }
    names_.flush(now, out);
    for (const NodeId& dead : names_.dead_members()) {
      membership_.declare_down(dead, now, out);
    }
    const std::vector<Send> local = out.take_local();
    if (local.empty() && !membership_.has_changed()) {
      break;
    }
    for (const Send& message : local) {
      dispatch(id_, message.body, now, out);
    }
  }
  if (membership_.is_over() && !ended_) {
    ended_ = true;
    names_.stop_all("this node is no longer a member", out);
  }
}

void Cluster::dispatch(const NodeId& from, ByteView body, Now now, Outbox& out) {
  base::WireReader in{body};
  const auto decode = [&](auto message, const auto& handler) {
    if (decode_message(in, message)) {
      handler(message);
    } else {
      ++stats_.malformed;
    }
  };
  const auto to_membership = [&](const auto& message) { membership_.on(from, message, now, out); };
  if (std::uint64_t kind = 0; in.unsigned_integer(kind, 255)) {
    switch (static_cast<MessageKind>(kind)) {
      case MessageKind::state:
        return decode(State{}, [&](const State& state) {
          to_membership(state);
          if (state.wants_renewal && is_ready() && state.store == store()) {
            names_.renew_for(from);
          }
        });
      case MessageKind::ping: return decode(Ping{}, to_membership);
      case MessageKind::ack: return decode(Ack{}, to_membership);
      case MessageKind::ping_request: return decode(PingRequest{}, to_membership);
      case MessageKind::ping_result: return decode(PingResult{}, to_membership);
      case MessageKind::news: return decode(News{}, to_membership);
      case MessageKind::nudge:
        return decode(Nudge{}, [&](const Nudge& nudge) {
          names_.on(nudge, now);
          copies_.on(from, nudge);
          membership_.look_again(now, out);
        });
      case MessageKind::unseen:
        return decode(Unseen{}, [&](const Unseen& unseen) {
          if (has_table() && unseen.store == store()) {
            copies_.on_unseen_by(from);
          }
        });
    }
  }
  ++stats_.malformed;
}

Effects Cluster::start(Now now) {
  return step(now, [&](Outbox& out) { membership_.start(now, out); });
}

Effects Cluster::tick(Now now) {
  return step(now, [&](Outbox& out) {
    membership_.tick(now, out);
    names_.tick(now, out);
  });
}

base::TimePoint Cluster::next_tick() const {
  return ended_ ? base::time_never : std::min(membership_.next_tick(), names_.next_tick());
}

// ---- Links -------------------------------------------------------------------------------------

Effects Cluster::on_link_up(const NodeId& peer, const std::string& address, Now now) {
  return step(now, [&](Outbox& out) {
    membership_.on_link_up(peer, address, now, out);
    names_.on_link_up(peer, out);
  });
}

Effects Cluster::on_link_lost(const NodeId& peer, bool refused, Now now) {
  return step(now, [&](Outbox& out) { membership_.on_link_lost(peer, refused, now, out); });
}

Effects Cluster::on_link_down(const NodeId& peer, Now now) {
  return step(now, [&](Outbox& out) { membership_.on_link_down(peer, now, out); });
}

Effects Cluster::on_message(const NodeId& from, ByteView body, Now now) {
  return step(now, [&](Outbox& out) {
    if (membership_.on_contact(from, now)) {
      dispatch(from, body, now, out);
    } else {
      ++stats_.from_dead;
    }
  });
}

Effects Cluster::on_stale(const std::string& address, std::uint64_t known, Now now) {
  return step(now, [&](Outbox& out) { membership_.on_stale(address, known, out); });
}

Effects Cluster::on_new_address(const std::string& address, Now now) {
  return step(now, [&](Outbox& out) { membership_.on_new_address(address, out); });
}

Effects Cluster::on_refusal(const std::string& address, bool refuses, Now now) {
  return step(now, [&](Outbox&) { membership_.on_refusal(address, refuses); });
}

Effects Cluster::on_old_node(const std::string& name, bool is_dialled, Now now) {
  const auto met = is_dialled ? OldNodes::Met::on_the_way : OldNodes::Met::in_passing;
  return step(now, [&](Outbox&) { membership_.on_old_node(name, met, now); });
}

Effects Cluster::set_seeds(std::vector<std::string> seeds, Now now) {
  return step(now, [&](Outbox&) { membership_.set_seeds(std::move(seeds), now); });
}

Effects Cluster::on_store(const StoreAnswer& answer, Now now) {
  if (answer.life != id_) {
    return {};  // for the node's life before this one
  }
  return step(now, [&](Outbox& out) {
    const std::uint64_t boot = names_.boot();
    if (answer.number == 0) {
      membership_.on_look(answer, now, out);
    } else if (answer.ended != 0 && boot != 0 && boot != answer.boot) {
      membership_.end_life("the store went back to an earlier state", answer.ended, {}, out,
                           SelfDown::Cause::store_went_back);
    } else if (answer.ended != 0) {
      membership_.end_life("its lease is over, and the store has ended its life", answer.ended, {},
                           out);
    } else if (names_.shows_namesake(answer)) {
      // The store would ignore its requests, and grant it the lease of the other process.
      membership_.end_life("an earlier process had its incarnation", 0, {}, out);
    } else if (const auto member = copies_.user_of_other_copy(answer)) {
      membership_.end_life("it uses another copy of the store than " + member->name, 0, {}, out,
                           SelfDown::Cause::copy_of_store);
    } else {
      if (names_.awaits(answer)) {
        membership_.on_renewal(answer, now);
        membership_.take_offers(now, out);
        membership_.pace().on_renewal(answer.lives, names_.acts_until(), now);
        if (answer.number == 1) {
          names_.note_unrenewed(membership_.unjoined().unrenewed());
        }
      }
      names_.on_store(answer, now, out);
      copies_.on_answer(answer, store(), out);
      membership_.check_links(answer.lives, now, out);
      membership_.check_pace(out);
    }
  });
}

Effects Cluster::set_store(StoreId store, Now now) {
  return step(now, [&](Outbox& out) { membership_.set_store(std::move(store), now, out); });
}

Effects Cluster::raise_epochs(std::uint64_t epoch_min, Now now) {
  return step(now, [&](Outbox&) { names_.raise_epochs(epoch_min); });
}

Effects Cluster::note_witnessed(const NodeId& life, Now now) {
  return step(now, [&](Outbox&) { names_.note_witnessed(life); });
}

Effects Cluster::refresh_all(Now now) {
  return step(now, [&](Outbox& out) {
    for (const Member& member : members()) {
      if (is_live(member)) {
        out.send(member.id, Nudge{epoch_max});
      }
    }
  });
}

// ---- Leaving -----------------------------------------------------------------------------------

Effects Cluster::leave(Now now) {
  return step(now, [&](Outbox& out) {
    membership_.leave();
    names_.leave(out);
  });
}

Effects Cluster::cordon(bool is_cordoned, Now now) {
  return step(now, [&](Outbox& out) { membership_.cordon(is_cordoned, out); });
}

Effects Cluster::set_hosts(std::vector<std::string> hosts, Now now) {
  return step(now, [&](Outbox& out) { membership_.set_hosts(std::move(hosts), out); });
}

Effects Cluster::depart(Now now) {
  return step(now, [&](Outbox& out) { membership_.depart(out); });
}

// ---- Names -------------------------------------------------------------------------------------

Effects Cluster::request(Claim claim, Names::Wish wish, Now now) {
  if (ended_) {
    return refuse_claim(claim.token);
  }
  Record record{.name = std::move(claim.name),
                .actor = claim.actor,
                .kind = std::move(claim.kind),
                .args = std::move(claim.args),
                .options = std::move(claim.options),
                .respawn = claim.respawn,
                .placement = std::move(claim.placement)};
  return step(now, [&](Outbox& out) {
    names_.claim(claim.token, std::move(record), std::move(wish), now, out);
  });
}

Effects Cluster::claim(Claim claim, Now now) {
  return request(std::move(claim), {}, now);
}

Effects Cluster::keep(Claim slot, const Keep& keep, Now now) {
  const WishKind kind = keep.always ? WishKind::keep : WishKind::let_go;
  return request(std::move(slot), {kind, keep.name, keep.needs_holder}, now);
}

Effects Cluster::withdraw(std::uint64_t token, const std::string& name, Now now) {
  return request({.token = token, .name = name}, {WishKind::withdraw}, now);
}

Effects Cluster::look_up(std::uint64_t token, const std::string& name, Now now) {
  return request({.token = token, .name = name}, {WishKind::look_up}, now);
}

Effects Cluster::note(TreeEvent event, Now now) {
  if (ended_) {
    return {.events = {TreeEventLost{std::move(event)}}};
  }
  return step(now, [&](Outbox&) { names_.note(std::move(event)); });
}

Effects Cluster::set(std::uint64_t token, Settings change, Now now) {
  if (ended_) {
    return refuse_claim(token);
  }
  return step(now, [&](Outbox&) { names_.set(token, std::move(change)); });
}

Effects Cluster::bound(const std::string& name, std::uint64_t epoch, base::ActorId actor, Now now) {
  return step(now, [&](Outbox& out) { names_.bound(name, epoch, actor, out); });
}

Effects Cluster::failed(const std::string& name, std::uint64_t epoch, std::string text, Now now) {
  return step(now, [&](Outbox&) { names_.failed(name, epoch, std::move(text), now); });
}

Effects Cluster::stopped(const std::string& name, std::uint64_t epoch, Now now,
                         std::vector<std::string> resumed) {
  return step(now, [&](Outbox&) { names_.stopped(name, epoch, false, std::move(resumed)); });
}

Effects Cluster::give_away(const std::string& name, std::uint64_t epoch, Now now,
                           std::vector<std::string> resumed, NodeId relief, bool is_failing) {
  return step(now, [&](Outbox&) {
    names_.stopped(name, epoch, true, std::move(resumed), std::move(relief), is_failing);
  });
}

std::vector<Record> Cluster::names() const {
  return std::ranges::to<std::vector>(std::views::values(records()));
}

}  // namespace troupe::registry

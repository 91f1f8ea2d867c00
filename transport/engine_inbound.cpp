#include <algorithm>
#include <utility>

#include "base/log.hpp"
#include "transport/engine.hpp"

namespace troupe::transport {

void Engine::connection_frame(const ConnectionId& connection, base::ByteView frame,
                              base::TimePoint now) {
  count(counters_.frames_received);
  count(counters_.bytes_received, frame.size());
  auto found = inbounds_.find(connection);
  if (found == inbounds_.end()) {
    if (inbounds_.size() >= options_.connections_max) {
      sweep(now);
    }
    if (inbounds_.size() >= options_.connections_max) {
      count(counters_.frames_stale);
      return;
    }
    found = inbounds_.try_emplace(connection).first;
    if (sweep_at_ == base::time_never) {
      sweep_at_ = now + sweep_interval;
      wake_at(sweep_at_);
    }
  }
  Inbound& inbound = found->second;
  inbound.heard_at = now;
  if (inbound.refused) {
    inbound.has_crossed_goodbye |= inbound.is_parting && frame.size() > batch_header_bytes;
    count(counters_.frames_stale);
    return;
  }
  const auto kind = parse_kind(frame);
  if (!kind) {
    refuse(connection, inbound, kind.error());
  } else if (*kind == FrameKind::batch) {
    on_batch(connection, inbound, frame, now);
  } else if (*kind == FrameKind::hello) {
    on_hello(connection, inbound, frame, now);
  } else if (*kind == FrameKind::goodbye) {
    on_goodbye(connection, inbound, frame);
  } else {
    refuse(connection, inbound,
           {base::Errc::malformed, "welcome and refuse are answers, not requests"});
  }
}

void Engine::connection_ended(const ConnectionId& connection) {
  const auto found = inbounds_.find(connection);
  if (found == inbounds_.end()) {
    return;
  }
  found->second.is_parting = false;
  const Peer* peer = found->second.peer;
  if (peer != nullptr && peer->is_client() && peer->inbound[0] == connection) {
    cut(base::NodeId{peer->id()}, {base::Errc::closed, "the client is gone"});
  }
}

void Engine::on_hello(const ConnectionId& connection, Inbound& inbound, base::ByteView frame,
                      base::TimePoint now) {
  const auto hello = parse_hello(frame);
  if (!hello) {
    refuse(connection, inbound, {base::Errc::malformed, "hello: " + hello.error().context});
    return;
  }
  if (hello->role == "client" && !takes_clients_ && inbound.peer == nullptr) {
    return;  // its connection ends in a moment, as if this node had ended already
  }
  const base::NodeId id{hello->node, hello->incarnation};
  Peer* peer = nullptr;
  inbound.is_own = id == own_.id && hello->session == session_ && hello->role == "node";
  if (!inbound.is_own) {
    if (inbound.peer != nullptr &&
        (inbound.peer->id() != id || inbound.peer->session != hello->session ||
         inbound.lane != hello->lane)) {
      refuse(connection, inbound, {base::Errc::malformed, "a second hello that differs"});
      return;
    }
    inbound.key = allowed_ ? carrier_.sender_key() : std::string{};
    const bool is_client = hello->role == "client";
    auto error = check_hello(*hello, own_);
    if (!error) {
      error = check_key(inbound.key, is_client, hello->node);
    }
    if (!error) {
      error = is_client ? check_client(*hello) : check_node(*hello, now);
    }
    if (error) {
      refuse(connection, inbound, *error, hello->node);
      return;
    }
    const bool is_new = find(id) == nullptr;
    const AllowedKey rights = is_client ? rights_of(inbound.key) : AllowedKey{.role = Role::member};
    peer = is_new ? &create_peer(*hello, rights, now) : find(id);
    inbound.peer = peer;
    inbound.lane = hello->lane;
    peer->inbound[peer->is_client() ? 0 : hello->lane] = connection;
    peer->heard_at = now;
    if (is_new) {
      sink_->on_peer_up(peer->link);
    }
  }
  Hello welcome = make_hello(own_);
  welcome.lane = hello->lane;
  welcome.session = session_;
  const Frame answer = hello_frame(FrameKind::welcome, welcome);
  if (carrier_.answer(connection, answer) == Carrier::Write::written) {
    count(counters_.frames_sent);
    count(counters_.bytes_sent, answer->size());
  }
  if (peer != nullptr && !peer->is_client() && peer->dial_address.empty()) {
    peer->dial_address = peer->link->peer().address;
    Dial& dial = dial_at_once(peer->dial_address, now);
    dial.peer = dial.peer.name.empty() ? id : dial.peer;
  }
  if (allowed_ && peer != nullptr) {
    peer->has_shown_key = true;
    believe(id);
  }
}

std::optional<base::Error> Engine::check_client(const Hello& hello) {
  const base::NodeId id{hello.node, hello.incarnation};
  const Peer* const peer = find(id);
  if (id == own_.id ||
      (peer != nullptr && (!peer->is_client() || peer->session != hello.session))) {
    return base::Error{base::Errc::refused, "the name " + id.text() + " is in use"};
  }
  const auto counts = [](const auto& entry) { return entry.second->is_client(); };
  if (peer == nullptr && static_cast<std::size_t>(std::count_if(
                             peers_.begin(), peers_.end(), counts)) >= options_.clients_max) {
    return base::Error{base::Errc::limit_exceeded, "this node serves " +
                                                       std::to_string(options_.clients_max) +
                                                       " clients already; ask another one"};
  }
  return std::nullopt;
}

/// Whether this incarnation may connect. `answered` is the dial that it welcomed, if any.
std::optional<base::Error> Engine::check_name(const Hello& hello, const Dial* answered) const {
  const base::NodeId id{hello.node, hello.incarnation};
  const auto has_replaced = [&](const base::NodeId& other, const std::string& address) {
    return answered != nullptr && (answered->peer == other || answered->address == address);
  };
  const KnownNode* known = known_.find(id.name);
  if (auto error = known_.check(id, known != nullptr && has_replaced(known->id, known->address))) {
    return error;
  }
  for (auto other = peers_.lower_bound({id.name, 0});
       other != peers_.end() && other->first.name == id.name; ++other) {
    const Peer& peer = *other->second;
    if (other->first == id || peer.is_client() || !peer.was_reached) {
      continue;
    }
    if (other->first.incarnation > id.incarnation) {
      return replaced_by(id, other->first.incarnation);
    }
    if (peer.is_connected() && !has_replaced(other->first, peer.dial_address)) {
      return name_in_use(id.name, peer.dial_address);
    }
  }
  return std::nullopt;
}

std::optional<base::Error> Engine::check_node(const Hello& hello, base::TimePoint now) {
  const base::NodeId id{hello.node, hello.incarnation};
  if (auto error = sink_->check_node(to_peer_info(hello), false)) {
    return error;
  }
  if (auto error = check_name(hello, claimed_by(id))) {
    const KnownNode* known = known_.find(id.name);
    if (error->code == base::Errc::already_exists && known != nullptr &&
        known->address == hello.address) {
      // Most likely a restart. Find out which node listens there now.
      (void)dial_at_once(hello.address, now);
      return base::Error{base::Errc::unavailable, known->id.text() + " may have ended; asking it"};
    }
    return error;
  }
  if (id == own_.id) {
    return base::Error{base::Errc::refused, name_in_use(id.name, own_.address).context};
  }
  const Peer* const peer = find(id);
  if (peer != nullptr && (peer->session != hello.session || peer->is_client())) {
    return base::Error{base::Errc::refused, "another process also calls itself " + id.text()};
  }
  return std::nullopt;
}

void Engine::on_batch(const ConnectionId& connection, Inbound& inbound, base::ByteView frame,
                      base::TimePoint now) {
  if (inbound.peer == nullptr) {
    refuse(connection, inbound, {base::Errc::malformed, "a batch before the hello"});
    return;
  }
  Peer& peer = *inbound.peer;
  const auto batch = parse_batch(frame);
  if (!batch) {
    refuse(connection, inbound, batch.error());
    return;
  }
  const BatchHeader& header = batch->header;
  if (inbound.lane != lane_both && inbound.lane != header.lane) {
    refuse(connection, inbound, {base::Errc::malformed, "a batch of the other lane"});
    return;
  }
  peer.heard_at = now;
  const auto lane = static_cast<Lane>(header.lane);
  Session& session = peer.lanes[header.lane];
  const Session::Received received = session.receive(header, frame.size(), now);
  peer.clock_offset.note(header.sent, now, received.asked);
  session.note_made(header.sent + peer.clock_offset.get(), now);
  peer.link->count_heard_frame();
  if (received.acknowledges_unsent) {
    count(counters_.frames_malformed);
  }
  if (received.released_bytes > 0 && peer.link->outbox(lane).release(received.released_bytes)) {
    sink_->on_room(*peer.link);
  }
  if (can_write(peer, lane)) {
    wake_at(session.acknowledgement_due());
  }
  switch (received.arrival) {
    case Session::Arrival::deliver: {
      const auto records = peer.chunks[header.lane].take(batch->records);
      if (!records) {
        refuse(connection, inbound, records.error());
        return;
      }
      if (!records->empty()) {
        const base::Bytes behind_records = peer.chunks[header.lane].release();
        count(counters_.records_received, records->data() == batch->records.data()
                                              ? batch->record_count
                                              : count_records(*records).value_or(0));
        const std::shared_ptr<Link> link = peer.link;
        sink_->on_records(link, lane, {*records, peer.clock_offset.get()});
      }
      return;
    }
    case Session::Arrival::duplicate: count(counters_.frames_duplicate); return;
    case Session::Arrival::gap: count(counters_.frames_after_gap); return;
    case Session::Arrival::control: return;
  }
}

void Engine::on_goodbye(const ConnectionId& connection, Inbound& inbound, base::ByteView frame) {
  const auto goodbye = parse_goodbye(frame);
  if (!goodbye || inbound.peer == nullptr) {
    refuse(connection, inbound,
           goodbye ? base::Error{base::Errc::malformed, "a goodbye before the hello"}
                   : goodbye.error());
    return;
  }
  Peer& peer = *inbound.peer;
  const std::string reason = "the peer said goodbye: " + goodbye->reason;
  if (peer.is_client()) {
    cut(peer.id(), {base::Errc::closed, reason});
  } else {
    set_connection(peer, Connection::broken, reason);
  }
}

Frame Engine::refusal(const base::Error& error, const std::string& name) const {
  Refuse refuse{.code = std::string{base::to_string(error.code)}, .text = error.context};
  const KnownNode* known = known_.find(name);
  if (error.code == base::Errc::stale_incarnation && known != nullptr) {
    refuse.incarnation = known->id.incarnation;
  }
  return refuse_frame(refuse);
}

void Engine::refuse(const ConnectionId& connection, Inbound& inbound, const base::Error& error,
                    const std::string& name) {
  inbound.refused = true;
  count(counters_.connections_refused);
  if (error.code == base::Errc::malformed) {
    count(counters_.frames_malformed);
  }
  const std::string who = inbound.peer == nullptr ? "a connection" : inbound.peer->id().text();
  // A refused node tries again and again. Log the same refusal only once.
  const std::string text = who + ": " + error.text();
  const bool is_news = std::exchange(last_refusal_, text) != text &&
                       error.code != base::Errc::unavailable && refusal_lines_.take();
  base::log(is_news ? base::LogLevel::warn : base::LogLevel::debug, "transport", "refused {}",
            text);
  (void)carrier_.answer(connection, refusal(error, name));
  carrier_.dismiss(connection);
  if (inbound.peer != nullptr && inbound.peer->is_client()) {
    cut(inbound.peer->id(), error);
  }
}

/// Forgets connections without a peer that have been silent since then.
void Engine::sweep(base::TimePoint silent_since) {
  for (auto at = inbounds_.begin(); at != inbounds_.end();) {
    const Inbound& inbound = at->second;
    const bool is_current =
        inbound.peer != nullptr && !inbound.refused &&
        (inbound.peer->inbound[0] == at->first || inbound.peer->inbound[1] == at->first);
    at = !is_current && inbound.heard_at <= silent_since ? inbounds_.erase(at) : std::next(at);
  }
}

}  // namespace troupe::transport

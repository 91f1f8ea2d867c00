#include "transport/engine.hpp"

#include <algorithm>
#include <utility>

#include "base/log.hpp"

namespace troupe::transport {

namespace {

// The number of frames that one flush() writes before other peers get their turn.
constexpr int frames_per_turn = 32;
constexpr base::Duration full_client_retry = std::chrono::milliseconds{5};
/// A tick that comes so late shows that the process has stood still.
constexpr base::Duration standstill_min = std::chrono::seconds{2};
constexpr std::array lanes{Lane::control, Lane::data};

std::size_t index_of(Lane lane) {
  return static_cast<std::size_t>(lane);
}

/// The keys of the values that fit. A copy, so that the caller may erase them.
template <class Map, class Fits>
std::vector<typename Map::key_type> keys_where(const Map& map, Fits fits) {
  std::vector<typename Map::key_type> keys;
  for (const auto& [key, value] : map) {
    if (fits(value)) {
      keys.push_back(key);
    }
  }
  return keys;
}

}  // namespace

Engine::Engine(Carrier& carrier, std::shared_ptr<Doorbell> doorbell, base::Random random,
               EngineOptions options)
    : carrier_(carrier), doorbell_(std::move(doorbell)), random_(random), options_(options) {
  while (session_ == 0) {
    session_ = random_.next();
  }
}

void Engine::start(Identity identity, FrameSink& sink) {
  own_ = std::move(identity);
  sink_ = &sink;
}

void Engine::attend(base::TimePoint now) {
  for (const FlushCommand& flushed : std::exchange(again_, {})) {
    write(flushed, now);
  }
  doorbell_->take(commands_);
  for (Command& command : commands_) {
    carry_out(command, now);
  }
  commands_.clear();
}

void Engine::write(const FlushCommand& flushed, base::TimePoint now) {
  Peer* peer = find(flushed.link->peer().id);
  if (peer != nullptr && peer->link == flushed.link) {
    flush(*peer, flushed.lane, now);
  }
}

void Engine::carry_out(Command& command, base::TimePoint now) {
  if (ending_) {
    return;
  }
  if (const auto* flushed = std::get_if<FlushCommand>(&command)) {
    write(*flushed, now);
  } else if (const auto* connected = std::get_if<ConnectCommand>(&command)) {
    if (connected->address != own_.address) {
      ensure_dial(connected->address, now).wanted_until = now + options_.dial_time;
      wake_at(now + options_.dial_time);
    }
  } else if (auto* roster = std::get_if<RosterCommand>(&command)) {
    known_.replace(std::move(roster->roster.nodes));
  } else if (auto* changed = std::get_if<KeysCommand>(&command)) {
    use_keys(std::move(changed->keys), now);
  } else if (const auto* rejoined = std::get_if<RejoinCommand>(&command)) {
    rejoin(*rejoined);
  } else if (const auto* dismissed = std::get_if<DismissCommand>(&command)) {
    Peer* const client = find(dismissed->client);
    if (client != nullptr && part_from_client(*client, goodbye_frame("leaving"), true)) {
      cut(dismissed->client, {base::Errc::unavailable, "this node is leaving"});
    }
  } else if (const auto* disconnected = std::get_if<DisconnectCommand>(&command)) {
    if (disconnected->peer != own_.id) {
      const Peer* peer = find(disconnected->peer);
      if (peer == nullptr || !peer->is_client()) {
        known_.note_down(disconnected->peer);
      }
      cut(disconnected->peer, {base::Errc::stale_incarnation, disconnected->reason});
    }
  }
}

Engine::Peer* Engine::find(const base::NodeId& id) {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : found->second.get();
}

Engine::Peer& Engine::create_peer(const Hello& hello, const AllowedKey& key, base::TimePoint now) {
  PeerInfo info = to_peer_info(hello);
  info.role = key.role;
  info.patterns = key.patterns;
  info.key_name = key.name;
  const base::NodeId id = info.id;
  if (!info.is_client) {
    limit_newcomers();
    const auto is_namesake = [&](const auto& old) {
      return !old->is_client() && old->id().name == id.name;
    };
    for (const base::NodeId& old : keys_where(peers_, is_namesake)) {
      known_.note_down(old);
      cut(old, {base::Errc::stale_incarnation,
                "replaced by incarnation " + std::to_string(id.incarnation)});
    }
  }
  auto peer = std::make_unique<Peer>();
  OutboxOptions room = options_.outbox;
  if (info.is_client) {
    room.bytes_max = std::min(room.bytes_max, options_.client_outbox_bytes_max);
  }
  const auto& total = info.is_client ? clients_total_ : total_;
  peer->link = std::make_shared<PeerLink>(std::move(info), doorbell_, room, total);
  peer->session = hello.session;
  peer->lanes.fill(Session{options_.session});
  peer->met_at = now;
  peer->heard_at = now;
  wake_at(now + (peer->is_client() ? options_.client_timeout : options_.newcomer_timeout));
  return *(peers_[id] = std::move(peer));
}

bool Engine::is_newcomer(const Peer& peer) const {
  return !peer.is_client() && !peer.was_reached && !known_.is_alive(peer.id());
}

/// A stranger can say hello under any number of names, so their number is bounded.
void Engine::limit_newcomers() {
  const Peer* oldest = nullptr;
  std::size_t count = 0;
  for (const auto& [id, peer] : peers_) {
    if (is_newcomer(*peer)) {
      ++count;
      oldest = oldest == nullptr || peer->met_at < oldest->met_at ? peer.get() : oldest;
    }
  }
  if (count >= options_.newcomers_max) {
    cut(base::NodeId{oldest->id()}, {base::Errc::unavailable, "too many new nodes at once"});
  }
}

/// The other nodes do not know the new incarnation yet. Links of the old one are cut.
void Engine::rejoin(const RejoinCommand& rejoined) {
  own_.id.incarnation = rejoined.incarnation;
  if (!rejoined.address.empty()) {
    own_.address = rejoined.address;
  }
  known_.replace({});
  const auto is_node = [](const auto& peer) { return !peer->is_client(); };
  for (const base::NodeId& node : keys_where(peers_, is_node)) {
    cut(node, {base::Errc::unavailable, "this node is now " + own_.id.text()});
  }
  erase_all_dials();  // their answers are for the earlier incarnation
}

void Engine::cut(const base::NodeId& id, const base::Error& reason) {
  const auto found = peers_.find(id);
  if (found == peers_.end()) {
    return;
  }
  const std::unique_ptr<Peer> peer = std::move(found->second);
  peers_.erase(found);
  for (auto& [connection, inbound] : inbounds_) {
    if (inbound.peer == peer.get()) {
      inbound.peer = nullptr;
      inbound.refused = true;
      if (!ending_) {
        if (!inbound.is_parting) {
          (void)carrier_.answer(connection,
                                refusal({reason.code, id.text() + ": " + reason.context}, id.name));
        }
        carrier_.dismiss(connection);
      }
    }
  }
  const auto leads_there = [&](const Dial& dial) { return dial.peer == id; };
  for (const std::string& address : keys_where(dials_, leads_there)) {
    erase_dial(address);
    // A node that has taken over the address may have greeted this one, and wait for that dial.
    for (const auto& [other, heir] : peers_) {
      if (heir->dial_address == address) {
        Dial& dial = dials_[address];
        dial.address = address;
        dial.peer = other;
        dial.lines[0] = Line{.state = LineState::waiting, .at = heir->met_at};
        wake_at(heir->met_at);
      }
    }
  }
  base::log(base::LogLevel::debug, "transport", "{} is cut off: {}", id.text(), reason.context);
  report_undelivered(*peer);
  sink_->on_peer_down(*peer->link, reason.context);
}

void Engine::report_undelivered(Peer& peer) {
  for (const Lane lane : lanes) {
    const auto report = [&](base::ByteView frame) {
      const auto batch = parse_batch(frame);
      TROUPE_CHECK(batch.ok(), "a frame of our own must parse");
      count(counters_.records_undelivered, batch->record_count);
      sink_->on_undelivered(*peer.link, lane, batch->records);
    };
    for (const Frame& frame : peer.lanes[index_of(lane)].unacknowledged()) {
      report(*frame);
    }
    for (Outbox::Gathered& gathered : peer.link->outbox(lane).close()) {
      write_batch_header(gathered.frame, {.lane = static_cast<std::uint8_t>(lane), .sequence = 1});
      report(gathered.frame);
    }
  }
}

void Engine::flush(Peer& peer, Lane lane, base::TimePoint now) {
  for (int i = 0; can_write(peer, lane); ++i) {
    if (!write_kept(peer, lane, now)) {
      return;
    }
    if (i >= frames_per_turn) {
      again_.push_back({peer.link, lane});
      return;
    }
    auto gathered = peer.link->outbox(lane).take();
    if (!gathered) {
      return;
    }
    keep_next(peer, lane, std::move(*gathered), now);
  }
}

bool Engine::write_kept(Peer& peer, Lane lane, base::TimePoint now) {
  Session& session = peer.lanes[index_of(lane)];
  while (const Frame* frame = session.unwritten()) {
    if (!write(peer, lane, *frame, now)) {
      return false;
    }
    if (acknowledgement_of(**frame) == session.acknowledgement()) {
      session.mark_acknowledged();
    }
    if (session.mark_written(now)) {
      count(counters_.frames_resent);
    }
    if (!peer.is_client()) {
      wake_at(session.waiting_since() + options_.silence_timeout);
    }
  }
  return true;
}

void Engine::keep_next(Peer& peer, Lane lane, Outbox::Gathered gathered, base::TimePoint now) {
  Session& session = peer.lanes[index_of(lane)];
  write_batch_header(gathered.frame, session.next_header(std::to_underlying(lane), now));
  session.keep(total_->memory->share(std::move(gathered.frame)), now);
  count(counters_.records_sent, gathered.record_count);
}

void Engine::acknowledge(Peer& peer, Lane lane, base::TimePoint now) {
  Session& session = peer.lanes[index_of(lane)];
  const Frame frame = acknowledgement_frame({.lane = static_cast<std::uint8_t>(lane),
                                             .acknowledgement = session.acknowledgement(),
                                             .sent = now});
  if (write(peer, lane, frame, now)) {
    session.mark_acknowledged();
  }
}

bool Engine::can_write(Peer& peer, Lane lane) {
  if (peer.is_client()) {
    return peer.retry_at == base::time_never;
  }
  const auto dial = dials_.find(peer.dial_address);
  if (dial == dials_.end() || dial->second.peer != peer.id()) {
    return false;
  }
  const Line& line = dial->second.lines[index_of(lane)];
  return line.state == LineState::established && !line.full;
}

bool Engine::write(Peer& peer, Lane lane, const Frame& frame, base::TimePoint now) {
  auto written = Carrier::Write::written;
  if (peer.is_client()) {
    written = carrier_.answer(peer.inbound[0], frame);
    if (written == Carrier::Write::written) {
      peer.full_since = base::time_never;
    } else if (written == Carrier::Write::full) {
      peer.full_since = std::min(peer.full_since, now);
      peer.retry_at = now + full_client_retry;
      wake_at(peer.retry_at);
    } else if (written == Carrier::Write::gone) {
      peer.heard_at = now - options_.client_timeout;  // the next tick() cuts it off
      peer.retry_at = now;
      wake_at(now);
    }
  } else {
    Line& line = dials_.find(peer.dial_address)->second.lines[index_of(lane)];
    written = carrier_.write(line.channel, frame);
    line.full = written == Carrier::Write::full;
  }
  if (written != Carrier::Write::written) {
    return false;
  }
  count(counters_.frames_sent);
  count(counters_.bytes_sent, frame->size());
  return true;
}

void Engine::set_connection(Peer& peer, Connection state, const std::string& reason) {
  if (peer.connection == state &&
      (state == Connection::connected || peer.connection_reason == reason)) {
    return;
  }
  peer.connection = state;
  peer.connection_reason = reason;
  sink_->on_connection(*peer.link, state, reason);
}

void Engine::tick(base::TimePoint now) {
  if (const std::uint64_t unlogged = refusal_lines_.renew(now)) {
    base::log(base::LogLevel::warn, "transport", "refused {} more connections", unlogged);
  }
  if (now < next_deadline_ || ending_) {
    return;
  }
  if (now - next_deadline_ > standstill_min) {
    excuse_clients(now - next_deadline_, now);
  }
  next_deadline_ = base::time_never;
  tick_dials(now);
  tick_peers(now);
  if (now >= sweep_at_) {
    sweep(now - sweep_interval);
    total_->memory->trim();
    sweep_at_ = inbounds_.empty() ? base::time_never : now + sweep_interval;
  }
  wake_at(sweep_at_);
}

/// This process has stood still, as at a breakpoint. What its clients have sent meanwhile lies unread
/// in its sockets, so that time is no silence of theirs.
void Engine::excuse_clients(base::Duration standstill, base::TimePoint now) {
  for (auto& [id, peer] : peers_) {
    if (peer->is_client()) {
      peer->heard_at = std::min(peer->heard_at + standstill, now);
      if (peer->full_since != base::time_never) {
        peer->full_since = std::min(peer->full_since + standstill, now);
      }
    }
  }
}

void Engine::tick_peers(base::TimePoint now) {
  std::vector<base::NodeId> silent;
  std::vector<base::NodeId> unread;
  std::vector<base::NodeId> unreached;
  for (auto& [id, peer] : peers_) {
    if (is_newcomer(*peer)) {
      const base::TimePoint end = peer->met_at + options_.newcomer_timeout;
      if (end <= now || peer->unreached) {
        unreached.push_back(id);
        continue;
      }
      wake_at(end);
    }
    if (peer->is_client()) {
      if (peer->heard_at + options_.client_timeout <= now) {
        silent.push_back(id);
        continue;
      }
      wake_at(peer->heard_at + options_.client_timeout);
      if (peer->full_since != base::time_never &&
          peer->full_since + options_.unread_timeout <= now) {
        unread.push_back(id);
        continue;
      }
      if (peer->retry_at <= now) {
        peer->retry_at = base::time_never;
        flush(*peer, Lane::control, now);
        flush(*peer, Lane::data, now);
      }
      wake_at(peer->retry_at);
    }
    for (const Lane lane : lanes) {
      Session& session = peer->lanes[index_of(lane)];
      if (session.acknowledgement_due() == base::time_never || !can_write(*peer, lane)) {
        continue;  // written when the connection becomes writable
      }
      if (session.acknowledgement_due() <= now) {
        acknowledge(*peer, lane, now);
      } else {
        wake_at(session.acknowledgement_due());
      }
    }
  }
  for (const base::NodeId& id : silent) {
    cut(id, {base::Errc::closed, "the client is gone"});
  }
  for (const base::NodeId& id : unread) {
    cut(id, {base::Errc::limit_exceeded, "the client does not read the answers"});
  }
  for (const base::NodeId& id : unreached) {
    const Peer& peer = *find(id);
    const base::Error why =
        peer.unreached.value_or(base::Error{base::Errc::unavailable, "no answer"});
    cut(id, why.code != base::Errc::unavailable
                ? base::Error{base::Errc::unavailable, "the node refuses this one: " + why.context}
                : base::Error{base::Errc::refused,
                              "you advertise " + peer.link->peer().address + ", where " +
                                  own_.id.name + " cannot reach you: " + why.context +
                                  "; advertise an address that other nodes can reach"});
  }
}

bool Engine::is_drained() const {
  return again_.empty() && std::all_of(peers_.begin(), peers_.end(), [](const auto& entry) {
           PeerLink& link = *entry.second->link;
           return (entry.second->connection && !entry.second->is_connected()) ||
                  (link.outbox(Lane::control).bytes() == 0 && link.outbox(Lane::data).bytes() == 0);
         });
}

bool Engine::part_from_client(Peer& client, const Frame& goodbye, bool can_stay) {
  const std::optional<base::Bytes> records = sink_->last_records(*client.link, can_stay);
  if (!records) {
    return false;
  }
  const base::TimePoint now = client.heard_at;  // it only dates these frames
  bool is_all_written = false;
  while (!is_all_written && can_write(client, Lane::data) && write_kept(client, Lane::data, now)) {
    auto gathered = client.link->outbox(Lane::data).take();
    is_all_written = !gathered;
    if (gathered) {
      keep_next(client, Lane::data, std::move(*gathered), now);
    }
  }
  if (!is_all_written && can_stay) {
    return false;
  }
  // They speak of what has no answer. So they would be wrong for an answer that stays here (G7).
  if (is_all_written && !records->empty()) {
    const Session& session = client.lanes[index_of(Lane::data)];
    base::Bytes bytes(batch_header_bytes);
    base::append(bytes, *records);
    write_batch_header(bytes, session.next_header(std::to_underlying(Lane::data), now));
    const Frame last = std::make_shared<const base::Bytes>(std::move(bytes));
    // A client may ask again between this and the goodbye, and would get no answer. They
    // cannot be parts of one message: libzmq aborts if a connection ends between two parts.
    carrier_.gather_answers(client.inbound[0]);
    if (carrier_.answer(client.inbound[0], last) == Carrier::Write::full && can_stay) {
      return false;
    }
  }
  (void)carrier_.answer(client.inbound[0], goodbye);
  if (const auto inbound = inbounds_.find(client.inbound[0]); inbound != inbounds_.end()) {
    inbound->second.is_parting = true;
  }
  return true;
}

void Engine::dismiss_clients() {
  const auto parts = [this](const auto& peer) {
    return peer->is_client() && part_from_client(*peer, goodbye_frame("stopped"), false);
  };
  for (const base::NodeId& id : keys_where(peers_, parts)) {
    cut(id, {base::Errc::closed, "this node stopped"});
  }
}

bool Engine::has_parting_client(bool has_asked) const {
  return std::ranges::any_of(inbounds_, [has_asked](const auto& entry) {
    return entry.second.is_parting && (entry.second.has_crossed_goodbye || !has_asked);
  });
}

void Engine::say_goodbye(const std::string& reason) {
  const Frame frame = goodbye_frame(reason);
  for (auto& [id, peer] : peers_) {
    if (peer->is_client()) {
      (void)part_from_client(*peer, frame, false);
    } else if (can_write(*peer, Lane::control)) {
      (void)carrier_.write(dials_.find(peer->dial_address)->second.lines[0].channel, frame);
    }
  }
}

void Engine::end(const std::string& reason) {
  ending_ = true;
  while (!peers_.empty()) {
    const base::NodeId id = peers_.begin()->first;
    cut(id, {base::Errc::closed, reason});
  }
  erase_all_dials();
  inbounds_.clear();
  again_.clear();
  next_deadline_ = base::time_never;
}

TransportCounters Engine::counters() const {
  using All = TransportCounters;
  All read;
  for (const auto counter :
       {&All::frames_sent, &All::frames_received, &All::bytes_sent, &All::bytes_received,
        &All::records_sent, &All::records_received, &All::records_undelivered, &All::frames_resent,
        &All::frames_duplicate, &All::frames_after_gap, &All::frames_stale, &All::frames_malformed,
        &All::connections_refused}) {
    read.*counter = std::atomic_ref{counters_.*counter}.load(std::memory_order_relaxed);
  }
  return read;
}

}  // namespace troupe::transport

#include <algorithm>
#include <utility>

#include "base/backoff.hpp"
#include "base/log.hpp"
#include "transport/address.hpp"
#include "transport/engine.hpp"

namespace troupe::transport {

namespace {

constexpr double backoff_jitter = 0.5;
// The reason for a refusal rarely disappears soon.
constexpr std::int64_t refused_factor = 4;

/// The lanes of a known node break together, and are opened together.
constexpr std::uint32_t attempts_of_a_peer(std::uint32_t failures) {
  return std::max<std::uint32_t>(1, failures / lane_count);
}

}  // namespace

Engine::Dial& Engine::ensure_dial(const std::string& address, base::TimePoint now) {
  const auto [at, is_new] = dials_.try_emplace(address);
  Dial& dial = at->second;
  if (is_new) {
    dial.address = address;
    open_line(dial, 0, now);
  }
  return dial;
}

/// Used when there is a sign that a node listens at the address.
Engine::Dial& Engine::dial_at_once(const std::string& address, base::TimePoint now) {
  Dial& dial = ensure_dial(address, now);
  if (dial.lines[0].state == LineState::waiting) {
    open_line(dial, 0, now);
  }
  return dial;
}

void Engine::erase_dial(const std::string& address) {
  const auto found = dials_.find(address);
  if (found == dials_.end()) {
    return;
  }
  for (Line& line : found->second.lines) {
    close_line(line);
  }
  dials_.erase(found);
}

void Engine::erase_all_dials() {
  while (!dials_.empty()) {
    erase_dial(std::string{dials_.begin()->first});
  }
}

/// How long the connection may take until it can carry a hello.
base::Duration Engine::attempt_time(const Dial& dial) {
  const std::uint32_t doubled = std::min(attempts_of_a_peer(dial.failures) - 1, 6U);
  // Nodes that start together are all busy, so only a reconnection may be expected to be quick.
  const Peer* const peer = find(dial.peer);
  return peer == nullptr || !peer->was_connected
             ? options_.connect_timeout
             : std::min(options_.connect_timeout, options_.reconnect_timeout * (1U << doubled));
}

void Engine::open_line(Dial& dial, std::size_t lane, base::TimePoint now) {
  Line& line = dial.lines[lane];
  line = Line{.state = LineState::opening,
              .channel = ++last_channel_,
              .at = now + attempt_time(dial)};
  lines_[line.channel] = {&dial, lane};
  wake_at(line.at);
  carrier_.open(line.channel, dial.address);
}

void Engine::close_line(Line& line) {
  if (line.channel != 0) {
    lines_.erase(line.channel);
    carrier_.close(line.channel);
  }
  line = Line{};
}

void Engine::fail_line(Dial& dial, std::size_t lane, const base::Error& error, base::TimePoint now,
                       Connection state) {
  Line& line = dial.lines[lane];
  close_line(line);
  line.state = LineState::waiting;
  // These refusals end soon: when a dead node's name is free, or two sides have agreed which one
  // stays.
  const bool is_soon_over =
      error.code == base::Errc::unavailable || error.code == base::Errc::already_exists ||
      error.code == base::Errc::stale_incarnation;
  const base::Backoff backoff{options_.backoff_min, options_.backoff_max, backoff_jitter};
  ++dial.failures;
  const std::uint32_t attempts =
      find(dial.peer) == nullptr ? dial.failures : attempts_of_a_peer(dial.failures);
  line.at = now + backoff.delay(attempts, random_) * (is_soon_over ? 1 : refused_factor);
  wake_at(line.at);
  const bool is_news = dial.told_failure != error.text();
  dial.told_failure = error.text();
  if (is_news) {
    base::log(base::LogLevel::info, "transport", "no connection to {}: {}", dial.address,
              error.text());
  }
  Peer* peer = find(dial.peer);
  if (peer != nullptr && peer->dial_address != dial.address) {
    peer = nullptr;
  }
  const bool is_told = peer == nullptr || error.code != base::Errc::unavailable;
  if (is_news && is_told && dial.wanted_until > now) {
    sink_->on_unreachable(dial.address, error);
  }
  if (peer != nullptr) {
    peer->unreached = error;
    set_connection(*peer, state, error.context);
    wake_at(is_newcomer(*peer) ? now : base::time_never);
  }
}

std::optional<Engine::Place> Engine::find_line(Channel channel) {
  const auto found = lines_.find(channel);
  return found == lines_.end() ? std::nullopt : std::optional{found->second};
}

void Engine::channel_opened(Channel channel, base::TimePoint now) {
  const auto place = find_line(channel);
  if (place && place->dial->lines[place->lane].state == LineState::opening) {
    Line& line = place->dial->lines[place->lane];
    line.state = LineState::greeting;
    line.at = now + options_.connect_timeout;
    wake_at(line.at);
    greet(*place->dial, place->lane);
  }
}

void Engine::greet(Dial& dial, std::size_t lane) {
  Hello hello = make_hello(own_);
  hello.lane = static_cast<std::uint8_t>(lane);
  hello.session = session_;
  const Frame frame = hello_frame(FrameKind::hello, hello);
  Line& line = dial.lines[lane];
  line.hello_pending = carrier_.write(line.channel, frame) == Carrier::Write::full;
  if (!line.hello_pending) {
    count(counters_.frames_sent);
    count(counters_.bytes_sent, frame->size());
  }
}

void Engine::channel_broken(Channel channel, const std::string& reason, base::TimePoint now) {
  if (const auto place = find_line(channel)) {
    const bool was_open = place->dial->lines[place->lane].state != LineState::opening;
    fail_line(*place->dial, place->lane, {base::Errc::unavailable, reason}, now,
              was_open ? Connection::broken : Connection::refused);
  }
}

void Engine::channel_writable(Channel channel, base::TimePoint now) {
  const auto place = find_line(channel);
  if (!place) {
    return;
  }
  Line& line = place->dial->lines[place->lane];
  if (line.state == LineState::greeting && line.hello_pending) {
    greet(*place->dial, place->lane);
  } else if (line.state == LineState::established && line.full) {
    line.full = false;
    if (Peer* peer = find(place->dial->peer)) {
      const auto lane = static_cast<Lane>(place->lane);
      flush(*peer, lane, now);
      wake_at(peer->lanes[place->lane].acknowledgement_due());
    }
  }
}

void Engine::channel_frame(Channel channel, base::ByteView frame, base::TimePoint now) {
  count(counters_.frames_received);
  count(counters_.bytes_received, frame.size());
  const auto place = find_line(channel);
  if (!place) {
    count(counters_.frames_stale);
    return;
  }
  const auto kind = parse_kind(frame);
  if (kind && *kind == FrameKind::welcome) {
    on_welcome(*place, frame, now);
    return;
  }
  base::Error error{base::Errc::malformed, "the answer is no welcome, refuse or goodbye"};
  StaleRefusal stale{.address = place->dial->address};
  if (kind && *kind == FrameKind::refuse) {
    const auto refuse = parse_refuse(frame);
    error = refuse ? to_error(*refuse) : refuse.error();
    if (refuse) {
      stale.incarnation = refuse->incarnation;
    }
  } else if (kind && *kind == FrameKind::goodbye) {
    const auto goodbye = parse_goodbye(frame);
    error = goodbye
                ? base::Error{base::Errc::unavailable, "the peer said goodbye: " + goodbye->reason}
                : goodbye.error();
  }
  if (error.code == base::Errc::malformed) {
    count(counters_.frames_malformed);
  }
  // A node that has welcomed this one refuses it later only if it cannot reach it.
  const Dial& dial = *place->dial;
  if (error.code == base::Errc::refused && place->lane == 0 &&
      (dial.lines[0].state == LineState::established || !dial.claimed.name.empty())) {
    carrier_.note_no_way_back();
  }
  fail_line(*place->dial, place->lane, error, now);
  if (error.code == base::Errc::stale_incarnation) {
    sink_->on_stale(stale);
  }
}

void Engine::on_welcome(Place place, base::ByteView frame, base::TimePoint now) {
  const auto welcome = parse_hello(frame);
  if (!welcome) {
    count(counters_.frames_malformed);
    fail_line(*place.dial, place.lane, welcome.error(), now);
    return;
  }
  const base::NodeId id{welcome->node, welcome->incarnation};
  // The address leads to several nodes, as that of a load balancer does. The peer that was reached
  // through it would lose its connections for good, so it gets them at its own address.
  if (Peer* former = find(place.dial->peer);
      former != nullptr && former->id().name != id.name && former->dial_address == place.dial->address &&
      former->dial_address != former->link->peer().address) {
    former->dial_address = former->link->peer().address;
    if (const auto own = dials_.find(former->dial_address); own != dials_.end() && own->second.settled) {
      erase_dial(former->dial_address);
    }
    Dial& own = dial_at_once(former->dial_address, now);
    own.peer = own.peer.name.empty() ? former->id() : own.peer;
  }
  if (id == own_.id && welcome->session == session_) {
    place.dial->settled = true;
    std::ranges::for_each(place.dial->lines, [this](Line& line) { close_line(line); });
    sink_->on_own_address(place.dial->address);
    return;
  }
  auto error = check_hello(*welcome, own_);
  if (!error && welcome->role != "node") {
    error = base::Error{base::Errc::malformed, "a client welcomed us"};
  }
  if (error && error->code == base::Errc::already_exists) {
    error = name_in_use(id.name, welcome->address);
  }
  if (!error) {
    error = sink_->check_node(to_peer_info(*welcome), true);
  }
  if (!error) {
    error = check_name(*welcome, place.dial);
  }
  Peer* peer = find(id);
  if (!error && peer != nullptr && (peer->session != welcome->session || peer->is_client())) {
    error = base::Error{base::Errc::refused, "another process also calls itself " + id.text()};
  }
  if (error) {
    fail_line(*place.dial, place.lane, *error, now);
    return;
  }
  carrier_.note_welcome(place.dial->lines[place.lane].channel);
  if (allowed_ && (peer == nullptr || !peer->has_shown_key)) {
    // All nodes have the cluster's key, so each could answer under any name. The own key of this one
    // comes with its hello.
    place.dial->claimed = id;
    return;
  }
  if (peer == nullptr) {
    // Cutting a lower incarnation destroys its dial, and this line with it.
    const std::string address = place.dial->address;
    const base::TimePoint wanted_until = place.dial->wanted_until;
    const Channel channel = place.dial->lines[place.lane].channel;
    peer = &create_peer(*welcome, {.role = Role::member}, now);
    sink_->on_peer_up(peer->link);
    if (!find_line(channel)) {
      peer->dial_address = address;
      Dial& dial = ensure_dial(address, now);
      dial.wanted_until = wanted_until;
      dial.peer = id;
      return;
    }
  }
  establish(*peer, place, now);
}

bool Engine::settle_if_redundant(Peer& peer, Dial& dial) {
  if (peer.dial_address.empty() || peer.dial_address == dial.address) {
    return false;
  }
  const auto other = dials_.find(peer.dial_address);
  if (other == dials_.end() || other->second.peer != peer.id()) {
    return false;
  }
  Dial& redundant = other->second.lines[0].state == LineState::established ? dial : other->second;
  redundant.settled = true;
  redundant.peer = peer.id();
  for (Line& line : redundant.lines) {
    close_line(line);
  }
  return &redundant == &dial;
}

void Engine::establish(Peer& peer, Place place, base::TimePoint now) {
  Dial& dial = *place.dial;
  if (place.lane == 0) {
    sink_->on_reached(dial.address);
  }
  if (settle_if_redundant(peer, dial)) {
    return;
  }
  if (dial.peer != peer.id()) {
    if (place.lane == 1) {  // the control line still leads to another process
      fail_line(dial, 1, {base::Errc::unavailable, "another node answered"}, now);
      return;
    }
    close_line(dial.lines[1]);
    dial.peer = peer.id();
  }
  peer.dial_address = dial.address;
  peer.was_reached = true;
  dial.told_failure.clear();
  Line& line = dial.lines[place.lane];
  const bool is_repeated = line.state == LineState::established;
  line.state = LineState::established;
  line.at = base::time_never;
  if (is_repeated) {
    return;
  }
  if (place.lane == 0 && dial.lines[1].state != LineState::established) {
    close_line(dial.lines[1]);
    open_line(dial, 1, now);
  }
  peer.lanes[place.lane].reconnected(now);
  wake_at(peer.lanes[place.lane].acknowledgement_due());
  flush(peer, static_cast<Lane>(place.lane), now);
  if (std::all_of(dial.lines.begin(), dial.lines.end(),
                  [](const Line& each) { return each.state == LineState::established; })) {
    dial.failures = 0;
    peer.was_connected = true;
    set_connection(peer, Connection::connected, "");
  }
}

void Engine::tick_dials(base::TimePoint now) {
  std::vector<std::string> given_up;
  for (auto& [address, dial] : dials_) {
    Peer* peer = find(dial.peer);
    if (peer == nullptr && dial.wanted_until <= now) {
      given_up.push_back(address);
      continue;
    }
    wake_at(peer == nullptr ? dial.wanted_until : base::time_never);
    for (std::size_t lane = 0; lane < lane_count; ++lane) {
      Line& line = dial.lines[lane];
      const auto silent_at = peer == nullptr || line.state != LineState::established
                                 ? base::time_never
                                 : peer->lanes[lane].silent_at(options_.silence_timeout);
      const bool is_silent = silent_at <= now;
      if (is_silent && now - peer->heard_at < options_.silence_timeout / 2) {
        peer->lanes[lane].note_stall();
      }
      if (line.state == LineState::waiting && line.at <= now) {
        open_line(dial, lane, now);
      } else if (line.at <= now || is_silent) {
        const base::Error error{base::Errc::unavailable,
                                is_silent ? "the node does not acknowledge what it gets"
                                : line.state != LineState::greeting
                                    ? "no connection within the time limit"
                                : dial.claimed.name.empty()
                                    ? "connected, but no welcome came"
                                    : dial.claimed.name + " answered, but did not connect in turn"};
        if (line.state == LineState::greeting && !dial.claimed.name.empty()) {
          carrier_.note_no_way_back();
        }
        fail_line(dial, lane, error, now);
      } else {
        wake_at(silent_at);
      }
      wake_at(line.at);
    }
  }
  for (const std::string& address : given_up) {
    erase_dial(address);
  }
}

}  // namespace troupe::transport

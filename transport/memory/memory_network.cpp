#include "transport/memory/memory_network.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace troupe::transport {

namespace {

/// So a wire sends as many parts in a nanosecond as bytes in a second.
constexpr std::uint64_t parts_of_a_byte = 1'000'000'000;

}  // namespace

MemoryNetwork::MemoryNetwork(base::Random random, MemoryNetworkOptions options)
    : random_(random), options_(options) {}

MemoryNetwork::~MemoryNetwork() {
  TROUPE_CHECK(attached_ == 0, "a transport outlives its network");
}

base::TimePoint MemoryNetwork::next_event() const {
  return events_.empty() ? base::time_never : events_.top().at;
}

void MemoryNetwork::run_until(base::TimePoint now) {
  now_ = std::max(now_, now);
  while (!events_.empty() && events_.top().at <= now_) {
    const Event event = events_.top();
    events_.pop();
    ++events_delivered_;
    deliver(event);
  }
}

void MemoryNetwork::break_connection(const std::string& a, const std::string& b) {
  for (auto& [id, connection] : connections_) {
    const std::string& from = processes_[connection.from].address;
    if (!connection.closed &&
        ((from == a && connection.to_address == b) || (from == b && connection.to_address == a))) {
      reset(id, connection, "connection reset");
    }
  }
}

void MemoryNetwork::partition(const std::string& a, const std::string& b, Direction direction) {
  transmit_all();
  blocked_.insert({a, b});
  if (direction == Direction::both) {
    blocked_.insert({b, a});
  }
}

void MemoryNetwork::heal(const std::string& a, const std::string& b) {
  transmit_all();
  blocked_.erase({a, b});
  blocked_.erase({b, a});
  release_held();
}

void MemoryNetwork::heal() {
  transmit_all();
  blocked_.clear();
  release_held();
}

void MemoryNetwork::set_bandwidth(const std::string& a, const std::string& b,
                                  std::uint64_t bytes_a_second, Direction direction) {
  const std::size_t index = wire_index(a, b);
  if (index == wires_.size()) {
    wires_.push_back({.from = a, .to = b});
  }
  transmit(index);  // at the old pace until now
  wires_[index].bytes_a_second = bytes_a_second;
  transmit(index);
  if (direction == Direction::both) {
    set_bandwidth(b, a, bytes_a_second, Direction::one_way);
  }
}

std::uint64_t MemoryNetwork::bytes_sent(const std::string& a, const std::string& b) const {
  const std::size_t index = wire_index(a, b);
  return index == wires_.size() ? 0 : wires_[index].bytes_sent;
}

void MemoryNetwork::crash(const std::string& address) {
  const auto found = by_address_.find(address);
  if (found == by_address_.end()) {
    return;
  }
  const ProcessId process = found->second;
  by_address_.erase(found);
  processes_[process].transport = nullptr;
  processes_[process].parked.clear();
  for (auto& [id, connection] : connections_) {
    if (!connection.closed &&
        (connection.from == process || (connection.accepted && connection.to == process))) {
      reset(id, connection, "connection reset: the process is gone");
    }
  }
}

void MemoryNetwork::freeze(const std::string& address) {
  if (const auto found = by_address_.find(address); found != by_address_.end()) {
    processes_[found->second].frozen = true;
  }
}

void MemoryNetwork::thaw(const std::string& address) {
  const auto found = by_address_.find(address);
  if (found == by_address_.end() || !processes_[found->second].frozen) {
    return;
  }
  Process& process = processes_[found->second];
  process.frozen = false;
  for (const Event& event : std::exchange(process.parked, {})) {
    push(event.kind, event.subject, now_);
    if (event.kind == EventKind::tick && event.order == process.tick_order) {
      process.tick_order = last_order_;
    }
  }
}

base::Result<MemoryNetwork::ProcessId> MemoryNetwork::add_process(const std::string& address,
                                                                  MemoryProcess* transport) {
  if (by_address_.contains(address)) {
    return base::Error{base::Errc::address_in_use, address + " is in use; choose another port"};
  }
  const ProcessId process = processes_.size();
  processes_.push_back({.address = address, .transport = transport});
  by_address_[address] = process;
  ++attached_;
  return process;
}

void MemoryNetwork::remove_process(ProcessId process) {
  Process& gone = processes_[process];
  --attached_;
  if (std::exchange(gone.transport, nullptr) == nullptr) {
    return;  // it has crashed
  }
  by_address_.erase(gone.address);
  for (auto& [id, connection] : connections_) {
    if (!connection.closed && connection.accepted && connection.to == process) {
      // The end arrives after all earlier answers.
      while (!connection.back.unsent.empty()) {
        connection.back.unsent.pop_front();
        launch(connection.back, EventKind::back, id, now_);
      }
      connection.closed = true;
      connection.reason = "connection closed";
      connection.back.last_at = std::max(connection.back.last_at, now_ + delay());
      push(EventKind::broken, id, connection.back.last_at);
    }
  }
}

std::uint64_t MemoryNetwork::open(ProcessId from, Channel channel, const std::string& address,
                                  const std::string& key, base::TimePoint now) {
  now_ = std::max(now_, now);
  const std::uint64_t id = ++last_connection_;
  Connection& connection = connections_[id];
  connection.from = from;
  const auto alias = aliases_.find(address);
  connection.to_address = alias == aliases_.end() ? address : alias->second;
  connection.key = key;
  connection.channel = channel;
  push(EventKind::connect, id, now_ + delay());
  return id;
}

void MemoryNetwork::close(std::uint64_t id) {
  const auto found = connections_.find(id);
  if (found != connections_.end()) {
    found->second.closed = true;
    found->second.is_released = true;
    found->second.back.frames.clear();
    found->second.back.unsent.clear();
    forget_if_empty(id);
  }
}

Carrier::Write MemoryNetwork::write(std::uint64_t id, const Frame& frame, base::TimePoint now) {
  now_ = std::max(now_, now);
  const auto found = connections_.find(id);
  if (found == connections_.end() || found->second.closed) {
    return Carrier::Write::written;  // lost: the connection broke, and the report is on its way
  }
  Connection& connection = found->second;
  if (connection.forward.frames.size() >= options_.frames_in_flight_max) {
    connection.blocked = true;
    return Carrier::Write::full;
  }
  send(connection.forward, EventKind::forward, id, frame);
  return Carrier::Write::written;
}

Carrier::Write MemoryNetwork::answer(std::uint64_t id, const Frame& frame, base::TimePoint now) {
  now_ = std::max(now_, now);
  const auto found = connections_.find(id);
  if (found == connections_.end() || found->second.closed) {
    return Carrier::Write::gone;
  }
  send(found->second.back, EventKind::back, id, frame);
  return Carrier::Write::written;
}

void MemoryNetwork::ring(ProcessId process, base::TimePoint now) {
  now_ = std::max(now_, now);
  push(EventKind::attend, process, now_);
}

void MemoryNetwork::schedule_tick(ProcessId process, base::TimePoint at) {
  Process& ticked = processes_[process];
  if (at < ticked.tick_at) {
    ticked.tick_at = at;
    push(EventKind::tick, process, std::max(at, now_));
    ticked.tick_order = last_order_;
  }
}

void MemoryNetwork::push(EventKind kind, std::uint64_t subject, base::TimePoint at) {
  events_.push({.at = at, .order = ++last_order_, .kind = kind, .subject = subject});
}

void MemoryNetwork::send(Pipe& pipe, EventKind kind, std::uint64_t connection, const Frame& frame) {
  pipe.frames.push_back(frame);
  const Connection& ends = connections_.at(connection);
  const std::string& from = processes_[ends.from].address;
  const std::size_t index = kind == EventKind::forward ? wire_index(from, ends.to_address)
                                                       : wire_index(ends.to_address, from);
  if (index == wires_.size()) {
    launch(pipe, kind, connection, now_);
    return;
  }
  transmit(index);  // the frame has no share in the time before now
  pipe.unsent.push_back(frame->size() * parts_of_a_byte);
  wires_[index].pipes.emplace(connection, kind);
  wires_[index].bytes_sent += frame->size();
  transmit(index);
}

/// The last byte of a frame has left at this time.
void MemoryNetwork::launch(Pipe& pipe, EventKind kind, std::uint64_t connection,
                           base::TimePoint at) {
  pipe.last_at = std::max(pipe.last_at, at + delay());
  push(kind, connection, pipe.last_at);
}

/// The number of wires if there is none.
std::size_t MemoryNetwork::wire_index(const std::string& from, const std::string& to) const {
  const auto found = std::find_if(wires_.begin(), wires_.end(), [&](const Wire& wire) {
    return wire.from == from && wire.to == to;
  });
  return static_cast<std::size_t>(found - wires_.begin());
}

MemoryNetwork::Pipe& MemoryNetwork::pipe_of(std::uint64_t connection, EventKind kind) {
  Connection& found = connections_.at(connection);
  return kind == EventKind::forward ? found.forward : found.back;
}

/// When the next frame will have left, or time_never. Forgets the pipes that have nothing to send.
base::TimePoint MemoryNetwork::next_sent(Wire& wire) {
  std::erase_if(wire.pipes, [this](const auto& each) {
    return !connections_.contains(each.first) || pipe_of(each.first, each.second).unsent.empty();
  });
  if (wire.pipes.empty()) {
    return base::time_never;
  }
  if (wire.bytes_a_second == 0) {
    return wire.at;
  }
  if (is_held(wire.from, wire.to)) {
    return base::time_never;  // otherwise a partition would end with a burst above the limit
  }
  std::uint64_t least = UINT64_MAX;
  for (const auto& [connection, kind] : wire.pipes) {
    least = std::min(least, pipe_of(connection, kind).unsent.front());
  }
  const std::uint64_t time =
      (least * wire.pipes.size() + wire.bytes_a_second - 1) / wire.bytes_a_second;
  return wire.at + std::chrono::nanoseconds{static_cast<std::int64_t>(time)};
}

/// Sends what the wire can until now, and plans its next event.
void MemoryNetwork::transmit(std::size_t index) {
  Wire& wire = wires_[index];
  base::TimePoint next = next_sent(wire);
  while (next != base::time_never && (wire.at < now_ || next <= now_)) {
    const base::TimePoint until = std::min(next, now_);
    const auto time = static_cast<std::uint64_t>(std::chrono::nanoseconds{until - wire.at}.count());
    const std::uint64_t share =
        wire.bytes_a_second == 0 ? UINT64_MAX : time * wire.bytes_a_second / wire.pipes.size();
    for (const auto& [connection, kind] : wire.pipes) {
      Pipe& pipe = pipe_of(connection, kind);
      pipe.unsent.front() -= std::min(pipe.unsent.front(), share);
      if (pipe.unsent.front() == 0) {
        pipe.unsent.pop_front();
        launch(pipe, kind, connection, until);
      }
    }
    wire.at = until;
    next = next_sent(wire);
  }
  wire.at = now_;
  if (std::exchange(wire.planned_at, next) != next && next != base::time_never) {
    push(EventKind::sent, index, next);
  }
}

void MemoryNetwork::transmit_all() {
  for (std::size_t index = 0; index < wires_.size(); ++index) {
    transmit(index);
  }
}

void MemoryNetwork::deliver(const Event& event) {
  if (event.kind == EventKind::sent) {
    transmit(event.subject);
    return;
  }
  if (event.kind == EventKind::attend || event.kind == EventKind::tick) {
    deliver_to_process(event, event.subject);
    return;
  }
  const auto found = connections_.find(event.subject);
  if (found == connections_.end()) {
    return;
  }
  const Connection& connection = found->second;
  const bool is_forward = event.kind == EventKind::forward || event.kind == EventKind::connect;
  const std::string& from = processes_[connection.from].address;
  const bool held =
      event.kind != EventKind::writable &&
      (is_forward ? is_held(from, connection.to_address) : is_held(connection.to_address, from));
  if (held) {
    held_.push_back(event);
    return;
  }
  if (event.kind == EventKind::connect) {
    const auto target = by_address_.find(connection.to_address);
    deliver_to_process(event, target == by_address_.end() ? connection.from : target->second);
  } else {
    deliver_to_process(event, is_forward ? connection.to : connection.from);
  }
}

void MemoryNetwork::deliver_to_process(const Event& event, ProcessId id) {
  Process& process = processes_[id];
  if (process.frozen) {
    process.parked.push_back(event);
    return;
  }
  MemoryProcess* const transport = process.transport;
  if (event.kind == EventKind::attend || event.kind == EventKind::tick) {
    if (transport != nullptr && event.kind == EventKind::attend) {
      transport->attend();
    } else if (transport != nullptr && event.order == process.tick_order) {
      process.tick_at = base::time_never;
      transport->tick();
    }
    return;
  }
  Connection& connection = connections_.find(event.subject)->second;
  switch (event.kind) {
    case EventKind::connect: deliver_connect(event.subject, connection); return;
    case EventKind::forward: deliver_forward(event.subject, connection); return;
    case EventKind::opened:
      if (transport != nullptr && !connection.closed) {
        transport->opened(connection.channel);
      }
      return;
    case EventKind::back:
      if (!connection.back.frames.empty()) {
        const Frame frame = std::move(connection.back.frames.front());
        connection.back.frames.pop_front();
        if (transport != nullptr) {
          transport->channel_frame(connection.channel, frame);
        }
      }
      break;
    case EventKind::broken: {
      const std::string reason = connection.reason;
      connection.back.frames.clear();
      connection.back.unsent.clear();
      if (transport != nullptr) {
        transport->broken(connection.channel, reason);
      }
      break;
    }
    case EventKind::writable:
      if (transport != nullptr && !connection.closed) {
        transport->writable(connection.channel);
      }
      return;
    default: return;
  }
  forget_if_empty(event.subject);
}

void MemoryNetwork::deliver_connect(std::uint64_t id, Connection& connection) {
  if (connection.closed) {
    return;
  }
  const auto target = by_address_.find(connection.to_address);
  if (target == by_address_.end()) {
    connection.closed = true;
    connection.reason = "connection refused: no program listens at " + connection.to_address;
    push(EventKind::broken, id, now_ + delay());
    return;
  }
  connection.accepted = true;
  connection.to = target->second;
  connection.back.last_at = now_ + delay();
  push(EventKind::opened, id, connection.back.last_at);
}

void MemoryNetwork::deliver_forward(std::uint64_t id, Connection& connection) {
  if (connection.forward.frames.empty()) {
    return;  // lost when the connection broke
  }
  const Frame frame = std::move(connection.forward.frames.front());
  connection.forward.frames.pop_front();
  if (connection.blocked) {
    connection.blocked = false;
    push(EventKind::writable, id, now_);
  }
  if (MemoryProcess* const transport = processes_[connection.to].transport) {
    transport->connection_frame(id, connection.key, frame);
  }
  forget_if_empty(id);
}

void MemoryNetwork::reset(std::uint64_t id, Connection& connection, const std::string& reason) {
  for (Pipe* pipe : {&connection.forward, &connection.back}) {
    pipe->frames.resize(random_.below(pipe->frames.size() - pipe->unsent.size() + 1));
    pipe->unsent.clear();
  }
  connection.closed = true;
  connection.reason = reason;
  push(EventKind::broken, id, now_ + delay());
}

void MemoryNetwork::forget_if_empty(std::uint64_t id) {
  const auto found = connections_.find(id);
  if (found == connections_.end() || !found->second.closed ||
      !found->second.forward.frames.empty() || !found->second.back.frames.empty()) {
    return;
  }
  if (found->second.is_released || !is_alive(found->second.from)) {
    connections_.erase(found);
  }
}

void MemoryNetwork::release_held() {
  transmit_all();
  for (const Event& event : std::exchange(held_, {})) {
    push(event.kind, event.subject, now_ + delay());
  }
}

base::Duration MemoryNetwork::delay() {
  const auto range = static_cast<std::uint64_t>((options_.delay_max - options_.delay_min).count());
  return options_.delay_min + base::Duration{static_cast<std::int64_t>(random_.below(range + 1))};
}

}  // namespace troupe::transport

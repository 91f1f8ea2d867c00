#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <queue>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/random.hpp"
#include "transport/engine.hpp"

namespace troupe::transport {

/// What a MemoryNetwork reports to a process.
class MemoryProcess {
 public:
  virtual ~MemoryProcess() = default;
  virtual void opened(Channel channel) = 0;
  virtual void broken(Channel channel, const std::string& reason) = 0;
  virtual void writable(Channel channel) = 0;
  virtual void channel_frame(Channel channel, const Frame& frame) = 0;
  virtual void connection_frame(std::uint64_t connection, const std::string& key,
                                const Frame& frame) = 0;
  virtual void attend() = 0;
  virtual void tick() = 0;
};

struct MemoryNetworkOptions {
  base::Duration delay_min = std::chrono::microseconds{50};
  base::Duration delay_max = std::chrono::microseconds{500};
  std::size_t frames_in_flight_max = 16;  ///< for each connection; more are refused as `full`
  EngineOptions engine;
};

enum class Direction { one_way, both };

/// A simulated network with a simulated clock. Its connections keep the order, as TCP does, and
/// lose the frames in flight when they break. Equal seeds and calls give equal runs.
///
/// Not thread-safe: the network, its clock, its sinks and its links all run on one thread. Outlives
/// its transports.
class MemoryNetwork {
 public:
  MemoryNetwork(base::Random random, MemoryNetworkOptions options);
  ~MemoryNetwork();
  MemoryNetwork(const MemoryNetwork&) = delete;
  MemoryNetwork& operator=(const MemoryNetwork&) = delete;

  /// A process that listens at this address after it was started. All share one `clock`.
  [[nodiscard]] std::unique_ptr<Transport> make_transport(std::string address,
                                                          const base::Clock& clock);

  /// Connections to `other` lead to `address`, as with the name of a host.
  void add_alias(const std::string& other, const std::string& address) {
    aliases_[other] = address;
  }

  /// The time of the next event, or time_never.
  [[nodiscard]] base::TimePoint next_event() const;
  /// Delivers everything that is due and calls the sinks. Move the clock to `now` first.
  void run_until(base::TimePoint now);

  /// Breaks all connections between the two. Each loses a random number of its last frames in
  /// flight. New connections work at once.
  void break_connection(const std::string& a, const std::string& b);
  /// Holds all frames from `a` to `b`, or in both directions, until heal().
  void partition(const std::string& a, const std::string& b, Direction direction);
  void heal(const std::string& a, const std::string& b);
  void heal();
  /// Limits the bytes a second from `a` to `b`, or in each direction, also for frames that are
  /// under way. 0: no limit. Connections share it evenly, as with TCP: a frame waits only for the
  /// earlier ones of its own connection. The limit outlives processes and heal().
  void set_bandwidth(const std::string& a, const std::string& b, std::uint64_t bytes_a_second,
                     Direction direction);
  /// Kills a process. Its connections are reset, new ones are refused, and its sink is not called
  /// any more. A new transport may use the address.
  void crash(const std::string& address);
  /// Freezes a process: it sends nothing, receives nothing, and its timers stop.
  void freeze(const std::string& address);
  void thaw(const std::string& address);

  [[nodiscard]] std::uint64_t events_delivered() const { return events_delivered_; }
  /// Of the frames from `a` to `b`, since the first set_bandwidth() for that direction.
  [[nodiscard]] std::uint64_t bytes_sent(const std::string& a, const std::string& b) const;

 private:
  friend class MemoryClient;
  friend class MemoryTransport;
  using ProcessId = std::size_t;

  enum class EventKind { connect, opened, forward, back, broken, writable, attend, tick, sent };
  struct Event {
    base::TimePoint at;
    std::uint64_t order = 0;
    EventKind kind = EventKind::tick;
    std::uint64_t subject = 0;  // a connection; a process for attend and tick; a wire for sent

    auto operator<=>(const Event&) const = default;
  };
  struct Pipe {
    std::deque<Frame> frames;  // one event for each sent one is on its way and takes the first
    base::TimePoint last_at{};
    /// What is left to send of each of the last frames, in billionths of a byte.
    std::deque<std::uint64_t> unsent;
  };
  /// One direction between two addresses, whose bandwidth was set.
  struct Wire {
    std::string from;
    std::string to;
    std::uint64_t bytes_a_second = 0;
    std::uint64_t bytes_sent = 0;
    std::set<std::pair<std::uint64_t, EventKind>> pipes{};  // that may have unsent frames
    base::TimePoint at{};                                   // it has sent until then
    base::TimePoint planned_at = base::time_never;
  };
  struct Connection {
    ProcessId from = 0;
    ProcessId to = 0;
    std::string to_address;
    std::string key;  // that `from` showed
    Channel channel = 0;
    bool accepted = false;
    bool closed = false;
    bool is_released = false;  // `from` has closed it, or has heard of its end
    bool blocked = false;
    std::string reason;
    Pipe forward;
    Pipe back;
  };
  struct Process {
    std::string address;
    MemoryProcess* transport = nullptr;  // null after its end or crash
    bool frozen = false;
    base::TimePoint tick_at = base::time_never;
    std::uint64_t tick_order = 0;  // of the latest planned tick; earlier ones are ignored
    std::vector<Event> parked;
  };

  // for MemoryTransport and MemoryClient
  [[nodiscard]] base::Result<ProcessId> add_process(const std::string& address,
                                                    MemoryProcess* transport);
  void remove_process(ProcessId process);
  [[nodiscard]] bool is_alive(ProcessId process) const {
    return processes_[process].transport != nullptr;
  }
  /// Returns the number of the connection, which shows `key`.
  std::uint64_t open(ProcessId from, Channel channel, const std::string& address,
                     const std::string& key, base::TimePoint now);
  void close(std::uint64_t connection);
  Carrier::Write write(std::uint64_t connection, const Frame& frame, base::TimePoint now);
  Carrier::Write answer(std::uint64_t connection, const Frame& frame, base::TimePoint now);
  void ring(ProcessId process, base::TimePoint now);
  void schedule_tick(ProcessId process, base::TimePoint at);

  void push(EventKind kind, std::uint64_t subject, base::TimePoint at);
  void send(Pipe& pipe, EventKind kind, std::uint64_t connection, const Frame& frame);
  void launch(Pipe& pipe, EventKind kind, std::uint64_t connection, base::TimePoint at);
  [[nodiscard]] std::size_t wire_index(const std::string& from, const std::string& to) const;
  [[nodiscard]] Pipe& pipe_of(std::uint64_t connection, EventKind kind);
  [[nodiscard]] base::TimePoint next_sent(Wire& wire);
  void transmit(std::size_t index);
  void transmit_all();
  void deliver(const Event& event);
  void deliver_to_process(const Event& event, ProcessId process);
  void deliver_connect(std::uint64_t id, Connection& connection);
  void deliver_forward(std::uint64_t id, Connection& connection);
  void reset(std::uint64_t id, Connection& connection, const std::string& reason);
  void forget_if_empty(std::uint64_t id);
  void release_held();
  [[nodiscard]] bool is_held(const std::string& from, const std::string& to) const {
    return !blocked_.empty() && blocked_.contains({from, to});
  }
  [[nodiscard]] base::Duration delay();

  base::Random random_;
  const MemoryNetworkOptions options_;
  base::TimePoint now_{};
  std::uint64_t last_order_ = 0;
  std::uint64_t last_connection_ = 0;
  std::uint64_t events_delivered_ = 0;
  std::priority_queue<Event, std::vector<Event>, std::greater<>> events_;
  std::vector<Event> held_;  // by a partition
  std::deque<Process> processes_;
  std::size_t attached_ = 0;  // processes that were added and not removed, also crashed ones
  std::map<std::string, ProcessId> by_address_;
  std::map<std::string, std::string> aliases_;
  std::map<std::uint64_t, Connection> connections_;
  std::set<std::pair<std::string, std::string>> blocked_;
  std::vector<Wire> wires_;
};

}  // namespace troupe::transport

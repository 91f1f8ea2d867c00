#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>
#include <zmq.hpp>

#include "base/clock.hpp"
#include "transport/engine.hpp"
#include "transport/resolve.hpp"
#include "transport/zmq/epoll.hpp"
#include "transport/zmq/zmq_dealer.hpp"

namespace troupe::transport {

/// How many frames are read from a socket before others get their turn.
inline constexpr int frames_a_turn = 64;

/// The connections to other nodes: a DEALER socket for each channel of the engine. Resolves the
/// names of hosts.
///
/// For one thread at a time. `wake` is called on another thread when take_answers() has something
/// to do.
class ZmqOutbounds {
 public:
  /// The events of its sockets have numbers from `first_number` on.
  ZmqOutbounds(zmq::context_t& context, Epoll& epoll, std::uint64_t first_number,
               std::function<void()> wake)
      : context_(context), epoll_(epoll), first_number_(first_number), resolver_(std::move(wake)) {}

  /// For later connections. None: they are not encrypted.
  void set_keys(ConnectionKeys keys) { keys_ = std::move(keys); }

  // As the functions of Carrier.
  void open(Channel channel, const std::string& address);
  void close(Channel channel, int linger_ms);
  Carrier::Write write(Channel channel, const Frame& frame);
  void note_welcome(Channel channel);
  /// The addresses of this machine from which it is connected to the nodes of other machines.
  [[nodiscard]] std::set<std::string> sources() const;

  void take_answers();
  /// A socket has an event.
  void note(std::uint64_t number);
  /// Whether serve() has something to do.
  [[nodiscard]] bool has_news() const { return !touched_.empty(); }
  /// Gives the engine what has come.
  void serve(Engine& engine, base::TimePoint now);
  /// After writes: looks which sockets have news, and leaves that to the next serve().
  void look_for_news();
  /// Frees the sockets that were closed. They may still be in use during a call of the engine.
  void free_closed() { closed_.clear(); }
  void clear();

 private:
  struct Outbound {
    std::string address;
    std::string host;                   // numeric
    bool tries_other_key = false;
    bool is_welcomed = false;
    std::unique_ptr<ZmqDealer> dealer;  // none while the name is being resolved
    std::string failure;                // why the attempt could not start; not reported yet
    bool is_blocked = false;
    bool is_touched = false;   // ZMQ_EVENTS must be read again before sleeping
    bool has_changed = false;  // the monitor has events
    bool is_closed = false;
  };

  void serve(Channel channel, Outbound& outbound, Engine& engine, base::TimePoint now);
  [[nodiscard]] std::string choose_host(Channel channel, const Outbound& outbound,
                                        const std::vector<std::string>& hosts);
  void dial(Channel channel, Outbound& outbound, const std::string& host);
  [[nodiscard]] bool dial_with_other_key(Channel channel, Outbound& outbound);
  void remove_from_epoll(ZmqDealer& dealer);
  void touch(Channel channel, Outbound& outbound);

  zmq::context_t& context_;
  Epoll& epoll_;
  const std::uint64_t first_number_;
  Resolver resolver_;
  std::optional<ConnectionKeys> keys_;
  std::uint64_t dealers_ = 0;  ///< how many were made
  std::map<Channel, std::unique_ptr<Outbound>> outbounds_;
  std::map<std::string, std::uint64_t> turns_;  ///< by address, if its name has several hosts
  std::vector<Channel> touched_;
  std::vector<std::unique_ptr<Outbound>> closed_;
};

}  // namespace troupe::transport

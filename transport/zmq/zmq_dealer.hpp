#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <zmq.hpp>

#include "transport/engine.hpp"

namespace troupe::transport {

/// Sends a frame, without a copy if it is large. Returns false if the socket would block. Throws
/// zmq::error_t, with EHOSTUNREACH if a ROUTER's peer is gone.
bool send_frame(zmq::socket_t& socket, const Frame& frame);
/// Receives one part of a message. Returns false if there is none.
bool receive_part(zmq::socket_t& socket, zmq::message_t& part);
/// Receives one message into `frame`, and returns its bytes. A message of several parts has none.
std::optional<base::ByteView> receive_frame(zmq::socket_t& socket, zmq::message_t& frame);

/// What libzmq tells the monitor of a socket.
struct MonitorEvent {
  std::uint16_t kind = 0;
  std::uint32_t value = 0;
};
std::optional<MonitorEvent> receive_event(zmq::socket_t& monitor);

/// One attempt at an outbound connection: a DEALER socket and its monitor. It never reconnects by
/// itself. Owned by one thread. Throws zmq::error_t if a system call of libzmq fails.
class ZmqDealer {
 public:
  enum class Change { opened, broken };
  struct Event {
    Change change;
    std::string reason;
    base::Errc code = base::Errc::unavailable;  ///< refused if the keys do not fit
    bool was_cut_short = false;                 ///< the other side ended the handshake
  };

  /// `endpoint` has a numeric host. Without `keys` the connection is not encrypted.
  /// With `keeps_unread`, frames can still be read after a break, which only next_event() tells.
  ZmqDealer(zmq::context_t& context, const std::string& endpoint, std::uint64_t number,
            const std::optional<ConnectionKeys>& keys = {}, bool keeps_unread = false);
  ~ZmqDealer();
  ZmqDealer(const ZmqDealer&) = delete;
  ZmqDealer& operator=(const ZmqDealer&) = delete;

  [[nodiscard]] zmq::socket_t& socket() { return socket_; }
  [[nodiscard]] zmq::socket_t& monitor() { return monitor_; }
  /// The next event of the connection, if there is one.
  [[nodiscard]] std::optional<Event> next_event();
  [[nodiscard]] bool was_opened() const { return opened_; }
  /// How long closing may wait for queued frames to be written. Default: 0.
  void set_linger(int linger_ms) { socket_.set(zmq::sockopt::linger, linger_ms); }

 private:
  [[nodiscard]] Event failed_handshake(std::uint16_t kind, std::uint32_t value) const;

  zmq::socket_t socket_;
  zmq::socket_t monitor_;
  bool has_keys_ = false;
  bool opened_ = false;
};

}  // namespace troupe::transport

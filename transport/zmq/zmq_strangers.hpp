#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>
#include <zmq.hpp>

#include "base/clock.hpp"

namespace troupe::transport {

/// Does what libzmq cannot: it tells which inbound connections have ended, and closes those that
/// nobody needs. These are the ones on which no hello was accepted in time, and those that were
/// dismissed. It knows their descriptors from the events of the ROUTER socket.
///
/// Owned by one thread. Throws zmq::error_t if a system call of libzmq fails.
class ZmqStrangers {
 public:
  struct Options {
    base::Duration hello_timeout;
    std::size_t strangers_max;  ///< connections without a hello; one more closes the oldest
  };
  /// So long a dismissed peer may read why.
  static constexpr base::Duration farewell = std::chrono::milliseconds{500};

  /// For a socket that is not bound yet.
  ZmqStrangers(zmq::context_t& context, zmq::socket_t& router, Options options);
  ~ZmqStrangers();
  ZmqStrangers(const ZmqStrangers&) = delete;
  ZmqStrangers& operator=(const ZmqStrangers&) = delete;

  [[nodiscard]] zmq::socket_t& events() { return events_; }
  /// Reads the events and closes what is due. Returns the time of the next call.
  base::TimePoint look(base::TimePoint now);
  /// Keeps the connection on which this message, a hello, has arrived.
  void welcome(const std::string& connection, const zmq::message_t& hello, base::TimePoint now);
  void dismiss(const std::string& connection, base::TimePoint now);
  /// The welcomed connections that have ended since the last call. All their messages can be read
  /// from the ROUTER socket by now.
  [[nodiscard]] std::vector<std::string> take_ended() { return std::exchange(ended_, {}); }
  /// The system holds back what is written to the connection, until shortly after the next look().
  void cork(const std::string& connection);

 private:
  using Descriptor = int;

  void take_events(base::TimePoint now);
  void opened(Descriptor descriptor, base::TimePoint now);
  void closed(Descriptor descriptor);
  void close_oldest();
  [[nodiscard]] bool is_connection(Descriptor descriptor) const;
  void end_connection(Descriptor descriptor) const;

  void* const router_;  // it may be moved, but outlives this object
  const Options options_;
  zmq::socket_t events_;
  std::map<Descriptor, base::TimePoint> close_at_;
  std::map<std::string, Descriptor> guests_;  // by connection
  std::map<Descriptor, std::string> connections_;
  std::vector<std::string> ended_;
  /// Guests whose hello came before the event that they were accepted, and until when it may come.
  std::map<Descriptor, base::TimePoint> unannounced_;
  std::map<Descriptor, base::TimePoint> corked_until_;
};

}  // namespace troupe::transport

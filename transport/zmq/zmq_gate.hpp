#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <zmq.hpp>

#include "transport/keys/refusal_budget.hpp"

namespace troupe::transport {

/// Answers libzmq when it asks whether the holder of a key may connect (ZeroMQ RFC 27). Without an
/// answering socket libzmq accepts every key, so create it before the first bind of its context.
/// Each accepted connection gets its public key as its User-Id.
///
/// Owned by one thread. Throws zmq::error_t if a system call of libzmq fails.
class ZmqGate {
 public:
  explicit ZmqGate(zmq::context_t& context);

  [[nodiscard]] zmq::socket_t& socket() { return socket_; }
  /// Answers all that wait. `allows` gets the public key in Z85.
  void answer(const std::function<bool(std::string_view key)>& allows, base::TimePoint now);

 private:
  zmq::socket_t socket_;
  std::set<std::string> told_keys_;  ///< those that have a line in this period
  RefusalBudget lines_;
};

/// The public key that the sender of a received message has proved to own, in Z85; or empty.
[[nodiscard]] std::string key_of_sender(const zmq::message_t& message);

}  // namespace troupe::transport

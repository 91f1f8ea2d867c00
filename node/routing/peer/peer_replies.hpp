#pragma once

#include <atomic>
#include <cstddef>
#include <deque>

#include "actors/message/envelope.hpp"
#include "base/bytes.hpp"
#include "base/mutex.hpp"
#include "base/outcome.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

/// Sends replies, failures and receipts to one peer, so that every asker there gets an answer. If
/// the link is full, answers wait here until it drains. A reply that is too large, or has no room
/// here, is replaced by a failure at once.
///
/// Thread-safe. Holds its lock while it calls the link, so that answers stay in order. Holds at
/// most `bytes_max` of replies. Failures and receipts are small and may exceed it.
class PeerReplies {
 public:
  explicit PeerReplies(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Returns accepted or node_lost.
  base::Outcome send(const actors::MessageBlock& reply, transport::Link& link)
      TROUPE_EXCLUDES(mutex_);
  /// Sends a small record in the same way.
  base::Outcome send_record(base::Bytes record, transport::Link& link) TROUPE_EXCLUDES(mutex_) {
    return send(record, nullptr, link);
  }
  /// Sends to a client. Does not wait for room: if the link is full, a large reply is replaced by a
  /// failure. Returns false if that has found no room either.
  static bool send_to_client(const actors::MessageBlock& reply, transport::Link& link);
  /// Sends waiting answers until the link is full.
  void send_waiting(transport::Link& link) TROUPE_EXCLUDES(mutex_);
  /// Drops everything, because the peer was lost.
  void drop() TROUPE_EXCLUDES(mutex_);
  /// The number of waiting answers.
  [[nodiscard]] std::size_t waiting() const TROUPE_EXCLUDES(mutex_);

 private:
  base::Outcome send(base::Bytes& record, const actors::MessageBlock* reply, transport::Link& link)
      TROUPE_EXCLUDES(mutex_);

  const std::size_t bytes_max_;
  mutable base::Mutex mutex_;
  std::deque<base::Bytes> waiting_ TROUPE_GUARDED_BY(mutex_);
  std::size_t bytes_ TROUPE_GUARDED_BY(mutex_) = 0;
  /// Whether answers wait. Can be read without the lock.
  std::atomic<bool> has_waiting_{false};
};

}  // namespace troupe::node

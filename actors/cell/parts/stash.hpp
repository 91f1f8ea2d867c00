#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include "actors/actor.hpp"
#include "actors/message/envelope.hpp"

namespace troupe::actors {

/// The messages that an actor has put aside, in their order; see Actor::stash().
///
/// Belongs to the actor's turn. Survives restarts.
class Stash {
 public:
  /// `bytes_max`: 0 for no bound.
  void set_max(std::uint32_t messages_max, std::size_t bytes_max);
  /// False: the stash is full, and the caller keeps the message.
  [[nodiscard]] bool add(Envelope& message);

  /// It is handled next. There is always room.
  void put_first(Envelope message);
  /// It is handled after those that are to be handled next. There is always room.
  void put_next(Envelope message);
  [[nodiscard]] std::size_t size() const { return messages_.size(); }
  /// The messages that are in the stash now are to be handled next.
  void unstash_all() { next_ = messages_.size(); }
  [[nodiscard]] bool is_empty() const { return messages_.empty(); }
  [[nodiscard]] bool has_next() const { return next_ != 0; }
  [[nodiscard]] const MessageBlock& front() const { return *messages_.front(); }
  [[nodiscard]] Envelope take_next();
  [[nodiscard]] std::deque<Envelope> take_all();

 private:
  [[nodiscard]] std::size_t counted_bytes_of(const MessageBlock& message) const;

  std::deque<Envelope> messages_;
  /// So many of them, from the front, are to be handled next.
  std::size_t next_ = 0;
  std::uint32_t messages_max_ = stash_max_default;
  /// Counted only if there is a bound.
  std::size_t bytes_ = 0;
  std::size_t bytes_max_ = 0;
};

}  // namespace troupe::actors

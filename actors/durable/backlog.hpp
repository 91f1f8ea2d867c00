#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/durable/work_owner.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/message/envelope.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

/// A function that runs in the place of a message.
struct HeldCall {
  BlockFunction<void()> function;
};
[[nodiscard]] inline Envelope held_call(BlockFunction<void()> function) {
  return Envelope::of(BlockKind::control, local_type<HeldCall>, HeldCall{std::move(function)});
}

/// Sends messages whose sender was told `accepted` already. A message for which the receiver has no
/// room waits here, and later ones to that receiver wait behind it.
///
/// Belongs to the turn of one actor. Refuses nothing: its owner stops accepting at is_full().
class Backlog {
 public:
  static constexpr std::size_t messages_max = 10'000;

  /// `on_progress` is called in the actor's turn after messages have left. It may destroy this.
  Backlog(WorkOwner& owner, std::function<void()> on_progress);
  /// Makes dead letters of what still waits.
  ~Backlog();
  Backlog(const Backlog&) = delete;
  Backlog& operator=(const Backlog&) = delete;

  /// Also takes a held_call().
  void send(const AnyRef& to, Envelope message);
  /// The actor ends, and its receivers may be waiting for that. From now on messages exceed the
  /// bounds of mailboxes, and wait only for a full link.
  void hurry();
  void drop(const std::string& why);
  /// What the actor has sent to itself, and its mailbox has refused because it stops.
  [[nodiscard]] std::vector<Envelope> take_own() { return std::exchange(own_, {}); }

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool is_full() const { return size_ >= messages_max; }
  [[nodiscard]] bool waits_for(const AnyRef& to) const { return by_receiver_.contains(key_of(to)); }

 private:
  struct Line {
    AnyRef to;
    BlockList<Envelope> messages{};
  };
  using Key = std::pair<const MessageSink*, std::uint64_t>;

  [[nodiscard]] static Key key_of(const AnyRef& to) { return {to.sink(), to.id().value}; }
  [[nodiscard]] bool try_send(const AnyRef& to, Envelope& message);
  void bury(const AnyRef& to, Envelope message, base::Outcome outcome, const std::string& why);
  void send_waiting();
  void retry_later();
  void retry();

  WorkOwner& owner_;
  const std::function<void()> on_progress_;
  BlockList<Line> lines_;  ///< not by address, so that a seeded run repeats
  BlockMap<Key, Line*> by_receiver_;
  std::vector<Envelope> own_;
  std::size_t size_ = 0;
  bool hurries_ = false;
  base::Duration pause_{};
  std::shared_ptr<char> timer_;  ///< exists while a retry is to come
};

}  // namespace troupe::actors

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "actors/message/envelope.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

class LaneGaps;

/// What happens to a message when the mailbox is full. A dropped message becomes a dead letter
/// (`mailbox_full`), and its asker gets not_run.
enum class Overflow : std::uint8_t {
  wait,         ///< tell() returns mailbox_full, and `co_await send` waits
  drop_newest,  ///< drops the newest message in the mailbox and takes the new one
  drop_oldest,  ///< drops the oldest message in the mailbox and takes the new one
};

/// The limits and the order of a mailbox. The defaults cost nothing.
struct MailboxPolicy {
  std::uint32_t messages_max = 10'000;
  /// The size of all messages together, including their strings and lists. 0: no such limit. A
  /// larger message is always refused.
  std::size_t bytes_max = 0;
  Overflow overflow = Overflow::wait;
  /// Whether messages with a higher `static constexpr int priority` come first (default 0, from
  /// -128 to 127). Messages of the same priority keep their order. The lowest priority is dropped
  /// first.
  bool by_priority = false;
};

/// The user lane of a mailbox with a policy: one queue for each priority, under a lock.
///
/// Thread-safe, but pop() belongs to the actor's turn. Owns its messages. Never blocks.
class PolicyLane {
 public:
  /// Returns the priority of a message type, by its number.
  using PriorityOf = int (*)(std::uint32_t type_id);

  PolicyLane();
  ~PolicyLane();
  PolicyLane(const PolicyLane&) = delete;
  PolicyLane& operator=(const PolicyLane&) = delete;

  /// Must be called before the actor takes its first message.
  void configure(const MailboxPolicy& policy, PriorityOf priority_of);

  /// Returns false if there is no room; the block then stays with the caller. `dropped` gets the
  /// messages that were removed to make room; the caller owns them.
  [[nodiscard]] bool push(MessageBlock* block, std::vector<MessageBlock*>& dropped);
  /// Takes the block as one that fills `reserved` places. With Overflow::wait it returns false only
  /// if the block alone is larger than bytes_max; otherwise it works like push().
  [[nodiscard]] bool push_reserved(MessageBlock* block, std::uint32_t reserved,
                                   std::vector<MessageBlock*>& dropped);
  /// For a dropped block that must not be lost. With drop_newest, queues it again beyond the bound.
  /// Otherwise returns false: the block was the oldest, so its place is ahead of the lane.
  [[nodiscard]] bool put_back(MessageBlock* block);
  /// As BasicMailbox::reserve(); a place also stands for `place_bytes`. A lane that drops messages
  /// always has all places.
  [[nodiscard]] std::uint32_t reserve(std::uint32_t wanted);
  /// Gives up to so many reserved places back, and returns their number.
  [[nodiscard]] std::uint32_t release(std::uint32_t places);
  /// Removes the next message. Empty if there is none. If messages of a topic were dropped before
  /// it, it comes in a MessagePair with their Missed.
  [[nodiscard]] Envelope pop();
  /// Of all messages, if they have a bound. Otherwise 0.
  [[nodiscard]] std::size_t bytes() const;
  [[nodiscard]] std::uint32_t size() const { return size_.load(std::memory_order_seq_cst); }
  [[nodiscard]] bool is_full() const;
  /// How many messages have ever come, and how many have left.
  [[nodiscard]] std::uint64_t added() const;
  [[nodiscard]] std::uint64_t removed() const;
  /// What removed() will be when a sender's messages among the `first` that were added have left,
  /// unless others overtake them. 0 if there is none.
  [[nodiscard]] std::uint64_t end_of(base::ActorId sender, std::uint64_t first);
  /// Whether a sender may wait for room for a message of this size.
  [[nodiscard]] bool may_wait(std::size_t bytes) const;

 private:
  struct Queued {
    MessageBlock* block = nullptr;
    std::size_t bytes = 0;
    std::uint64_t number = 0;
  };
  /// The messages of one priority.
  struct Level {
    std::deque<Queued> messages;
    /// Sender and number of the first messages. Only end_of() adds to it.
    std::set<std::pair<base::ActorId, std::uint64_t>> by_sender;
    std::size_t bytes = 0;
  };
  using Levels = std::map<int, Level, std::greater<>>;
  void add(MessageBlock* block, std::size_t bytes) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] int priority(const MessageBlock& block) const TROUPE_REQUIRES(mutex_);
  [[nodiscard]] bool has_room(std::size_t bytes) const TROUPE_REQUIRES(mutex_);
  [[nodiscard]] bool can_make_room(std::size_t bytes, int priority) const TROUPE_REQUIRES(mutex_);
  [[nodiscard]] MessageBlock* take(Levels::iterator level, bool is_first) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] MessageBlock* drop_one() TROUPE_REQUIRES(mutex_);

  mutable base::Mutex mutex_;
  /// Made when the first message of a topic is dropped.
  std::unique_ptr<LaneGaps> gaps_ TROUPE_GUARDED_BY(mutex_);
  MailboxPolicy policy_ TROUPE_GUARDED_BY(mutex_);
  PriorityOf priority_of_ TROUPE_GUARDED_BY(mutex_) = nullptr;
  /// The highest priority comes first. No level is empty.
  Levels levels_ TROUPE_GUARDED_BY(mutex_);
  std::size_t bytes_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint64_t added_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint32_t reserved_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::atomic<std::uint32_t> size_{0};
};

/// The size of a message, including memory that its value owns.
[[nodiscard]] std::size_t bytes_of(const MessageBlock& block);

}  // namespace troupe::actors

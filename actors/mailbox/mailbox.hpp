#pragma once

#include <algorithm>
#include <cstdint>

#include "actors/message/envelope.hpp"
#include "actors/scheduler/atomics.hpp"

namespace troupe::actors {

/// The queue of an actor. It has a bounded lane for users' messages, and an unbounded control lane,
/// which no limit of the user lane affects.
///
/// Thread-safe: any thread may call push() and push_control(). Everything else belongs to the
/// actor's turn. Owns its messages. A full mailbox refuses a message; it never blocks.
///
/// The user lane is a linked list; a push needs one atomic exchange. The message being handled
/// remains its head. So one compare-and-swap finds out that nothing has arrived, and makes the
/// actor idle (after Pony's message queue: Clebsch and Drossopoulou, OOPSLA 2013).
///
/// Invariants
///   1. tail_ is `idle` (empty, and the actor does not run), `empty` (empty, and the actor runs),
///      or the last block. A thread that replaces `idle` must schedule the actor.
///   2. A producer that replaced `idle` or `empty` publishes its block in head_. Any other producer
///      links its block behind the one that it replaced. So each block can soon be reached.
///   3. Otherwise head_ belongs to the consumer. It is null before tail_ becomes `idle` or `empty`.
///      `handled_` means that the head was handled and must still be unlinked.
///   4. pushed_ - consumed_ is the number of places that are taken, with one exception: a producer
///      that replaces `idle` at its first attempt does not count its block. That place is kept free
///      by first_is_uncounted_, which is set while the lane is `idle`, and while its head is such a
///      block. limit_ is messages_max_ - 1 plus an earlier value of consumed_. Below it there is
///      certainly room.
///   5. reserved_ of the taken places hold no block of their own: a sender has reserved them, or a
///      large block takes them beside its own.
///   6. Data that producers write with every message lies before the data of the consumer.
template <class Block, class Atomics = StdAtomics>
class BasicMailbox {
  template <class T>
  using Atomic = typename Atomics::template Atomic<T>;

 public:
  enum class Push { wake, queued, full };

  static constexpr std::uint32_t messages_limit = 1U << 30U;

  explicit BasicMailbox(std::uint32_t messages_max)
      : limit_(messages_max - 1), messages_max_(messages_max) {}
  ~BasicMailbox();
  BasicMailbox(const BasicMailbox&) = delete;
  BasicMailbox& operator=(const BasicMailbox&) = delete;

  /// Takes the block unless the mailbox is full. After `wake`, the caller must schedule the actor.
  [[nodiscard]] Push push(Block* block);
  /// Reserves up to `wanted` places for push_reserved(): at most half of the free ones, and never
  /// more than half of all. Returns their number. Thread-safe.
  [[nodiscard]] std::uint32_t reserve(std::uint32_t wanted);
  /// Gives reserved places back. Thread-safe.
  void release(std::uint32_t places);
  /// Always takes the block, which fills places_of(*block) places: first `reserved` places of the
  /// caller, and then others, even in a full mailbox. Thread-safe, as push().
  /// Precondition: `reserved` is not more than the block needs.
  [[nodiscard]] Push push_reserved(Block* block, std::uint32_t reserved);
  /// The same for `count` linked blocks, each of which fills one place. The last one has no next.
  [[nodiscard]] Push push_reserved(Block* first, Block* last, std::uint32_t count,
                                   std::uint32_t reserved);
  /// Always takes the block. If it returns true, the caller must schedule the actor.
  [[nodiscard]] bool push_control(Block* block);
  /// Gives an idle actor a turn, or tells it of work outside of both lanes. If it returns true, the
  /// caller must schedule the actor.
  [[nodiscard]] bool wake();

  /// The oldest message. It stays in the mailbox until done() or detach(). Null if there is none,
  /// or if its sender has not linked it yet.
  [[nodiscard]] Block* front();
  /// Destroys the message that front() returned.
  void done();
  /// Removes the message that front() returned. The caller owns it.
  [[nodiscard]] Block* detach();
  /// Calls `visit` with each message that is in the user lane now, behind `after`, or from the front
  /// if that is null. `after` must not have been consumed. From then on each of these messages adds
  /// its places to consumed().
  template <class Visit>
  void visit_behind(const Block* after, Visit&& visit);
  /// The address of the last message, only to compare. Thread-safe.
  [[nodiscard]] const void* last() const { return tail_.load(std::memory_order_relaxed); }
  /// A count of the places of messages that have left. It goes round.
  [[nodiscard]] std::uint32_t consumed() const { return consumed_.load(std::memory_order_relaxed); }
  /// Whether the user lane has no message. Unlike front(), it sees those that are not linked yet.
  [[nodiscard]] bool is_empty() const {
    const Block* const last = tail_.load(std::memory_order_acquire);
    return last == empty() || (handled_ && last == head_.load(std::memory_order_relaxed));
  }
  /// Removes the oldest control message, or returns null. The caller owns it.
  [[nodiscard]] Block* pop_control();
  [[nodiscard]] bool has_control() const { return control_head_ != nullptr || control_came(); }
  /// Whether a control message waits in the part that producers write. May also be called after
  /// another thread has taken over the turn.
  [[nodiscard]] bool control_came() const {
    return control_.load(std::memory_order_seq_cst) != nullptr;
  }
  /// Ends the turn. Returns true if the actor is now idle and the next push wakes it. Returns false
  /// if there is more to do. `has_more` reports work outside of the mailbox. It is called when the
  /// next push would already wake the actor, and so may read only atomics.
  template <class HasMore>
  [[nodiscard]] bool try_idle(HasMore&& has_more);
  [[nodiscard]] bool try_idle() {
    return try_idle([] { return false; });
  }

  /// The number of messages in the user lane. Exact while no thread pushes. Thread-safe.
  [[nodiscard]] std::uint32_t size() const {
    // In this order, because a message is pushed before it is consumed.
    const std::uint32_t consumed = consumed_.load(std::memory_order_acquire);
    const std::uint32_t reserved = reserved_.load(std::memory_order_acquire);
    const std::uint32_t counted = pushed_.load(std::memory_order_acquire) - consumed - reserved;
    const bool has_uncounted = first_is_uncounted_.load(std::memory_order_relaxed) &&
                               tail_.load(std::memory_order_relaxed) != idle();
    // Below 0 while another thread changes both counts.
    return (static_cast<std::int32_t>(counted) < 0 ? 0 : counted) + (has_uncounted ? 1 : 0);
  }
  [[nodiscard]] std::uint32_t messages_max() const {
    return messages_max_.load(std::memory_order_relaxed);
  }
  /// For later pushes. From 1 to messages_limit. Thread-safe.
  void set_messages_max(std::uint32_t messages_max) {
    messages_max_.store(messages_max, std::memory_order_relaxed);
    limit_.store(consumed_.load(std::memory_order_acquire) + messages_max - 1,
                 std::memory_order_relaxed);
  }

 private:
  static Block* idle() { return reinterpret_cast<Block*>(std::uintptr_t{1}); }
  static Block* empty() { return nullptr; }
  Push append(Block* first, Block* last);
  bool has_room(std::uint32_t place);
  void count_consumed(Block* block);

  Atomic<Block*> tail_{idle()};
  Atomic<std::uint32_t> pushed_{0};
  Atomic<std::uint32_t> limit_;
  Atomic<std::uint32_t> messages_max_;
  Atomic<std::uint32_t> reserved_{0};
  Atomic<Block*> head_{nullptr};
  Atomic<Block*> control_{nullptr};
  Block* control_head_ = nullptr;
  Atomic<std::uint32_t> consumed_{0};
  /// Written by the consumer. Also by a thread that replaces `idle` by anything but an uncounted
  /// block, before it schedules the actor.
  Atomic<bool> first_is_uncounted_{true};
  bool handled_ = false;
};

using Mailbox = BasicMailbox<MessageBlock>;

/// Where a mailbox has ended at some moment, whether it has a policy or not.
struct MailboxEnd {
  const void* last = nullptr;  ///< Mailbox::last()
  std::uint64_t added = 0;     ///< PolicyLane::added()
};

template <class Block, class Atomics>
BasicMailbox<Block, Atomics>::~BasicMailbox() {
  while (Block* block = pop_control()) {
    destroy_block(block);
  }
  while (front() != nullptr) {
    done();
  }
  if (Block* head = head_.load(std::memory_order_relaxed)) {
    destroy_block(head);
  }
}

template <class Block, class Atomics>
inline typename BasicMailbox<Block, Atomics>::Push BasicMailbox<Block, Atomics>::push(
    Block* block) {
  block->next.store(nullptr, std::memory_order_relaxed);
  Block* before = tail_.load(std::memory_order_relaxed);
  if (before == idle() &&
      tail_.compare_exchange_strong(before, block, std::memory_order_acq_rel,
                                    std::memory_order_relaxed)) {
    head_.store(block, std::memory_order_release);  // pairs with the acquire in front()
    return Push::wake;
  }
  const std::uint32_t place = pushed_.fetch_add(1, std::memory_order_relaxed);
  if (static_cast<std::int32_t>(place - limit_.load(std::memory_order_relaxed)) >= 0 &&
      !has_room(place)) [[unlikely]] {
    pushed_.fetch_sub(1, std::memory_order_relaxed);
    return Push::full;
  }
  return append(block, block);
}

/// Adds linked blocks whose places are counted.
template <class Block, class Atomics>
inline typename BasicMailbox<Block, Atomics>::Push BasicMailbox<Block, Atomics>::append(
    Block* first, Block* last) {
  Block* before = tail_.exchange(last, std::memory_order_acq_rel);
  if (before == idle() || before == empty()) {
    if (before == idle()) {
      first_is_uncounted_.store(false, std::memory_order_relaxed);
    }
    head_.store(first, std::memory_order_release);  // pairs with the acquire in front()
    return before == idle() ? Push::wake : Push::queued;
  }
  before->next.store(first, std::memory_order_release);  // pairs with the acquire in front()
  return Push::queued;
}

template <class Block, class Atomics>
bool BasicMailbox<Block, Atomics>::has_room(std::uint32_t place) {
  const std::uint32_t consumed = consumed_.load(std::memory_order_acquire);
  const std::uint32_t limit = consumed + messages_max() - 1;
  limit_.store(limit, std::memory_order_relaxed);
  const std::uint32_t last = first_is_uncounted_.load(std::memory_order_relaxed) ? 0 : 1;
  return static_cast<std::int32_t>(place - (limit + last)) < 0;
}

template <class Block, class Atomics>
std::uint32_t BasicMailbox<Block, Atomics>::reserve(std::uint32_t wanted) {
  const std::uint32_t all = messages_max();
  std::uint32_t reserved = reserved_.load(std::memory_order_relaxed);
  std::uint32_t allowed = 0;
  do {
    // Rounded up. So a mailbox with one place can have two messages: see invariant 4.
    const std::uint32_t reserved_max = (all + 1) / 2;
    if (reserved >= reserved_max) {
      return 0;
    }
    allowed = std::min(wanted, reserved_max - reserved);
  } while (!reserved_.compare_exchange_weak(reserved, reserved + allowed, std::memory_order_relaxed,
                                            std::memory_order_relaxed));
  std::uint32_t pushed = pushed_.load(std::memory_order_relaxed);
  std::uint32_t taken = 0;
  do {
    const std::uint32_t first = first_is_uncounted_.load(std::memory_order_relaxed) ? 1 : 0;
    const std::uint32_t free = consumed_.load(std::memory_order_acquire) + all - first - pushed;
    taken = static_cast<std::int32_t>(free) <= 0 ? 0 : std::min(allowed, (free + 1) / 2);
  } while (taken != 0 &&
           !pushed_.compare_exchange_weak(pushed, pushed + taken, std::memory_order_relaxed,
                                          std::memory_order_relaxed));
  if (taken != allowed) {
    reserved_.fetch_sub(allowed - taken, std::memory_order_relaxed);
  }
  return taken;
}

template <class Block, class Atomics>
void BasicMailbox<Block, Atomics>::release(std::uint32_t places) {
  reserved_.fetch_sub(places, std::memory_order_relaxed);
  pushed_.fetch_sub(places, std::memory_order_relaxed);
}

template <class Block, class Atomics>
inline typename BasicMailbox<Block, Atomics>::Push BasicMailbox<Block, Atomics>::push_reserved(
    Block* block, std::uint32_t reserved) {
  block->next.store(nullptr, std::memory_order_relaxed);
  const std::uint32_t places = places_of(*block);
  if (places != reserved) {
    pushed_.fetch_add(places - reserved, std::memory_order_relaxed);
  }
  if (places - 1 != reserved) {
    reserved_.fetch_add(places - 1 - reserved, std::memory_order_relaxed);
  }
  return append(block, block);
}

template <class Block, class Atomics>
typename BasicMailbox<Block, Atomics>::Push BasicMailbox<Block, Atomics>::push_reserved(
    Block* first, Block* last, std::uint32_t count, std::uint32_t reserved) {
  if (count != reserved) {
    pushed_.fetch_add(count - reserved, std::memory_order_relaxed);
  }
  if (reserved != 0) {
    reserved_.fetch_sub(reserved, std::memory_order_relaxed);
  }
  return append(first, last);
}

template <class Block, class Atomics>
bool BasicMailbox<Block, Atomics>::push_control(Block* block) {
  Block* before = control_.load(std::memory_order_relaxed);
  do {
    block->next.store(before, std::memory_order_relaxed);
    // seq_cst with the load of tail_ in wake() and with try_idle(): at least one side sees the
    // other.
  } while (!control_.compare_exchange_weak(before, block, std::memory_order_seq_cst,
                                           std::memory_order_relaxed));
  return wake();
}

template <class Block, class Atomics>
bool BasicMailbox<Block, Atomics>::wake() {
  Block* expected = idle();
  if (tail_.load(std::memory_order_seq_cst) != expected ||
      !tail_.compare_exchange_strong(expected, empty(), std::memory_order_seq_cst)) {
    return false;
  }
  first_is_uncounted_.store(false, std::memory_order_relaxed);
  return true;
}

template <class Block, class Atomics>
[[gnu::always_inline]] inline Block* BasicMailbox<Block, Atomics>::front() {
  Block* head = head_.load(std::memory_order_acquire);
  if (!handled_) {
    return head;
  }
  Block* next = head->next.load(std::memory_order_acquire);
  if (next != nullptr) {
    head_.store(next, std::memory_order_relaxed);
    handled_ = false;
    destroy_block(head);
  }
  return next;
}

template <class Block, class Atomics>
[[gnu::always_inline]] inline void BasicMailbox<Block, Atomics>::done() {
  handled_ = true;
  count_consumed(head_.load(std::memory_order_relaxed));
}

template <class Block, class Atomics>
[[gnu::always_inline]] inline void BasicMailbox<Block, Atomics>::count_consumed(Block* block) {
  if (first_is_uncounted_.load(std::memory_order_relaxed)) {
    first_is_uncounted_.store(false, std::memory_order_release);
    return;
  }
  const std::uint32_t places = places_of(*block);
  if (places != 1) [[unlikely]] {
    reserved_.fetch_sub(places - 1, std::memory_order_relaxed);
  }
  consumed_.store(consumed_.load(std::memory_order_relaxed) + places, std::memory_order_release);
}

template <class Block, class Atomics>
Block* BasicMailbox<Block, Atomics>::detach() {
  Block* taken = head_.load(std::memory_order_relaxed);
  count_consumed(taken);
  taken->is_large = false;
  Block* next = taken->next.load(std::memory_order_acquire);
  if (next == nullptr) {
    head_.store(nullptr, std::memory_order_relaxed);
    Block* expected = taken;
    if (tail_.compare_exchange_strong(expected, empty(), std::memory_order_acq_rel)) {
      return taken;
    }
    // A producer has replaced tail_ and links its block next. That takes a few instructions.
    while ((next = taken->next.load(std::memory_order_acquire)) == nullptr) {
    }
  }
  head_.store(next, std::memory_order_relaxed);
  return taken;
}

template <class Block, class Atomics>
template <class Visit>
void BasicMailbox<Block, Atomics>::visit_behind(const Block* after, Visit&& visit) {
  if (is_empty()) {
    return;
  }
  if (first_is_uncounted_.load(std::memory_order_relaxed)) {  // see invariant 4
    first_is_uncounted_.store(false, std::memory_order_relaxed);
    pushed_.fetch_add(1, std::memory_order_relaxed);
  }
  for (const Block* const last = tail_.load(std::memory_order_acquire); after != last;) {
    // Null while a producer is about to link its block; see invariant 2.
    if (const Block* next = after != nullptr ? after->next.load(std::memory_order_acquire) : front()) {
      visit(*next);
      after = next;
    }
  }
}

template <class Block, class Atomics>
Block* BasicMailbox<Block, Atomics>::pop_control() {
  if (control_head_ == nullptr) {
    Block* newest = control_.exchange(nullptr, std::memory_order_acq_rel);
    while (newest != nullptr) {
      Block* older = newest->next.load(std::memory_order_relaxed);
      newest->next.store(control_head_, std::memory_order_relaxed);
      control_head_ = newest;
      newest = older;
    }
  }
  Block* oldest = control_head_;
  if (oldest != nullptr) {
    control_head_ = oldest->next.load(std::memory_order_relaxed);
  }
  return oldest;
}

template <class Block, class Atomics>
template <class HasMore>
inline bool BasicMailbox<Block, Atomics>::try_idle(HasMore&& has_more) {
  if (control_head_ != nullptr || control_.load(std::memory_order_relaxed) != nullptr) {
    return false;
  }
  Block* const head = head_.load(std::memory_order_relaxed);
  Block* const last = handled_ ? head : nullptr;
  if (last != nullptr) {
    if (last->next.load(std::memory_order_relaxed) != nullptr) {
      return false;
    }
    // Clear the head before another thread can run the actor.
    head_.store(nullptr, std::memory_order_relaxed);
    handled_ = false;
  } else if (head != nullptr) {
    return false;
  }
  first_is_uncounted_.store(true, std::memory_order_relaxed);
  Block* expected = last;
  if (!tail_.compare_exchange_strong(expected, idle(), std::memory_order_seq_cst)) {
    first_is_uncounted_.store(false, std::memory_order_relaxed);
    if (last != nullptr) {
      head_.store(last, std::memory_order_relaxed);
      handled_ = true;
    }
    return false;
  }
  if (last != nullptr) {
    destroy_block(last);
  }
  if (control_.load(std::memory_order_seq_cst) == nullptr && !has_more()) {
    return true;
  }
  expected = idle();
  if (!tail_.compare_exchange_strong(expected, empty(), std::memory_order_seq_cst)) {
    return true;
  }
  first_is_uncounted_.store(false, std::memory_order_relaxed);
  return false;
}

}  // namespace troupe::actors

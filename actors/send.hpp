#pragma once

#include <atomic>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "actors/coroutine/suspension.hpp"
#include "actors/message/envelope.hpp"
#include "actors/message/message_sink.hpp"
#include "actors/message/sink_pointer.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

class Simulation;

/// A message whose sender waits for room in the receiver's mailbox. The sender's coroutine, the
/// receiver's queue, timers and requests share it. Thread-safe. Only the first end counts.
class WaitingSend : public std::enable_shared_from_this<WaitingSend> {
 public:
  /// What a message to another node waits for.
  enum class Until : std::uint8_t { receipt, room };

  WaitingSend(MessageSink* to, Envelope message, base::TimePoint deadline, Until until);

  [[nodiscard]] base::TimePoint deadline() const { return deadline_; }
  [[nodiscard]] base::ActorId sender() const { return sender_id_; }
  /// Whether the message goes straight into a mailbox of this node.
  [[nodiscard]] bool is_local() const;
  /// The size of the message, which has not been taken yet.
  [[nodiscard]] std::size_t bytes();
  /// Offers the message to `deliver`, which works like MessageSink::deliver(). If the send has
  /// ended, returns `accepted` without a call.
  template <class Deliver>
  [[nodiscard]] base::Outcome offer(Deliver&& deliver) {
    base::MutexLock lock{mutex_};
    return is_over_ ? base::Outcome::accepted : deliver(std::move(message_));
  }
  /// Wakes the sender with this outcome.
  void finish(base::Outcome outcome);

 private:
  friend class Send;
  struct Thread;
  void begin(Suspension sender);
  void wait_for_room();
  void block();
  void block_in(Simulation& simulation);
  void leave();
  void leave_node(base::Duration pause);
  [[nodiscard]] bool queue_at_holder(base::ActorId refuser);
  [[nodiscard]] bool attempt_remote();
  [[nodiscard]] bool attempt_as_tell();
  void attempt_later(base::Duration pause);
  [[nodiscard]] bool give_up();

  /// As AnyRef::route(). It differs from to_ if it stands for an actor that runs here.
  const SinkPointer route_;
  const SinkPointer to_;
  const base::TimePoint deadline_;
  const base::ActorId sender_id_;
  const base::ActorId target_;
  const Until until_;
  /// It is for a name, and waits in the queue of the actor that has the name on this node.
  std::atomic<bool> waits_at_holder_{false};
  base::Mutex mutex_;
  Envelope message_ TROUPE_GUARDED_BY(mutex_);
  Suspension sender_ TROUPE_GUARDED_BY(mutex_);
  Thread* thread_ TROUPE_GUARDED_BY(mutex_) = nullptr;  ///< the sender, while it is blocked
  bool is_over_ TROUPE_GUARDED_BY(mutex_) = false;
  base::Outcome outcome_ TROUPE_GUARDED_BY(mutex_) = base::Outcome::accepted;
};

/// The sends for which threads are blocked. Once a node has stopped, no timer would end them.
/// Thread-safe.
class BlockedSends {
 public:
  /// Returns false if the send is one of those that were closed.
  [[nodiscard]] bool add(const std::shared_ptr<WaitingSend>& send);
  /// Ends them as `stopped`.
  void close();
  /// Ends those that need the cluster, which the node has left. Its unnamed actors still run.
  void close_remote();
  [[nodiscard]] bool is_closed_for(const WaitingSend& send) const;

 private:
  void finish_closed();

  base::Mutex mutex_;
  std::vector<std::weak_ptr<WaitingSend>> sends_ TROUPE_GUARDED_BY(mutex_);
  std::atomic<bool> is_closed_{false};
  std::atomic<bool> is_remote_closed_{false};
};

/// The result of ActorRef::send() and tell_when_room(). `co_await` returns the outcome when the
/// message has a place in the receiver's mailbox, or cannot get one. Await it once, in an actor.
class [[nodiscard]] Send {
 public:
  Send(MessageSink* to, base::ActorId target, Envelope message, base::Duration timeout,
       WaitingSend::Until until = WaitingSend::Until::receipt);
  /// One that has ended.
  explicit Send(base::Outcome outcome) : outcome_(outcome) {}
  ~Send();
  Send(Send&& other) noexcept
      : waiting_(std::move(other.waiting_)),
        outcome_(std::exchange(other.outcome_, base::Outcome::cancelled)) {}
  Send& operator=(Send&&) = delete;

  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> sender);
  [[nodiscard]] base::Outcome await_resume();

  /// Like `co_await`, but blocks this thread. Returns `stopped` if the node ends meanwhile, and
  /// `mailbox_full` if nothing runs the actors, so that no room can come. Throws std::logic_error
  /// in a callback on a thread of the node, and in a handler, unless its actor has its own thread
  /// and no stored state. In the test kit, a call on the test's thread runs the simulation.
  [[nodiscard]] base::Outcome get();

 private:
  [[nodiscard]] bool is_done_at_once();

  std::shared_ptr<WaitingSend> waiting_;              ///< null if nothing was sent, or after a move
  base::Outcome outcome_ = base::Outcome::cancelled;  ///< in these cases
};

}  // namespace troupe::actors

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <list>
#include <memory>
#include <vector>

#include "actors/mailbox/mailbox_policy.hpp"
#include "actors/mailbox/overdraft.hpp"
#include "actors/mailbox/reservation.hpp"
#include "actors/message/envelope.hpp"
#include "actors/scheduler/timers.hpp"
#include "actors/send.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// The part of a mailbox that few actors need: a queue of senders that wait for room, and the lane
/// of a mailbox with a policy. The queue is first come, first served: while a sender waits,
/// deliver() refuses the messages of others, but for the sender that was let in last by
/// let_first_in().
///
/// Senders on other nodes wait in the same queue, for places that they reserve. While only they
/// wait, deliver() fills half of the mailbox: the other half is for them.
///
/// Thread-safe. A cell builds its intake at the first use and keeps it for its later lives. Timers
/// point to it, so it lives as long as they do.
class Intake {
 public:
  Intake(const base::Clock& clock, Timers& timers) : clock_(clock), timers_(timers) {}
  virtual ~Intake() = default;
  Intake(const Intake&) = delete;
  Intake& operator=(const Intake&) = delete;

  [[nodiscard]] PolicyLane& lane() { return lane_; }
  [[nodiscard]] const PolicyLane& lane() const { return lane_; }

  /// As MessageSink::deliver().
  [[nodiscard]] base::Outcome deliver(Envelope&& message);

  /// Queues a sender whose message found no room. It ends at its deadline, or at once if there can
  /// never be room.
  void add(const std::shared_ptr<WaitingSend>& sender);
  /// See Inbox::reserve().
  void reserve(const std::shared_ptr<Reservation>& reservation, std::uint32_t wanted);
  /// Ends a reservation, also one that waits.
  void release(Reservation& reservation);
  [[nodiscard]] bool has_waiting() const { return has_waiting_.load(std::memory_order_seq_cst); }
  /// Whether a message waits. Reservations can also wait for an actor without messages.
  [[nodiscard]] bool has_waiting_message() const {
    return has_waiting_message_.load(std::memory_order_seq_cst);
  }
  /// Delivers the messages of waiting senders, in the order of coming, as long as there is room.
  void let_in() { let_in(std::numeric_limits<std::size_t>::max()); }
  /// Lets in only the sender that waits longest, which may then fill the room alone. For a fast
  /// actor: its senders take turns, instead of being woken all at once for a few messages each.
  void let_first_in() { let_in(1); }
  /// The actor has ended: so have all sends to it, and all reservations.
  void end();

 private:
  /// A sender in the queue: a send of this node, or a reservation.
  struct Waiting {
    std::shared_ptr<WaitingSend> send;
    std::shared_ptr<Reservation> reservation;
    std::uint32_t places = 0;  ///< wanted; once the wait has ended: reserved
  };

  // The cell's part.
  /// Delivers a message without a look at the queue.
  virtual base::Outcome admit(Envelope&& message) = 0;
  /// Reserves up to `places` places for a sender to this actor, and sets their number if there are
  /// some. Otherwise returns mailbox_full or stopped.
  virtual base::Outcome take_places(base::ActorId actor, std::uint32_t& places) = 0;
  virtual void give_places(std::uint32_t places) = 0;
  [[nodiscard]] virtual bool is_half_full() const = 0;
  [[nodiscard]] virtual std::uint32_t queued() const = 0;
  /// Gives the actor a turn if it is idle. The turn calls let_in().
  virtual void wake() = 0;
  /// Whether messages have to come by deliver(). Called with the queue's lock held.
  virtual void guard(bool has_waiting) = 0;

  void let_in(std::size_t count_max);
  void look_again();
  [[nodiscard]] base::Outcome serve(Waiting& first) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] base::Outcome serve_from_room(Waiting& first) TROUPE_REQUIRES(mutex_);
  static void finish(const Waiting& served, base::Outcome outcome);
  [[nodiscard]] bool is_waiting(base::ActorId sender) const TROUPE_REQUIRES(mutex_);
  void note_waiting() TROUPE_REQUIRES(mutex_);
  void expire();

  static constexpr std::uint64_t nobody = std::numeric_limits<std::uint64_t>::max();

  const base::Clock& clock_;
  Timers& timers_;
  PolicyLane lane_;
  base::Mutex mutex_;
  /// In the order in which they began to wait.
  std::list<Waiting> waiting_ TROUPE_GUARDED_BY(mutex_);
  /// All that may have places or wait for them.
  std::vector<std::shared_ptr<Reservation>> reservations_ TROUPE_GUARDED_BY(mutex_);
  Overdraft overdraft_ TROUPE_GUARDED_BY(mutex_);
  /// The time of the next timer that ends waits.
  base::TimePoint armed_for_ TROUPE_GUARDED_BY(mutex_) = base::time_never;
  std::atomic<bool> has_waiting_{false};
  std::atomic<bool> has_waiting_message_{false};
  /// The sender that fills the room now, by its id. None of its messages waits, so they cannot
  /// overtake each other.
  std::atomic<std::uint64_t> filling_{nobody};
};

}  // namespace troupe::actors

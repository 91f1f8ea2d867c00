#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "actors/coroutine/suspension.hpp"
#include "actors/message/block_function.hpp"
#include "actors/message/message_sink.hpp"
#include "actors/request/ask_error.hpp"
#include "actors/request/call_chain.hpp"
#include "actors/request/index_stack.hpp"
#include "actors/scheduler/timers.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// The open asks of one actor system. Each is a sink with a number of its own, which takes one
/// reply from this process or from another node. At its deadline it ends as may_have_run.
///
/// Thread-safe. Takes a lock only when it grows, and for plain threads that wait. At most
/// `requests_max` asks are open; then open() fails. The functions from is_ready() to take() belong
/// to the asker.
class PendingRequests final : public MessageSink {
 public:
  static constexpr std::uint32_t requests_max = 1U << 20U;
  /// Set in the numbers of requests, never in those of actors.
  static constexpr std::uint64_t request_bit = std::uint64_t{1} << 63U;

  /// Gets a reply, failure or receipt block, on the thread that delivers it.
  using Callback = BlockFunction<void(Envelope&&)>;

  PendingRequests(SystemCore& system, const base::Clock& clock, Timers& timers);
  ~PendingRequests() override;

  /// Returns the number of a new request, or 0 if too many are open.
  [[nodiscard]] base::ActorId open(base::TimePoint deadline, const Caller& caller = {});
  /// Ends a request whose asker has given up.
  void close(base::ActorId request);

  /// Ends all requests and wakes blocked threads. No callback is called.
  void close_all();

  [[nodiscard]] bool is_ready(base::ActorId request);
  /// Resumes `waiting` when the result is there; it replaces an earlier one. Returns false if the
  /// result is there already.
  [[nodiscard]] bool resume_when_ready(base::ActorId request, Suspension waiting);
  /// Calls back with the result and closes the request. Calls back at once if the result is there.
  void call_when_ready(base::ActorId request, Callback callback);
  /// Blocks a plain thread until the result is there. Returns false if the actor system has ended;
  /// this object may then be destroyed already.
  [[nodiscard]] bool wait(base::ActorId request);
  /// Returns the result of a ready request and closes it.
  [[nodiscard]] Envelope take(base::ActorId request);

  /// Returns no_such_actor if the request is closed or unknown, for example if the reply is late.
  base::Outcome deliver(Envelope&& reply) override;
  /// Delivers this error as the reply. Returns false if the request has ended before.
  bool fail(base::ActorId request, AskError error);
  [[nodiscard]] ActorAddress address_of(base::ActorId request) const override;

  [[nodiscard]] base::Outcome prospect(base::ActorId request) override {
    return is_open(request) ? base::Outcome::accepted : base::Outcome::cancelled;
  }

  /// A handler has begun the request, and lets another actor answer; see AskError::passed_on().
  void note_forwarded(base::ActorId request);

  /// Whether the request still waits for its reply. Lock-free.
  [[nodiscard]] bool is_open(base::ActorId request) const;
  /// Null if the request is not open.
  [[nodiscard]] CallLink* link_of(base::ActorId request) const;
  /// Precondition: the request is open.
  [[nodiscard]] base::TimePoint deadline_of(base::ActorId request) const;
  /// Caller::deadline, to about a millisecond. time_never if the request is not open.
  [[nodiscard]] base::TimePoint deadline_of_caller(base::ActorId request) const;
  /// Whether an actor is, or seems to be, in the chain of askers that wait for this request.
  [[nodiscard]] bool is_awaited_by(base::ActorId request, base::ActorId actor) const;
  /// The actor that another actor's handler waits for while it holds its mailbox; 0 if there is
  /// none in this process. Looks at every place of the table.
  [[nodiscard]] base::ActorId awaited_by(base::ActorId actor) const;

  /// An open request of an actor.
  struct Wait {
    base::ActorId request;
    base::ActorId asker;
    base::TimePoint since;
  };
  /// Looks at `count` places of the table from `first` on. Returns false if no more follow.
  bool visit_waits(std::uint32_t first, std::uint32_t count,
                   const std::function<void(const Wait&)>& visit) const;
  /// The asker holds its mailbox, and waits for a receiver that is no actor of this process now.
  void name_receiver(base::ActorId request, std::string name);
  /// Empty unless name_receiver() was called.
  [[nodiscard]] std::string named_receiver(base::ActorId request) const;
  /// Called for each failure that ends a request. Set it before the first request.
  void set_on_failure(std::function<void(base::ActorId asker, const Envelope&)> function) {
    on_failure_ = std::move(function);
  }
  /// How many requests are open. Looks at every place of the table.
  [[nodiscard]] std::uint32_t open_count() const;
  /// The earliest deadline of those. Costs as much.
  [[nodiscard]] base::TimePoint next_deadline() const;

 private:
  struct BlockedThread;
  struct SlotTypes;
  struct Slot;
  struct Chunk;
  static constexpr std::uint32_t slots_a_chunk = 256;
  static constexpr std::uint32_t chunks_max = requests_max / slots_a_chunk;
  /// Longer chains are followed only this far.
  static constexpr int chain_max = 64;

  Slot* find(base::ActorId request) const;
  Slot* find_open(base::ActorId request) const;
  Slot& slot_at(std::uint32_t index) const;
  [[nodiscard]] std::uint32_t pop_free(std::uint32_t worker);
  [[nodiscard]] std::uint32_t take_index();
  void release(std::uint32_t index);
  void arm(base::TimePoint deadline);
  void expire_due();

  const base::Clock& clock_;
  Timers& timers_;
  std::unique_ptr<std::array<std::atomic<Chunk*>, chunks_max>> chunks_;
  std::atomic<std::uint32_t> slots_used_{0};
  /// One for each worker, so that they share no counter.
  struct alignas(64) FreeSlots : IndexStack {};
  static constexpr std::uint32_t stacks = 64;
  const std::unique_ptr<FreeSlots[]> free_ = std::make_unique<FreeSlots[]>(stacks);
  /// The time of the next sweep.
  std::atomic<base::TimePoint> armed_for_{base::time_never};
  base::Mutex growing_;
  /// For the named receivers. Many places share one.
  mutable std::array<base::Mutex, 64> naming_;
  std::function<void(base::ActorId, const Envelope&)> on_failure_;
};

/// Makes a failure block for an asker.
[[nodiscard]] Envelope failure_envelope(AskError error);
/// A reply as it is, and a failure as AskError::passed_on() has it.
[[nodiscard]] Envelope passed_on(Envelope answer);

}  // namespace troupe::actors

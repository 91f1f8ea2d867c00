#include "actors/request/pending_requests.hpp"

#include <algorithm>
#include <condition_variable>
#include <utility>

#include "actors/request/coded_reason.hpp"
#include "actors/request/reply_slot.hpp"
#include "actors/scheduler/worker_pool.hpp"

namespace troupe::actors {

namespace {

constexpr std::uint32_t slot_index(base::ActorId request) {
  return static_cast<std::uint32_t>(request.value);
}

constexpr base::ActorId id_of(std::uint32_t generation, std::uint32_t index) {
  return {PendingRequests::request_bit | (std::uint64_t{generation} << 32U) | index};
}

}  // namespace

std::string AskError::text() const {
  if (kind == Kind::refusal) {
    return reason;
  }
  return std::string{kind == Kind::not_run ? "not_run (" : "may_have_run ("} +
         std::string{base::to_string(outcome)} + (reason.empty() ? ")" : "): " + reason);
}

AskError AskError::passed_on() const {
  if (kind == Kind::refusal) {
    return {kind, base::Outcome::accepted, reason, code};  // another outcome would say "banned"
  }
  const bool would_be_repeated = kind == Kind::not_run || outcome == base::Outcome::stopped ||
                                 outcome == base::Outcome::node_lost;
  if (would_be_repeated) {
    return {Kind::may_have_run, outcome, reason, base::Errc::internal};
  }
  // Only a handler's own RetryAfter spares it the attempt (G19). Its text stays, for askers.
  return {Kind::may_have_run, outcome, reason,
          is_thrown_retry_after(*this) ? base::Errc::refused : code};
}

Envelope failure_envelope(AskError error) {
  return Envelope::of(BlockKind::failure, message_type<AskError>, std::move(error));
}

Envelope passed_on(Envelope answer) {
  if (answer->kind != BlockKind::failure) {
    return answer;
  }
  const AskError error = answer->type != nullptr
                             ? answer->as<AskError>()
                             : base::from_wire<AskError>(answer->body()).value_or({});
  Envelope failure = failure_envelope(error.passed_on());
  failure->target = answer->target;
  return failure;
}

/// A plain thread that waits for a result.
struct PendingRequests::BlockedThread {
  base::Mutex mutex;
  std::condition_variable_any ready;
  enum class End : std::uint8_t { none, ready, closed } end = End::none;

  [[nodiscard]] bool wait() {
    base::MutexLock lock{mutex};
    ready.wait(mutex, [this] { return end != End::none; });
    return end == End::ready;
  }
  void wake() { wake(End::ready); }
  void wake_closed() { wake(End::closed); }
  void wake(End how) {
    base::MutexLock lock{mutex};
    end = how;
    ready.notify_one();
  }
};

struct PendingRequests::SlotTypes {
  using Reply = Envelope;
  using Suspension = actors::Suspension;
  using Function = Callback;
  using BlockedThread = PendingRequests::BlockedThread;
};

/// The first cache line has the state machine, the second one the facts about the request.
struct alignas(64) PendingRequests::Slot : BasicReplySlot<SlotTypes> {
  std::atomic<base::TimePoint> deadline{base::time_never};
  std::atomic<std::uint32_t> next_free{0};
  std::uint32_t named_generation = 0;  ///< that `receiver` belongs to
  CallLink link;
  std::atomic<base::TimePoint> since{base::time_never};
  std::unique_ptr<std::string> receiver;
  std::atomic<std::uint32_t> forwarded{0};  ///< the last request that a handler has forwarded
  /// From `since` to the caller's own deadline, in units of 2^20 ns. 0 if it has none.
  std::atomic<std::uint32_t> caller_time{0};

  static constexpr unsigned caller_time_bits = 20;

  /// The low half is the index.
  static std::uint32_t high_half(base::ActorId request) {
    return static_cast<std::uint32_t>(request.value >> 32U);
  }
  static std::uint32_t caller_time_of(const Caller& caller) {
    const std::uint64_t units =
        caller.deadline > caller.since
            ? static_cast<std::uint64_t>((caller.deadline - caller.since).count()) >> caller_time_bits
            : 0;
    return units >> 32U == 0 ? static_cast<std::uint32_t>(units) : 0;
  }
  static std::uint32_t generation_of(base::ActorId request) {
    return high_half(request) & generation_mask;
  }
};

struct PendingRequests::Chunk {
  std::array<Slot, slots_a_chunk> slots;
};

PendingRequests::PendingRequests(SystemCore& system, const base::Clock& clock, Timers& timers)
    : MessageSink(system),
      clock_(clock),
      timers_(timers),
      chunks_(std::make_unique<std::array<std::atomic<Chunk*>, chunks_max>>()) {}

PendingRequests::~PendingRequests() {
  for (auto& chunk : *chunks_) {
    delete chunk.load(std::memory_order_acquire);
  }
}

PendingRequests::Slot& PendingRequests::slot_at(std::uint32_t index) const {
  return (*chunks_)[index / slots_a_chunk]
      .load(std::memory_order_acquire)
      ->slots[index % slots_a_chunk];
}

[[gnu::always_inline]] inline PendingRequests::Slot* PendingRequests::find(
    base::ActorId request) const {
  const std::uint32_t index = slot_index(request);
  if ((request.value & request_bit) == 0 || index >= requests_max) {
    return nullptr;
  }
  Chunk* const chunk = (*chunks_)[index / slots_a_chunk].load(std::memory_order_acquire);
  return chunk != nullptr ? &chunk->slots[index % slots_a_chunk] : nullptr;
}

[[gnu::always_inline]] inline std::uint32_t PendingRequests::pop_free(std::uint32_t worker) {
  return free_[worker % stacks].pop(
      [this](std::uint32_t index) -> auto& { return slot_at(index).next_free; });
}

/// The stack of this worker is empty.
[[gnu::noinline]] std::uint32_t PendingRequests::take_index() {
  for (std::uint32_t i = 1; i < stacks; ++i) {
    const std::uint32_t free = pop_free(WorkerPool::current_worker() + i);
    if (free != IndexStack::none) {
      return free;
    }
  }
  base::MutexLock lock{growing_};
  const std::uint32_t index = slots_used_.load(std::memory_order_relaxed);
  if (index >= requests_max) {
    return IndexStack::none;
  }
  auto& chunk = (*chunks_)[index / slots_a_chunk];
  if (chunk.load(std::memory_order_relaxed) == nullptr) {
    chunk.store(new Chunk, std::memory_order_release);
  }
  slots_used_.store(index + 1, std::memory_order_seq_cst);
  return index;
}

base::ActorId PendingRequests::open(base::TimePoint deadline, const Caller& caller) {
  std::uint32_t index = pop_free(WorkerPool::current_worker());
  if (index == IndexStack::none && (index = take_index()) == IndexStack::none) {
    return {};
  }
  Slot& slot = slot_at(index);
  slot.deadline.store(deadline, std::memory_order_relaxed);
  slot.since.store(caller.since, std::memory_order_relaxed);
  slot.caller_time.store(caller.deadline != base::time_never ? Slot::caller_time_of(caller) : 0,
                         std::memory_order_relaxed);
  slot.link.begin(caller);
  const std::uint32_t generation = slot.open();
  if (deadline != base::time_never) {
    arm(deadline);
  }
  return id_of(generation, index);
}

void PendingRequests::release(std::uint32_t index) {
  free_[WorkerPool::current_worker() % stacks].push(
      index, [this](std::uint32_t at) -> auto& { return slot_at(at).next_free; });
}

void PendingRequests::close(base::ActorId request) {
  if (Slot* slot = find(request)) {
    slot->close(Slot::generation_of(request), [&] { release(slot_index(request)); });
  }
}

void PendingRequests::close_all() {
  const std::uint32_t used = slots_used_.load(std::memory_order_acquire);
  for (std::uint32_t index = 0; index < used; ++index) {
    const Slot::View seen = slot_at(index).look_settled();
    if (seen.status != Slot::Status::closed) {
      close(id_of(seen.generation, index));
    }
  }
}

PendingRequests::Slot* PendingRequests::find_open(base::ActorId request) const {
  Slot* slot = find(request);
  if (slot == nullptr) {
    return nullptr;
  }
  const Slot::View seen = slot->look();
  return seen.generation == Slot::generation_of(request) && seen.is_open() ? slot : nullptr;
}

void PendingRequests::note_forwarded(base::ActorId request) {
  if (Slot* slot = find_open(request)) {
    slot->forwarded.store(Slot::high_half(request), std::memory_order_relaxed);
  }
}

bool PendingRequests::is_open(base::ActorId request) const {
  return find_open(request) != nullptr;
}

CallLink* PendingRequests::link_of(base::ActorId request) const {
  Slot* slot = find_open(request);
  return slot != nullptr ? &slot->link : nullptr;
}

base::TimePoint PendingRequests::deadline_of(base::ActorId request) const {
  return find(request)->deadline.load(std::memory_order_relaxed);
}

base::TimePoint PendingRequests::deadline_of_caller(base::ActorId request) const {
  const Slot* const slot = find_open(request);
  const std::int64_t units = slot != nullptr ? slot->caller_time.load(std::memory_order_relaxed) : 0;
  return units != 0 ? base::later(slot->since.load(std::memory_order_relaxed),
                                  base::Duration{units << Slot::caller_time_bits})
                    : base::time_never;
}

bool PendingRequests::is_awaited_by(base::ActorId request, base::ActorId actor) const {
  for (int links = 0; links < chain_max; ++links) {
    const CallLink* link = link_of(request);
    if (link == nullptr) {
      return false;
    }
    const Caller caller = link->caller();
    if (caller.actor == actor) {
      return true;
    }
    request = caller.request;
  }
  return false;
}

base::ActorId PendingRequests::awaited_by(base::ActorId actor) const {
  const std::uint32_t used = slots_used_.load(std::memory_order_acquire);
  for (std::uint32_t index = 0; index < used; ++index) {
    const Slot& slot = slot_at(index);
    const base::ActorId awaited = slot.link.awaited();
    if (awaited && slot.link.caller().actor == actor && slot.look().is_open()) {
      return awaited;
    }
  }
  return {};
}

bool PendingRequests::visit_waits(std::uint32_t first, std::uint32_t count,
                                  const std::function<void(const Wait&)>& visit) const {
  const std::uint32_t used = slots_used_.load(std::memory_order_acquire);
  for (std::uint32_t index = first; index < std::min(used, first + count); ++index) {
    const Slot& slot = slot_at(index);
    const Slot::View seen = slot.look();
    const Wait wait{id_of(seen.generation, index), slot.link.caller().actor,
                    slot.since.load(std::memory_order_relaxed)};
    if (seen.is_open() && wait.asker && wait.since != base::time_never) {
      visit(wait);
    }
  }
  return first + count < used;
}

void PendingRequests::name_receiver(base::ActorId request, std::string name) {
  Slot& slot = *find(request);
  base::MutexLock lock{naming_[slot_index(request) % naming_.size()]};
  if (!slot.receiver) {
    slot.receiver = std::make_unique<std::string>();
  }
  *slot.receiver = std::move(name);
  slot.named_generation = Slot::generation_of(request);
}

std::string PendingRequests::named_receiver(base::ActorId request) const {
  const Slot& slot = *find(request);
  base::MutexLock lock{naming_[slot_index(request) % naming_.size()]};
  return slot.receiver && slot.named_generation == Slot::generation_of(request) ? *slot.receiver : "";
}

std::uint32_t PendingRequests::open_count() const {
  std::uint32_t count = 0;
  const std::uint32_t used = slots_used_.load(std::memory_order_acquire);
  for (std::uint32_t index = 0; index < used; ++index) {
    const Slot::View seen = slot_at(index).look(std::memory_order_relaxed);
    count += seen.status != Slot::Status::closed ? 1U : 0U;
  }
  return count;
}

bool PendingRequests::is_ready(base::ActorId request) {
  return slot_at(slot_index(request)).is_ready();
}

bool PendingRequests::resume_when_ready(base::ActorId request, Suspension waiting) {
  return find(request)->resume_when_ready(Slot::generation_of(request), waiting);
}

void PendingRequests::call_when_ready(base::ActorId request, Callback callback) {
  Slot* slot = find(request);
  if (slot->is_ready() || !slot->call_when_ready(Slot::generation_of(request), callback)) {
    callback(take(request));
  }
}

bool PendingRequests::wait(base::ActorId request) {
  BlockedThread blocked;
  return !find(request)->wake_when_ready(Slot::generation_of(request), blocked) || blocked.wait();
}

Envelope PendingRequests::take(base::ActorId request) {
  return slot_at(slot_index(request)).take([&] { release(slot_index(request)); });
}

base::Outcome PendingRequests::deliver(Envelope&& reply) {
  const base::ActorId request = reply->target;
  Slot* slot = find(request);
  if (slot == nullptr) {
    return base::Outcome::no_such_actor;
  }
  if (reply->kind == BlockKind::failure && is_open(request)) [[unlikely]] {
    if (slot->forwarded.load(std::memory_order_relaxed) == Slot::high_half(request)) {
      reply = passed_on(std::move(reply));
    }
    if (on_failure_ && slot->link.caller().request != work_caller.request) {
      on_failure_(slot->link.caller().actor, reply);
    }
  }
  const bool is_taken = slot->fill(Slot::generation_of(request), std::move(reply),
                                   [&] { release(slot_index(request)); });
  return is_taken ? base::Outcome::accepted : base::Outcome::no_such_actor;
}

bool PendingRequests::fail(base::ActorId request, AskError error) {
  Envelope failure = failure_envelope(std::move(error));
  failure->target = request;
  return deliver(std::move(failure)) == base::Outcome::accepted;
}

ActorAddress PendingRequests::address_of(base::ActorId request) const {
  return {{}, request, {}};
}

/// Makes sure that a sweep comes no later than the deadline.
void PendingRequests::arm(base::TimePoint deadline) {
  base::TimePoint armed = armed_for_.load(std::memory_order_seq_cst);
  while (deadline < armed) {
    if (armed_for_.compare_exchange_weak(armed, deadline, std::memory_order_seq_cst)) {
      // Its request is mostly answered by then; see next_deadline().
      timers_.set_slack(timers_.add(deadline, [this] { expire_due(); }));
      return;
    }
  }
}

base::TimePoint PendingRequests::next_deadline() const {
  base::TimePoint next = base::time_never;
  for (std::uint32_t index = slots_used_.load(); index-- > 0;) {
    if (const Slot& slot = slot_at(index); slot.look().is_open()) {
      next = std::min(next, slot.deadline.load(std::memory_order_relaxed));
    }
  }
  return next;
}

void PendingRequests::expire_due() {
  const base::TimePoint now = clock_.now();
  if (now < armed_for_.load(std::memory_order_seq_cst)) {
    return;  // an earlier timer has run the sweep, and another one is set
  }
  armed_for_.store(base::time_never, std::memory_order_seq_cst);
  base::TimePoint next = base::time_never;
  const std::uint32_t used = slots_used_.load(std::memory_order_seq_cst);
  for (std::uint32_t index = 0; index < used; ++index) {
    Slot& slot = slot_at(index);
    const Slot::View seen = slot.look();
    if (!seen.is_open()) {
      continue;
    }
    const base::TimePoint deadline = slot.deadline.load(std::memory_order_relaxed);
    if (deadline > now) {
      next = std::min(next, deadline);
      continue;
    }
    // It has no effect if the reply came first, or the place was reused.
    fail(id_of(seen.generation, index),
         {AskError::Kind::may_have_run, base::Outcome::expired, "no reply within the deadline"});
  }
  if (next != base::time_never) {
    // A sweep looks at every request. So at most one runs in a millisecond.
    arm(std::max(next, now + std::chrono::milliseconds{1}));
  }
}

}  // namespace troupe::actors

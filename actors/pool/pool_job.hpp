#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/jobs/prefetch.hpp"
#include "actors/jobs/site.hpp"
#include "actors/message/envelope.hpp"
#include "actors/pool/ask_queue.hpp"
#include "actors/reply_right.hpp"
#include "actors/system/system_core.hpp"
#include "base/mutex.hpp"

namespace troupe::actors::detail {

class PoolActor;
struct PoolJob;

/// What the jobs of a pool need when they end, on any thread. Outlives the pool.
struct PoolDesk : std::enable_shared_from_this<PoolDesk> {
  /// Calls a function in the pool's turn, unless the pool has ended.
  void call(std::function<void(PoolActor&)> function);
  void wake();

  // Set before the first job.
  SystemCore* system = nullptr;
  AnyRef pool;
  /// Of the pool's turns. Null while the pool has no object.
  PoolActor* actor = nullptr;
  /// Messages wait for room. The thread that resets this wakes the pool.
  std::atomic<bool> wants_room{false};
  /// The offers that have left the pool's queue, and have no answer yet.
  std::atomic<std::uint32_t> offers{0};
  /// Those whose jobs did not begin, since the pool last looked.
  std::atomic<std::uint32_t> unused_starts{0};
  base::Mutex mutex;
  /// The `position` of each worker that has ended a job, since the pool last looked.
  std::vector<std::size_t> relieved TROUPE_GUARDED_BY(mutex);
  /// The same for each PoolKey that `is_awaited`.
  std::vector<std::uint64_t> relieved_keys TROUPE_GUARDED_BY(mutex);
};

/// A worker, as its pool sees it.
struct PoolWorker {
  static constexpr std::size_t no_position = ~std::size_t{0};

  AnyRef ref;
  std::uint32_t room = 1;  ///< how many jobs it may have at once
  /// It is a pool itself, perhaps on another node. So its jobs keep their messages.
  bool is_pool = false;
  std::string site{};  ///< of a crew; see Site
  base::WallTime site_started{};
  /// It has given a job back, because its workers cannot start or lack the handler. Until then, no
  /// retry waits for it.
  std::atomic<base::TimePoint> declines_until{base::TimePoint::min()};
  /// Until then the pool need not hear of a further success there.
  std::atomic<base::TimePoint> tells_success_at{base::TimePoint::min()};
  std::atomic<std::uint32_t> jobs{0};
  std::atomic<std::uint32_t> offers{0};  ///< those of its jobs that are a JobOffer
  std::atomic<std::uint32_t> streams{0};  ///< those that have replied, and still write a stream
  /// Its workers have so many jobs of an earlier actor of the pool's name.
  std::uint32_t earlier_offers = 0;
  Prefetch prefetch{};
  std::uint64_t burst_left = 0;  ///< so many further early offers go to it before any other crew
  /// It gets no more, and ends when it has no jobs.
  std::atomic<bool> is_retired{false};
  bool is_alive = true;
  /// Asks and tells that only this worker may have, and for which it has no room.
  std::deque<std::shared_ptr<PoolJob>> bound{};
  /// Since then retries have waited for this crew, and it has got nothing.
  base::TimePoint awaited_since = base::time_never;
  std::atomic<std::size_t> position{no_position};  ///< in the pool's RoomIndex

  [[nodiscard]] bool has_room() const {
    return is_alive && bound.empty() && jobs.load(std::memory_order_seq_cst) < room;
  }
};

/// The jobs with one key, all of them at one worker.
struct PoolKey {
  std::uint64_t id = 0;
  std::shared_ptr<PoolWorker> worker;
  std::atomic<std::uint32_t> jobs{0};
  std::atomic<bool> has_offer{false};   ///< one of them is a JobOffer
  std::atomic<bool> is_awaited{false};  ///< by offers in the dispatcher

  void remove(const PoolJob& job);
};

/// An ask of all workers. The asker gets the first answer. Without one, when all have ended, it
/// gets not_run if no worker began it, and may_have_run otherwise. Thread-safe.
class PoolBroadcast {
 public:
  explicit PoolBroadcast(ReplyRight asker) : asker_(std::move(asker)) {}
  PoolBroadcast(const PoolBroadcast&) = delete;
  PoolBroadcast& operator=(const PoolBroadcast&) = delete;
  ~PoolBroadcast();

  void end(Envelope reply);

 private:
  base::Mutex mutex_;
  ReplyRight asker_ TROUPE_GUARDED_BY(mutex_);
  std::optional<AskError> failure_ TROUPE_GUARDED_BY(mutex_);
};

/// A message on its way through a pool, until a worker has handled it. Owned by the pool while it
/// waits, and by the request to the worker afterwards.
struct PoolJob : PoolAsk {
  std::shared_ptr<PoolBroadcast> broadcast;
  std::shared_ptr<PoolWorker> worker;
  std::shared_ptr<PoolKey> key;
  bool had_turn_in_key = false;  ///< so it waits for no further offer of its key
  bool is_offer = false;
  bool is_early = false;  ///< see JobOffer
  base::TimePoint offered_at{};
  std::shared_ptr<PoolWorker> crew;    ///< that was chosen for this offer or retry
  std::shared_ptr<const SiteRun> run;  ///< at that crew
  bool is_idempotent = false;
  bool outlasts_reply = false;  ///< its handler writes a stream, and holds its worker's mailbox
  bool may_have_run = false;
  std::vector<std::string> failed_at{};  ///< the sites of the crews that have failed it
  std::uint32_t requests = 0;  ///< how often it was given to a worker
  /// The number of the request that is open. Who takes it ends the request: its reply, or a send
  /// that fails. Both can happen when the worker's node is lost.
  std::atomic<std::uint32_t> open{0};

  [[nodiscard]] bool take(std::uint32_t request) {
    return open.compare_exchange_strong(request, 0);
  }

  /// The desk that counts it among its offers, until it is answered or waits again.
  std::shared_ptr<PoolDesk> counted_at;
  void end_count(bool has_begun);

  /// Answers the asker. If an earlier attempt may have run, the error says so.
  void answer(Envelope reply);
  /// For a message that no worker will handle.
  void refuse(SystemCore& system, base::Outcome outcome, std::string why);
};

/// Gives the job to its worker. If that fails, the job keeps its message.
[[nodiscard]] base::Outcome begin_job(const std::shared_ptr<PoolDesk>& desk,
                                      const std::shared_ptr<PoolJob>& job);
/// The same message for another receiver. Throws what its copy constructor throws.
[[nodiscard]] Envelope copy_of(const MessageBlock& message);
/// For SpawnOptions::on_left of a worker: what the worker has not begun returns to the pool.
void give_back(SystemCore& system, Envelope left);

}  // namespace troupe::actors::detail

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "actors/actor.hpp"
#include "actors/state/delivery.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/state/work_entries.hpp"
#include "base/bytes.hpp"

namespace troupe::actors {

class DeferredValues;
class Jobs;
class Outbox;
struct FailureNote;
struct OutboxItem;
struct StoredJobs;

/// All that a TaggingSender uses of its actor's stored work: an outbox of encoded jobs, and the
/// values in which it keeps its other jobs.
///
/// A view of an actor with TROUPE_STATE, for its turn. Changes are stored with those of the running
/// handler.
class TaggedOutbox {
 public:
  struct Job {
    std::uint64_t tag = 0;  ///< not 0
    std::string type{};
    base::Bytes body{};  ///< by field name
    /// It was checked against the struct of its type. So it waits for a worker that can read it.
    bool is_typed = false;
    bool saves_memory = false;                ///< see DeliveryTraits
    const JobPause* ended_backoff = nullptr;  ///< what TaggingSender::on_paused() has got
    base::WallTime start_by{};                ///< see OutboxEntry
    base::TraceContext trace{};               ///< that of the running handler does not count
  };
  /// Why jobs do not end.
  struct Obstacle {
    std::uint64_t tag = 0;  ///< of the job that has failed most often; 0 if no offer is taken
    std::uint32_t failures = 0;
    std::string reason{};
  };

  explicit TaggedOutbox(const Actor& sender) : cell_(detail::cell_of(sender)) {}

  [[nodiscard]] Outbox& table() const;
  /// Their figures and their rules. on_start() has to set the rules again.
  [[nodiscard]] Jobs& jobs() const;
  /// Throws as Actor::deliver() does.
  void add(const AnyRef& to, Job job, const DeliveryOptions& options);

  /// Retries all jobs that their pool holds back, or that pause for their lost workers.
  void release_held();
  /// See QueueMarks::set_stored_jobs(). on_start() has to tell this again.
  void set_stored_jobs(const std::string& receiver, const StoredJobs& jobs);
  /// Goes to the history of its pool, if the cluster keeps one.
  void note(FailureNote note);
  /// See SpawnOptions::idle. With `sleeps_while_waiting`, work that only waits does not keep it
  /// awake.
  void set_idle_time(base::Duration time, bool sleeps_while_waiting = false);
  /// The running code changes none of the actor's fields, so they need not be compared.
  void skip_comparison();

  /// A function that has TaggingSender::on_room() called. Thread-safe, and may outlive the actor.
  [[nodiscard]] std::function<void()> room_call() const;

  /// Whether the store can keep values().
  [[nodiscard]] bool has_values() const;
  [[nodiscard]] DeferredValues& values() const;

  // These visit each job, so a handler has to call them before add().
  [[nodiscard]] std::optional<Obstacle> obstacle() const;
  /// Those that GiveUp::if_failing would end.
  [[nodiscard]] std::size_t failing_jobs() const;
  /// Null if the outbox lacks it. Valid until the handler changes that.
  [[nodiscard]] const OutboxItem* find(std::uint64_t tag) const;
  /// The tags of the jobs that were cancelled, by anybody, and have not ended yet.
  [[nodiscard]] std::set<std::uint64_t> cancelled() const;

 private:
  ActorCell& cell_;
};

}  // namespace troupe::actors

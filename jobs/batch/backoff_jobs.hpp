#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/durable/deferred_values.hpp"
#include "actors/state/work_entries.hpp"
#include "base/wire/message.hpp"
#include "jobs/batch/pause_tally.hpp"
#include "jobs/batch/sparse_codec.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// The jobs of a batch that are in backoff outside of its outbox. Each is one of the actor's
/// DeferredValues, in the order in which their pauses end. Its JobStory finds it by its index.
///
/// Belongs to the actor's turn. One read is open at a time.
class BackoffJobs {
 public:
  struct Job {
    std::uint64_t index = 0;
    base::Bytes body{};
    actors::JobPause pause{};
    std::uint64_t number = 0;  ///< set by add()
    std::uint32_t kind = 0;    ///< the same
    TROUPE_MESSAGE(Job, index, body, pause, number, kind)
  };
  enum class Verb : std::uint8_t {
    resume,   ///< its pause ends
    cancel,   ///< it ends without a further attempt
    renew,    ///< it gets new attempts
    shorten,  ///< its pause ends no later than if it began now
  };
  /// Further parts of a control::WorkFilter. A command that 0.4.0 has stored has none.
  struct Narrowing {
    bool has_failed = false;
    std::string node{};
    std::optional<std::int64_t> added_from_ms{};  ///< since 1970
    std::optional<std::int64_t> added_until_ms{};
    bool operator==(const Narrowing&) const = default;
    TROUPE_MESSAGE(Narrowing, has_failed, node, added_from_ms, added_until_ms)
  };
  /// It is applied to each job that was here when it was given.
  struct Order {
    Verb verb = Verb::resume;
    std::string failure{};                 ///< selects jobs as WorkFilter::failure does
    std::uint64_t until = 0;               ///< the number of the next job
    std::optional<std::uint64_t> index{};  ///< selects only this job
    bool only_waiting = false;             ///< selects no failing job
    Narrowing narrowing{};
    TROUPE_MESSAGE(Order, verb, failure, until, index, only_waiting, narrowing)

    /// Regardless of `until`.
    [[nodiscard]] bool selects(const Job& job) const;
  };
  /// Gets a job that leaves, but not for Verb::shorten. Returns false if it has no room for it.
  using Leave = std::function<bool(const Job& job, Verb verb)>;
  using Values = std::vector<actors::DeferredValues::Value>;

  /// A field of the batch's state.
  struct Stored {
    std::uint64_t count = 0;
    std::uint64_t added = 0;
    std::string first{};  ///< no key is lower
    std::size_t largest = 0;
    base::Duration longest{};  ///< of the pauses
    std::vector<Order> orders{};
    std::string unordered{};  ///< the commands have reached the keys before it
    PauseTally tally{};
    TROUPE_MESSAGE(PausedJobs, count, added, first, largest, longest, orders, unordered, tally)

    /// What the commands do to this job when they reach it.
    [[nodiscard]] std::optional<Verb> verb_for(const Job& job) const;
  };

  /// Both outlive it. `incarnation` tells the batch from an expired one with the same id.
  BackoffJobs(Stored& stored, const std::string& incarnation)
      : stored_(stored), incarnation_(incarnation) {}

  void add(actors::DeferredValues& values, Job job);
  /// Sets its `until`, by default so that it reaches all present jobs.
  void give_command(Order command, std::optional<std::uint64_t> until = {});
  /// The jobs that a cancel has not reached yet get new attempts instead.
  void revoke_cancels();
  /// The calendar that has set the times may have been ahead.
  void note_time(base::WallTime now);

  [[nodiscard]] static std::string folder_of(const std::string& incarnation) {
    return "paused-" + incarnation;
  }
  [[nodiscard]] std::uint64_t size() const { return stored_.count; }
  /// No pause ends before this time.
  [[nodiscard]] base::WallTime next_time() const;
  /// Whether a job may leave now.
  [[nodiscard]] bool has_next(base::WallTime now) const;
  /// Whether a command may end jobs, which needs no room in the outbox.
  [[nodiscard]] bool may_cancel() const;
  /// For about so many jobs. take() follows, with the query and its values.
  [[nodiscard]] actors::DeferredValues::Query begin_read(std::size_t jobs);
  /// Returns false if the store lacks jobs.
  [[nodiscard]] bool take(actors::DeferredValues& values, const Values& found, base::WallTime now,
                          const Leave& leave);

 private:
  void take_commanded(actors::DeferredValues& values, const Values& found, base::WallTime now,
                      const Leave& leave);
  [[nodiscard]] std::string folder() const { return folder_of(incarnation_); }
  [[nodiscard]] static base::WallTime time_in(const std::string& key);
  void remove(actors::DeferredValues& values, const actors::DeferredValues::Value& value,
              const Job& job);

  Stored& stored_;
  const std::string& incarnation_;
  // Of the last read.
  std::string lowest_added_;  ///< since it began
  bool has_new_commands_ = false;
};

/// From a node to a batch: an operator's `work retry` or `work cancel`, for the jobs in backoff
/// outside of its outbox.
struct SteerPausedJobs {
  using Reply = control::BatchStatus;
  bool cancels = false;
  std::string failure{};  ///< see control::WorkFilter
  bool only_waiting = false;
  bool with_paged_jobs = false;  ///< a cancel also ends the inputs, and the jobs that await a retry
  // An empty bound means all jobs.
  std::optional<std::uint64_t> inputs_until{};   ///< an index
  std::optional<std::uint64_t> retries_until{};  ///< a position among the failures
  std::optional<std::uint64_t> backoff_until{};  ///< see BackoffJobs::Order::until
  BackoffJobs::Narrowing narrowing{};
  TROUPE_MESSAGE(SteerPausedJobs, cancels, failure, only_waiting, with_paged_jobs, inputs_until,
                 retries_until, backoff_until, narrowing)

  [[nodiscard]] BackoffJobs::Order for_backoff_jobs() const {
    return {.verb = cancels ? BackoffJobs::Verb::cancel : BackoffJobs::Verb::resume,
            .failure = failure,
            .only_waiting = only_waiting,
            .narrowing = narrowing};
  }
};

}  // namespace troupe::node

/// A command without a narrowing keeps the bytes with which 0.4.0 has stored it.
template <>
struct troupe::base::WireCodec<troupe::node::BackoffJobs::Order>
    : node::SparseCodec<node::BackoffJobs::Order, 5> {};
template <>
struct troupe::base::WireCodec<troupe::node::BackoffJobs::Stored>
    : node::SparseCodec<node::BackoffJobs::Stored> {};

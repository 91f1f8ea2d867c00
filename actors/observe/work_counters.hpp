#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/message/kind_table.hpp"
#include "base/clock.hpp"
#include "base/job_state.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// Replied, and then each Undelivered::Reason.
enum class WorkOutcome : std::uint8_t {
  replied,
  refused,
  attempts_used,
  timed_out,
  cancelled,
  too_large,
  no_receiver,
  reply_dropped,
  not_started,
};
inline constexpr std::array<std::string_view, 9> work_outcome_names{
    "replied",   "refused",     "attempts_used", "timed_out",  "cancelled",
    "too_large", "no_receiver", "reply_dropped", "not_started"};

/// The jobs and deliveries of one node for one receiver. A job counts either here or in a
/// base::QueueMark.
struct WorkFigures {
  std::string receiver{};
  bool gets_jobs = false;
  /// Jobs and deliveries, without the batches that wait for their start.
  std::array<std::uint64_t, base::open_job_states> by_state{};
  /// Since 1970; 0 without work. It may be that of one that was added in the same second.
  std::int64_t oldest_added_ms = 0;
  std::uint64_t failed_attempts = 0;
  std::array<std::uint64_t, work_outcome_names.size()> by_outcome{};
  /// Only jobs, and also those of batches that wait for their start.
  std::array<std::uint64_t, base::open_job_states> jobs{};
  /// Since when the oldest job in base::JobState::waiting could begin. As exact as
  /// `oldest_added_ms`.
  std::int64_t waiting_since_ms = 0;
  base::Duration typical_run{};  ///< the median of the last runs that have replied
  /// Jobs of deliver() that have used up their attempts or their time. No batch keeps them.
  std::uint64_t given_up = 0;
  // Within WorkCounters::recent_time.
  bool has_recent_end = false;
  bool has_recent_failure = false;

  [[nodiscard]] std::uint64_t jobs_in(base::JobState state) const {
    return jobs.at(static_cast<std::size_t>(state));
  }
  [[nodiscard]] std::int64_t waiting_ms(std::int64_t now_ms) const {
    return waiting_since_ms != 0 && waiting_since_ms < now_ms ? now_ms - waiting_since_ms : 0;
  }
  [[nodiscard]] std::uint64_t count(base::JobState state) const {
    return by_state.at(static_cast<std::size_t>(state));
  }
  [[nodiscard]] std::int64_t oldest_ms(std::int64_t now_ms) const {
    return oldest_added_ms != 0 && oldest_added_ms < now_ms ? now_ms - oldest_added_ms : 0;
  }
};

/// Counts the entries of all outboxes of a node by their receivers, so that no view has to visit
/// the senders. An entry costs nothing while it waits.
///
/// Thread-safe, with one lock for each receiver. It outlives its tickets. Each receiver with work
/// has its own account. Of the idle ones that are no kinds, it keeps only the last few hundred.
class WorkCounters {
  struct Account;
  struct Sum;
  enum class Counts : std::uint8_t { deliveries, jobs, unstarted_jobs, marked_jobs };

 public:
  /// The labels of metrics for receivers that are no kinds.
  static constexpr std::size_t strangers_max = 128;
  static constexpr std::chrono::seconds recent_time{30};
  static constexpr std::size_t awaiting_max = 1'000;

  /// One entry, which counts while the ticket lives. Not thread-safe. An empty one does nothing.
  class Ticket {
   public:
    Ticket() = default;
    Ticket(Ticket&& other) noexcept { swap(other); }
    Ticket& operator=(Ticket&& other) noexcept {
      swap(other);
      return *this;
    }
    ~Ticket();

    /// `ready_ms`: since when it could begin, if that is later than its addition.
    void set(base::JobState state, std::int64_t ready_ms = 0);
    void note_run(base::Duration time) const;
    void note_failed_attempt() const;
    void note_given_up() const;
    /// The entry has ended for good. Without an outcome or this call, it has only left this node.
    void end(std::optional<WorkOutcome> outcome);

    explicit operator bool() const { return account_ != nullptr; }
    [[nodiscard]] base::JobState state() const { return state_; }
    [[nodiscard]] bool is_job() const { return counts_ != Counts::deliveries; }

   private:
    friend class WorkCounters;
    void swap(Ticket& other) noexcept;

    Account* account_ = nullptr;
    std::int64_t added_ms_ = 0;
    std::int64_t ready_ms_ = 0;
    std::uint32_t count_ = 1;
    base::JobState state_ = base::JobState::waiting;
    Counts counts_ = Counts::deliveries;
  };

  WorkCounters();
  ~WorkCounters();
  WorkCounters(const WorkCounters&) = delete;
  WorkCounters& operator=(const WorkCounters&) = delete;

  /// The name under which all views show the work for `receiver`: the hosted name or pattern, or
  /// else the name of a pool. It is never that of one actor among many.
  [[nodiscard]] static std::string group_of(std::string_view receiver, bool is_job);
  /// The same without regard to PoolNames, so it never changes. Senders wait under this name, and
  /// the history is kept under it.
  [[nodiscard]] static std::string queue_of(std::string_view receiver, bool is_job);

  /// Call it about once a second.
  void note_time(base::TimePoint now) { time_.store(now, std::memory_order_relaxed); }

  /// The entry waits. `receiver` is empty if it has no name in the cluster.
  /// One ticket may stand for `count` of them.
  [[nodiscard]] Ticket open(std::string_view receiver, bool is_job, std::int64_t added_ms,
                            std::uint64_t count = 1) {
    return issue(receiver, is_job ? Counts::jobs : Counts::deliveries, base::JobState::waiting,
                 added_ms, count);
  }
  /// The jobs of a batch that waits for its start. They have no age.
  [[nodiscard]] Ticket open_unstarted(std::string_view pool, base::JobState state,
                                      std::uint64_t count) {
    return issue(pool, Counts::unstarted_jobs, state, 0, count);
  }
  /// A sender has woken, and its mark still counts so many of its jobs. The figures leave them out.
  [[nodiscard]] Ticket open_marked(std::string_view pool, base::JobState state,
                                   std::uint64_t count) {
    return issue(pool, Counts::marked_jobs, state, 0, count);
  }
  /// Whether marks may be missing or out of date, because an earlier release has used the store.
  [[nodiscard]] bool are_marks_partial() const { return are_marks_partial_.load(); }
  void set_marks_partial(bool are_partial) { are_marks_partial_.store(are_partial); }
  /// Whether senders that were awake on a lost node still wait for their start on this one. Their
  /// jobs are not counted, and have no marks.
  [[nodiscard]] bool lacks_senders() const { return lacks_senders_.load(); }
  void set_lacks_senders(bool lacks) { lacks_senders_.store(lacks); }
  /// Rises when a sender of this node has stored a change of its marks.
  [[nodiscard]] std::uint64_t mark_changes() const { return mark_changes_.load(); }
  void note_mark_change() { ++mark_changes_; }
  /// Lists a pool before its first job.
  void add_pool(std::string_view name);

  /// For a pool whose actor runs on this node; see Quarantine::BadSites.
  void set_quarantined(const std::string& pool, std::map<std::string, base::TimePoint> sites);
  /// By pool.
  [[nodiscard]] std::map<std::string, std::vector<std::string>> quarantined(
      base::TimePoint now) const;

  /// A job waits for the results of jobs that get no worker of this pool. It counts for some
  /// seconds, because its client asks again each second.
  void note_awaiting(const std::string& pool, const std::string& job, base::TimePoint now);
  /// The ids of such jobs, up to `awaiting_max`.
  [[nodiscard]] std::vector<std::string> awaiting(const std::string& pool,
                                                  base::TimePoint now) const;

  /// By group_of(), sorted.
  [[nodiscard]] std::vector<WorkFigures> all_figures() const;
  /// The same for metrics. Beyond `strangers_max`, receivers count as "other". One that has been
  /// idle since the last call gives its label to one with work.
  [[nodiscard]] std::vector<WorkFigures> figures();

 private:
  /// The caller is one of its users.
  [[nodiscard]] Account& account_of(std::string_view receiver, bool is_job);
  [[nodiscard]] Account& account_named(const std::string& name) TROUPE_REQUIRES(mutex_);
  void forget_idle_accounts() TROUPE_REQUIRES(mutex_);
  [[nodiscard]] std::map<std::string, Sum> add_up() const TROUPE_REQUIRES(mutex_);
  void assign_labels(std::map<std::string, Sum>& groups) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] Ticket issue(std::string_view receiver, Counts counts, base::JobState state,
                             std::int64_t added_ms, std::uint64_t count);

  std::atomic<bool> are_marks_partial_{false};
  std::atomic<bool> lacks_senders_{false};
  std::atomic<std::uint64_t> mark_changes_{0};
  /// Most receivers are found here, without a lock.
  std::array<std::atomic<Account*>, kinds_max> by_kind_{};
  mutable base::Mutex mutex_;
  std::map<std::string, std::unique_ptr<Account>> accounts_ TROUPE_GUARDED_BY(mutex_);
  std::map<std::string, std::map<std::string, base::TimePoint>> quarantined_
      TROUPE_GUARDED_BY(mutex_);
  /// Until when each counts, by pool and job.
  std::map<std::pair<std::string, std::string>, base::TimePoint> awaiting_
      TROUPE_GUARDED_BY(mutex_);
  base::TimePoint awaiting_pruned_at_ TROUPE_GUARDED_BY(mutex_){};
  std::atomic<base::TimePoint> time_{};
  std::uint64_t uses_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< of the accounts that are no kinds
  std::uint64_t uses_at_figures_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t accounts_kept_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< by forget_idle_accounts()
  std::set<std::string> labels_ TROUPE_GUARDED_BY(mutex_);
  /// The counters that have left the label "other", so that its series never fall.
  WorkFigures former_others_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors

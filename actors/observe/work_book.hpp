#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/message/kind_table.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// `failing`: it has failed, and waits for its next attempt. `paused`: its batch is.
/// `scheduled`: its delay is not over.
enum class WorkState : std::uint8_t { waiting, running, failing, paused, scheduled };
[[nodiscard]] constexpr std::string_view to_string(WorkState state) {
  constexpr std::array<std::string_view, 5> names{"waiting", "running", "failing", "paused",
                                                  "scheduled"};
  return names.at(static_cast<std::size_t>(state));
}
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

/// The jobs and deliveries of one node for one receiver.
struct WorkFigures {
  std::string receiver{};
  bool gets_jobs = false;
  std::array<std::uint64_t, 5> by_state{};
  /// Since 1970; 0 without work. It may be that of one that was added in the same second.
  std::int64_t oldest_added_ms = 0;
  std::uint64_t failed_attempts = 0;
  std::array<std::uint64_t, work_outcome_names.size()> by_outcome{};

  [[nodiscard]] std::uint64_t count(WorkState state) const {
    return by_state.at(static_cast<std::size_t>(state));
  }
  [[nodiscard]] std::int64_t oldest_ms(std::int64_t now_ms) const {
    return oldest_added_ms != 0 && oldest_added_ms < now_ms ? now_ms - oldest_added_ms : 0;
  }
};

/// Counts the entries of all outboxes of a node by their receivers, so that no view has to visit
/// the senders. An entry costs nothing while it waits.
///
/// Thread-safe, with one lock for each receiver. It outlives its tickets. Beyond `strangers_max`
/// receivers that are no kinds, further ones count as "other".
class WorkBook {
  struct Account;

 public:
  static constexpr std::size_t strangers_max = 128;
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

    void set(WorkState state);
    void note_failed_attempt() const;
    /// The entry has ended for good. Without this, it has only left this node.
    void end(WorkOutcome outcome);

    explicit operator bool() const { return account_ != nullptr; }
    [[nodiscard]] WorkState state() const { return state_; }
    [[nodiscard]] bool is_job() const { return is_job_; }

   private:
    friend class WorkBook;
    void swap(Ticket& other) noexcept;
    void leave(const WorkOutcome* outcome);

    Account* account_ = nullptr;
    std::int64_t added_ms_ = 0;
    std::uint32_t count_ = 1;
    WorkState state_ = WorkState::waiting;
    bool is_job_ = false;
  };

  WorkBook();
  ~WorkBook();
  WorkBook(const WorkBook&) = delete;
  WorkBook& operator=(const WorkBook&) = delete;

  /// The name under which all views show the work for `receiver`: the hosted name or pattern, or
  /// else the name of a pool. It is never that of one actor among many.
  [[nodiscard]] static std::string group_of(std::string_view receiver, bool is_job);

  /// The entry waits. `receiver` is empty if it has no name in the cluster.
  /// One ticket may stand for `count` of them.
  [[nodiscard]] Ticket open(std::string_view receiver, bool is_job, std::int64_t added_ms,
                            std::uint32_t count = 1);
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

  /// Sorted by receiver. One that had work stays.
  [[nodiscard]] std::vector<WorkFigures> figures() const;

 private:
  [[nodiscard]] Account& account_of(std::string_view receiver, bool is_job);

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
  std::size_t strangers_ TROUPE_GUARDED_BY(mutex_) = 0;
};

}  // namespace troupe::actors

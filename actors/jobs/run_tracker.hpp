#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/jobs/pool_rules.hpp"
#include "actors/jobs/run_outputs.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/message/block_function.hpp"
#include "actors/reply_right.hpp"
#include "actors/scheduler/timers.hpp"
#include "actors/state/job_context.hpp"
#include "actors/state/job_messages.hpp"
#include "base/mutex.hpp"

namespace troupe::base {
class TransitBudget;
}

namespace troupe::actors {

/// A handler that is at work for a job, for operators.
struct RunningJob {
  std::uint64_t run = 0;  ///< as in the sender's OutboxEntry
  std::string receiver{};
  std::string sender{};
  std::uint32_t type_id = 0;
  std::string key{};
  std::uint32_t attempt = 0;
  base::Duration age{};
  std::uint64_t done = 0;
  std::uint64_t total = 0;  ///< 0: it has told no progress
  /// It was cancelled or has timed out, and its handler has not returned.
  bool is_stopped = false;
  DeliverySerial serial{};
  base::Duration quiet{};  ///< at least so long it has had neither progress nor output
  std::string id{};        ///< see job_id()
  std::string site{};      ///< see RunDetails
  /// So long it has been quiet while its processes used no processor either. 0 if it has none.
  base::Duration idle{};
};

/// What runs need of their actor system.
struct RunLinks {
  /// Calls a function outside of any actor, and logs its exceptions.
  void (*call_outside)(const std::function<void()>& function) = nullptr;
  /// Calls `on_reply` once, maybe at once.
  void (*send_request)(const AnyRef& to, Envelope message, base::Duration timeout,
                       BlockFunction<void(Envelope&&)> on_reply) = nullptr;
  base::TransitBudget* budget = nullptr;  ///< null: reports take nothing of it
  /// Where a sender asks for the runs of this node's actors. Without it, none is adopted.
  std::function<AnyRef()> runner{};
  /// Returns the reference that answers for a sender now, or an empty one while no inquiry can be
  /// made. `name` is empty if the sender has none. Without this function, the tracker asks
  /// `sender`.
  std::function<AnyRef(const AnyRef& sender, const std::string& name)> find_sender{};
};

/// The runs of jobs on this node, each until its sender has stored how it ended. So a result waits
/// for a sender that moves, also after its worker has ended. It ends a run whose time is over, or
/// that its sender has cancelled, and drops the result of that handler. The sender learns of such
/// an end only when the run's child processes have ended, so no next run begins beside them.
///
/// If nobody awaits a run, the tracker asks its sender by name. The sender adopts the run, or the
/// tracker stops it.
///
/// Thread-safe. Calls nothing under its lock.
class RunTracker {
 public:
  /// Every number of a run has it.
  static constexpr std::uint64_t run_bit = std::uint64_t{1} << 63U;
  static constexpr base::Duration await_time = run_await_time;
  /// After each such time, the tracker asks the sender of a report whether it still needs it.
  static constexpr base::Duration report_kept = std::chrono::hours{1};
  /// So long a node that leaves waits for the sender of a report.
  static constexpr base::Duration report_awaited = std::chrono::seconds{30};
  /// So long a blocking handler has to notice its stop token, before it loses its worker slot.
  static constexpr base::Duration stop_grace = std::chrono::seconds{1};
  /// So many handlers that ignore their stop token may lose their worker slots. Each keeps a
  /// thread.
  static constexpr std::size_t left_threads_max = 32;
  /// So many inquiries leave in each `await_time`. In an outage, no run at all may be awaited.
  static constexpr std::size_t inquiries_a_poll = 256;
  /// So many inquiries may wait for one sender.
  static constexpr std::size_t open_inquiries_a_sender = 64;

  /// What the pools of this node take. A drain goes through these in order.
  enum class Intake : std::uint8_t {
    all_jobs,
    external_jobs,  ///< its own workers take only asks and tells
    results,        ///< external workers get no jobs either
    nothing,        ///< external workers keep their results for the next node
  };
  /// The runs for which senders still need this node.
  struct OpenRuns {
    bool has_own = false;  ///< one of this node's actors runs, or is stopping
    bool has_external = false;
    bool has_unconfirmed = false;  ///< one has ended a moment ago, and its sender is storing that
  };
  enum class StopCause : std::uint8_t { fault, drain };

  /// Called on any thread, after the stop token is set. After a call with `keeps_place`, another
  /// one without it may follow.
  using OnStop = BlockFunction<void(bool keeps_place)>;

  RunTracker(const base::Clock& clock, Timers& timers, RunLinks links);
  ~RunTracker();
  RunTracker(const RunTracker&) = delete;
  RunTracker& operator=(const RunTracker&) = delete;

  /// For JobContext::client().
  void set_access(std::shared_ptr<detail::ClusterAccess> access);

  [[nodiscard]] const RunLinks& links() const { return links_; }
  /// A runner begins no job of a paused pool.
  [[nodiscard]] PoolRules& rules() { return rules_; }
  [[nodiscard]] Intake intake() const { return intake_.load(std::memory_order_relaxed); }
  /// Never widens it. Call it from one thread only.
  void limit_intake(Intake most);

  /// Without effect if the run has ended. A report of its end also says that its handler has
  /// returned. An `owner` takes its runs along when it moves. The tracker adds the details that it
  /// knows.
  void note(std::uint64_t run, RunReport report, base::ActorId owner = {});
  /// A runner has taken this offer, and asks its sender.
  void note_offer(std::uint64_t run, const JobOffer& offer, base::ActorId owner = {});
  /// The last checkpoint of earlier attempts, which the sender's permit has brought.
  void inherit_checkpoint(std::uint64_t run, base::Bytes checkpoint);
  /// The sender has agreed to a noted run. Returns null if the run was cancelled meanwhile, and
  /// must not begin. A run that began at another node has an `age`.
  [[nodiscard]] std::shared_ptr<detail::JobState> begin(std::uint64_t run, const JobOffer& offer,
                                                        OnStop on_stop, std::string_view site = {},
                                                        base::Duration age = {});
  /// Calls time_out() when the handler of a begun run has had this time in the actor `worker`.
  void limit_time(std::uint64_t run, base::Duration limit, base::ActorId worker);
  /// The actor gets no turns until resume_time(), so that time does not count against its limits.
  void pause_time(base::ActorId worker);
  void resume_time(base::ActorId worker);
  /// Its handler has run for longer than this limit.
  void time_out(std::uint64_t run, base::Duration limit);
  /// Takes a report from the last holder of the owner's name.
  void adopt(std::uint64_t run, RunReport report, base::ActorId owner);
  /// The run has lost its worker, or was not permitted. Nothing of it stays.
  void drop(std::uint64_t run);
  /// A stopped run has lost its worker, which may come back without having heard of the stop. So it
  /// stays ended for `report_kept`, although its sender forgets it.
  void keep_stopped(std::uint64_t run, base::ActorId owner);
  /// Counts a handler that ignores its stop token, until it returns. False at the bound.
  [[nodiscard]] bool leave_thread(std::uint64_t run);

  // For the sender.
  /// Answers with a RunReport. See RunStep for the last two.
  void await(std::uint64_t run, ReplyRight asker, std::uint64_t reply_bytes_max = 0,
             std::optional<std::uint64_t> known_checkpoint = {});
  /// See RunStep::keeps_place.
  void cancel(std::uint64_t run, bool keeps_place = false);
  /// Also stops a handler that still runs, because nobody wants its result. With an `owner`, that
  /// also holds for a run of which its worker has not told yet.
  void forget(std::uint64_t run, base::ActorId owner = {});
  /// Whether the run has a handler that has not returned.
  [[nodiscard]] bool is_at_work(std::uint64_t run) const;

  /// Forgets the runs of an owner, and returns the reports of those that have ended.
  [[nodiscard]] std::map<std::uint64_t, RunReport> take_all(base::ActorId owner);
  /// Whether a run has just ended, and its sender has not stored that.
  [[nodiscard]] bool has_fresh_report() const;
  /// For a node that leaves: asks the senders of these reports whether they still need them. One
  /// that has died meanwhile may not know the run any more, and would never say so by itself.
  void inquire_after_fresh_reports();
  /// Notes whose progress has changed since the last call, so that handlers need no clock. Tells
  /// some of their senders at once, which all learn it within `await_time`.
  void sample_progress();
  [[nodiscard]] std::vector<RunningJob> running() const;
  /// See RunOutputs::read(). It also has a run that is at work and has printed nothing.
  [[nodiscard]] std::vector<RunOutput> read_output(std::string_view job, OutputPlace from);
  /// The runs of note_offer() that have not ended, and are at least so old. They may not have
  /// begun.
  [[nodiscard]] std::size_t count_open(const std::string& receiver, base::Duration age) const;
  [[nodiscard]] std::size_t left_threads() const;
  /// Whether the reports that no sender has fetched fill their part of the node's budget.
  [[nodiscard]] bool lacks_room() const;
  /// Ends the runs of this node's actors as failed, and stops their handlers. Returns how many had
  /// begun, by their receiver.
  std::map<std::string, std::uint32_t> stop_all(const std::string& why,
                                                StopCause cause = StopCause::fault);
  [[nodiscard]] OpenRuns open_runs() const;
  /// Whether this node's death would cost a job an attempt other than its first. For the test kit.
  [[nodiscard]] bool repeats_a_job() const;
  /// Whether a stopped run still has a child process, or its sender is just learning of its end.
  [[nodiscard]] bool awaits_processes() const;
  /// Has the child processes of stopped runs killed now.
  void end_graces();
  /// The system has refused a child process, for this reason.
  void note_shortage(std::string why);
  /// The last such reason, unless it is old.
  [[nodiscard]] std::string shortage() const;
  /// The system ends.
  void clear();

 private:
  class Host;
  struct Run {
    RunReport report;
    base::ActorId owner;
    base::TimePoint noted_at;
    ReplyRight asker;
    std::string receiver{};
    AnyRef sender{};  ///< empty if the run began at another node
    DeliverySerial job{};
    std::string sender_name{};  ///< empty if it has none
    base::TimePoint inquired_at{};
    bool outlives_forget = false;
    bool was_awaited = false;
    std::uint64_t reply_bytes_max = 0;                ///< for `asker`
    std::shared_ptr<void> booking{};                  ///< destroyed outside of the lock
    std::optional<std::uint64_t> known_checkpoint{};  ///< to `asker`
    base::Bytes inherited_checkpoint{};               ///< until its handler begins
    bool had_process = false;                         ///< when it was stopped
    bool is_inquiring = false;
    std::uint32_t attempt = 0;
    /// The first poll that has found no `asker` since the last await.
    base::TimePoint unawaited_since = base::time_never;
  };
  struct Inquiry {
    AnyRef sender;
    std::string name;
    RunStep step;
  };
  struct Handler {
    RunningJob job;
    base::TimePoint began;
    std::shared_ptr<detail::JobState> state;
    OnStop on_stop;
    base::ActorId worker{};
    base::Duration limit{};
    base::TimePoint times_out_at{};
    base::TimePoint paused_at = base::time_never;
    Timers::Id timer = 0;
    bool is_left = false;
    base::TimePoint progressed_at = began;           ///< to `job.done`, or by output
    base::TimePoint computed_at = base::time_never;  ///< its processes
    // See ProcessHost::on_grace().
    std::uint32_t open_graces = 0;
    base::TimePoint grace_began{};
    base::Duration graces{};      ///< those that are over
    base::Duration given_back{};  ///< a part of `times_out_at`
  };
  /// A run that was told to stop, and has not stopped yet. To its sender it still runs.
  struct Stopping {
    RunReport report;
    std::shared_ptr<detail::JobState> state;
    base::TimePoint awaits_handler_until;
  };

  [[nodiscard]] bool give_graces_back(std::uint64_t run);
  void stop(std::uint64_t run, RunReport report, bool keeps_place = false);
  [[nodiscard]] bool hold_report(std::uint64_t run, const RunReport& report, bool keeps_place)
      TROUPE_REQUIRES(mutex_);
  /// Returns false if the run is still stopping.
  bool release_report(std::uint64_t run);
  void watch_stopping(std::uint64_t run);
  void send_report(ReplyRight asker, RunReport report) const;
  void add_details(std::uint64_t run, RunReport& report) const TROUPE_REQUIRES(mutex_);
  [[nodiscard]] bool has_new_checkpoint(std::uint64_t run) const TROUPE_REQUIRES(mutex_);
  void tell_checkpoint(std::uint64_t run);
  void open_output(const Handler& handler) TROUPE_REQUIRES(mutex_);
  void note_output(std::uint64_t run, std::string_view part);
  void set_timer(Handler& handler) TROUPE_REQUIRES(mutex_);
  /// Returns whether the handler had been stopped.
  bool end_handler(std::uint64_t run) TROUPE_REQUIRES(mutex_);
  void poll_later() TROUPE_REQUIRES(mutex_);
  void poll();
  [[nodiscard]] std::vector<Inquiry> choose_inquiries(const std::vector<std::uint64_t>& due)
      TROUPE_REQUIRES(mutex_);
  [[nodiscard]] Inquiry begin_inquiry(std::uint64_t number, Run& run) TROUPE_REQUIRES(mutex_);
  void inquire(Inquiry inquiry, base::Duration timeout);
  enum class Need : std::uint8_t { none, possible, sender_missing };
  void end_inquiry(std::uint64_t number, Need need);

  const base::Clock& clock_;
  Timers& timers_;
  const RunLinks links_;
  const std::shared_ptr<Host> host_;
  PoolRules rules_;
  std::atomic<Intake> intake_{Intake::all_jobs};
  mutable base::Mutex mutex_;
  BlockMap<std::uint64_t, Run> runs_ TROUPE_GUARDED_BY(mutex_);
  BlockMap<std::uint64_t, Handler> handlers_ TROUPE_GUARDED_BY(mutex_);
  std::map<std::uint64_t, Stopping> stopping_ TROUPE_GUARDED_BY(mutex_);
  RunOutputs outputs_ TROUPE_GUARDED_BY(mutex_){clock_};
  std::string shortage_ TROUPE_GUARDED_BY(mutex_);
  base::TimePoint shortage_ends_at_ TROUPE_GUARDED_BY(mutex_){};
  std::size_t left_threads_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool will_poll_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::actors

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "actors/durable/outbox_entries.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/reply_right.hpp"
#include "actors/state/job_messages.hpp"

namespace troupe::actors {

/// The jobs of one outbox, and the bytes of their messages in memory.
struct JobLoad {
  std::size_t all = 0;
  std::size_t all_bytes = 0;
  std::size_t fresh = 0;  ///< they have neither begun nor paused here
  std::size_t fresh_bytes = 0;
  std::size_t used = 0;  ///< the others
  std::size_t used_bytes = 0;
  std::size_t paused = 0;   ///< those of them that have paused
  std::uint64_t begun = 0;  ///< runs, since the actor has started
  // The sums of what the jobs that run have told JobContext::progress().
  std::uint64_t progress_done = 0;
  std::uint64_t progress_total = 0;
  std::size_t history_bytes = 0;  ///< of their AttemptLogs and checkpoints
};

/// Carries the entries of an outbox to receivers without state. It offers each job, lets one worker
/// begin it, counts that, and waits for the end of the run.
///
/// Belongs to the actor's turn. Owns no entry.
class Jobs {
 public:
  /// From so many on, the actor's mailbox waits. Jobs may wait for hours, and their sender has to
  /// answer meanwhile, so this is more than for other deliveries.
  static constexpr std::size_t jobs_max = 200'000;

  /// A larger reply stays with its runner until the node's budget has room for it.
  static constexpr std::size_t pushed_reply_bytes_max = std::size_t{16} << 10U;

  Jobs(const WorkContext& context, OutboxEntries& entries);

  /// It is offered after begin() or resume().
  void add(OutboxItem& item);
  /// After add(), for a new job: offers it before it is stored, if that can spare a commit.
  void offer_early(const OutboxItem& item);
  /// Takes the step that follows from the entry, which is stored.
  void resume(const OutboxItem& item);
  /// It is not offered or begun until resume().
  void hold(const OutboxItem& item);
  void begin();
  /// Offers what waits, as far as the actor can take more results.
  void go_on();
  /// Between handlers: answers a worker that wants to begin a job.
  void permit(const RunStep& step, ReplyRight worker);
  /// Between handlers: answers a runner that has kept a report for long.
  void answer_inquiry(const RunStep& step, ReplyRight runner);
  /// Between handlers: a runner tells why an offer waits.
  void note_explanation(const RunStep& step);
  /// The job has ended, and its entry is about to be removed.
  void on_ended(const OutboxItem& item);

  /// For the save that is being made; see StateStore::State::can_wait.
  [[nodiscard]] bool take_patience() { return std::exchange(can_save_wait_, false); }

  /// While more jobs have paused, each that pauses goes back to its TaggingSender.
  void set_pausing_max(std::size_t count) { pausing_max_ = count; }
  /// While it is set, no job is offered or begins. Requires a cluster of 0.3.0 or later.
  void set_paused(bool is_paused);
  /// 0: no limit.
  void set_running_max(std::size_t count) { running_max_ = count; }
  // See WorkTable.
  [[nodiscard]] bool describe_wait(SenderWait& wait) const;
  void withdraw();
  void stop();

  /// Without the figures that only the outbox knows.
  [[nodiscard]] const JobLoad& load() const { return load_; }
  /// The job for this receiver that an operator wants to be rid of first, or null.
  [[nodiscard]] OutboxItem* worst_for(const std::string& to) const;
  /// Why the offers to its receiver fail. Empty if they do not, or if it does not wait for that.
  [[nodiscard]] std::string_view offer_failure(const OutboxItem& item) const;
  /// What its runner has last told of a job that runs, or null.
  [[nodiscard]] const RunDetails* details(const OutboxItem& item) const {
    return jobs_.at(item.key()).details.get();
  }
  /// Ends the pause after such a failure. False if there is none.
  bool offer_again(const OutboxItem& item);
  void describe_offers(WaitingWork& work) const;
  [[nodiscard]] std::size_t size() const { return jobs_.size(); }
  [[nodiscard]] std::size_t running() const { return running_.size(); }
  /// Whether this node keeps the run of one of them.
  [[nodiscard]] bool has_run_here() const;
  [[nodiscard]] bool has_receiver(const std::string& to) const { return queues_.contains(to); }

 private:
  using Key = OutboxItem::Key;
  static constexpr std::size_t window_max = 2'048;
  static constexpr std::size_t window_usual = 512;
  static constexpr std::size_t window_min = 8;

  /// The jobs for one receiver.
  struct Queue {
    std::string to;
    std::size_t window = window_usual;
    base::Duration shortest_wait = base::Duration::max();  ///< of an offer for its worker
    BlockSet<std::pair<int, Key>> waiting;                 ///< by the negated priority
    BlockMap<int, std::size_t, std::greater<>> offered;    ///< how many, by priority
    std::size_t count = 0;
    std::uint32_t failures = 0;  ///< of offers, in a row
    std::string failure;
    std::string explanation;     ///< the last one; see Job::is_explained
    base::TimePoint tried_at;    ///< the end of the last pause
    std::uint64_t pause = 0;     ///< its number; 0 unless the offers pause
    std::shared_ptr<void> turn;  ///< see WorkOwner::await_receiver()
  };
  /// What this actor does about a job. Unlike its WorkPhase, that does not outlive the actor.
  enum class Activity : std::uint8_t { queued, offered, awaited, held };
  struct Job {
    OutboxItem* item = nullptr;
    Queue* queue = nullptr;
    Activity activity = Activity::held;
    bool is_fresh = true;
    bool has_paused = false;
    bool is_offered_unstored = false;  ///< it has left offer_early(), and has not been resumed
    bool is_explained = false;         ///< its receiver has told why its offer waits
    std::uint32_t misses = 0;          ///< awaits in a row that did not find the run
    std::uint64_t step = 0;            ///< answers and timers of earlier steps do not count
    base::TimePoint offered_at{};
    std::uint64_t timer = 0;
    BookingQueue::Booked result{};  ///< while it is fetched
    std::unique_ptr<RunDetails> details{};
    std::size_t history_bytes = 0;  ///< as counted in load_
    std::uint64_t checkpoint = 0;   ///< the number of the last one of its run
  };
  struct WaitingWorker {
    RunStep step;
    ReplyRight worker;
  };

  [[nodiscard]] Job* find(DeliverySerial serial);
  void enter(Job& job, Activity activity);
  template <class Function>
  void call_in_step(const Key& key, std::uint64_t step, const Function& function);
  [[nodiscard]] std::function<void()> in_step(const Job& job, std::function<void(Job&)> function);
  void after(base::Duration delay, Job& job, std::function<void(Job&)> function);
  [[nodiscard]] OnReply expect(const Job& job, void (Jobs::*take)(Job&, Envelope&));
  void cancel_timer(Job& job);
  void note_use(Job& job);
  [[nodiscard]] bool can_wait_for_store(const OutboxItem& item) const;
  void resume(Job& job);
  /// Before the first job that waits, of which there is one.
  [[nodiscard]] static std::size_t offers_ahead(const Queue& queue);
  [[nodiscard]] bool may_offer(const Queue& queue) const;
  [[nodiscard]] bool has_missed_start(const OutboxEntry& entry) const;
  void watch_deadlines();
  void end_late_jobs();
  void finish_soon(Job& job, DeliveryEnd end);
  void offer(Job& job);
  void on_offer_ended(Job& job, Envelope& reply);
  void pause_offers(Queue& queue, bool is_absent);
  void end_pause(Queue& queue);
  [[nodiscard]] std::string_view offer_failure(const Queue& queue) const;
  void fit_window(Queue& queue, base::Duration wait);
  [[nodiscard]] bool is_behind_with_results(const RunStep& step) const;
  void permit_waiting_workers();
  void send_body(const Key& key, const std::shared_ptr<ReplyRight>& worker);
  void await(Job& job, std::size_t reply_bytes_max = pushed_reply_bytes_max);
  void fetch(Job& job, std::size_t bytes);
  void hand_back(Job& job);
  [[nodiscard]] std::function<bool()> is_in_step(const Job& job) const;
  void on_report(Job& job, Envelope& reply);
  void set_details(Job& job, std::unique_ptr<RunDetails> details);
  void note_end_of_run(Job& job, RunReport& report);
  void count_history(Job& job);
  bool take_checkpoint(Job& job, RunDetails& details);
  void try_again(Job& job, const RunReport& report, bool is_lost = false);
  void await_left_handlers(Job& job);
  void finish(Job& job, const DeliveryEnd& end, std::optional<base::Bytes> body = {});
  void forget_run_when_stored(const OutboxEntry& entry);

  const WorkContext& context_;
  OutboxEntries& entries_;
  BlockMap<Key, Job> jobs_;
  BlockMap<std::string, Queue> queues_;   ///< by receiver_key()
  BlockSet<std::string> changed_queues_;  ///< since go_on()
  BlockSet<Key> running_;
  std::size_t running_max_ = 0;
  std::set<std::pair<base::WallTime, Key>> deadlines_;  ///< by OutboxEntry::start_by
  base::WallTime deadline_timer_at_ = base::WallTime::max();
  std::uint64_t deadline_timer_ = 0;
  BookingQueue results_;
  std::list<WaitingWorker> waiting_workers_;  ///< until results are stored
  JobLoad load_;
  std::size_t pausing_max_ = std::numeric_limits<std::size_t>::max();
  std::size_t unstored_ends_ = 0;  ///< a large reply counts as several
  std::size_t reply_bytes_ = 0;    ///< of the job whose notice is being handled
  std::uint64_t last_pause_ = 0;
  bool can_save_wait_ = false;
};

}  // namespace troupe::actors

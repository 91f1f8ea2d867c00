#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "actors/durable/job_offers.hpp"
#include "actors/durable/outbox_entries.hpp"
#include "actors/durable/run_notes.hpp"
#include "actors/durable/start_deadlines.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/reply_right.hpp"
#include "actors/state/job_messages.hpp"

namespace troupe::actors {

class QueueMarks;

/// Carries the entries of an outbox to receivers without state. It offers each job, lets one worker
/// begin it, counts that, and waits for the end of the run.
///
/// A large batch gathers the requests of workers and the results that have already arrived, and
/// makes one save for each such group. It never waits for a group to fill.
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
  /// Between handlers: answers a runner whose run nobody awaits. Adopts the run if its job waits.
  void answer_inquiry(const RunStep& step, ReplyRight runner);
  /// Between handlers: a runner tells why an offer waits.
  void note_explanation(const RunStep& step);
  /// The job has ended, and its entry is about to be removed.
  void on_ended(const OutboxItem& item);

  /// In TaggingSender::on_ended(): whether another such call follows before the commit.
  [[nodiscard]] bool has_further_end() const { return has_further_end_; }
  /// For the save that is being made; see StateStore::State::can_wait.
  [[nodiscard]] bool take_patience() { return std::exchange(can_save_wait_, false); }

  /// While more jobs have paused, each that pauses goes back to its TaggingSender.
  void set_backoff_jobs_max(std::size_t count) { backoff_jobs_max_ = count; }
  /// While it is set, no job is offered or begins.
  void set_paused(bool is_paused);
  /// No more jobs are offered or run at a time. 0: no limit.
  void set_running_max(std::size_t count) { running_max_ = count; }
  /// A job that runs may end its attempt first.
  void set_give_up(GiveUp rule);
  // See WorkTable.
  [[nodiscard]] bool describe_wait(SenderWait& wait) const;
  void withdraw();
  void stop();

  void add_to(QueueMarks& marks) const;
  /// Empty if no job waits for a worker.
  [[nodiscard]] std::optional<QueuePosition> best_position() const;
  void take_place(const base::QueueMark& mark) { offers_.take_place(mark); }
  /// That of the first job that has begun, if other senders of the node slept then. Else null.
  [[nodiscard]] const QueuePosition* served_position() const { return served_position_.get(); }
  [[nodiscard]] bool has_offers() const { return offers_.has_offers(); }

  /// With the jobs that the running handler has added.
  [[nodiscard]] JobLoad load() const;
  /// The job for this receiver that an operator wants to be rid of first, or null.
  [[nodiscard]] OutboxItem* worst_for(const std::string& to) const;
  /// See JobOffers::failure().
  [[nodiscard]] std::string_view offer_failure(const OutboxItem& item) const;
  /// What its runner has last told of a job that runs, or null.
  [[nodiscard]] const RunDetails* details(const OutboxItem& item) const {
    return jobs_.at(item.key()).notes.details();
  }
  /// Ends the pause after such a failure. False if there is none.
  bool offer_again(const OutboxItem& item);
  /// Whether its pool has told of a JobHold.
  [[nodiscard]] bool is_held(const OutboxItem& item) const {
    return item.entry.is_job && item.is_stored() && jobs_.at(item.key()).hold != JobHold::none;
  }
  void describe_offers(WaitingWork& work) const { offers_.describe(work); }
  [[nodiscard]] std::size_t size() const { return jobs_.size(); }
  [[nodiscard]] std::size_t running() const { return running_.size(); }
  /// Whether this node keeps the run of one of them.
  [[nodiscard]] bool has_run_here() const;
  [[nodiscard]] bool has_receiver(const std::string& to) const { return offers_.has_receiver(to); }

 private:
  using Key = OutboxItem::Key;
  using Activity = JobOffers::Activity;
  struct Job : JobOffers::Job {
    bool is_fresh = true;
    bool has_paused = false;
    bool is_offered_unstored = false;  ///< it has left offer_early(), and has not been resumed
    std::uint32_t misses = 0;          ///< awaits in a row that did not find the run
    std::uint64_t step = 0;            ///< answers and timers of earlier steps do not count
    std::uint64_t timer = 0;
    BookingQueue::Booked result{};  ///< while it is fetched
    RunNotes notes{};
  };
  struct WaitingWorker {
    RunStep step;
    ReplyRight worker;
  };
  struct GatheredResult {
    Key key;
    std::uint64_t step = 0;
    RunReport report;
  };
  enum class Granted : std::uint8_t { no, at_once, when_stored };
  using TakeReply = void (Jobs::*)(Job&, Envelope&);

  [[nodiscard]] Job* find(DeliverySerial serial);
  void enter(Job& job, Activity activity);
  template <class Function>
  void call_in_step(const Key& key, std::uint64_t step, const Function& function);
  [[nodiscard]] std::function<void()> in_step(const Job& job, std::function<void(Job&)> function);
  void after(base::Duration delay, Job& job, std::function<void(Job&)> function);
  [[nodiscard]] Job* find_in_step(const Key& key, std::uint64_t step);
  [[nodiscard]] bool is_large_batch() const;
  [[nodiscard]] OnReply expect(const Job& job, TakeReply take);
  void gather_reply(Job& job, TakeReply take, const std::shared_ptr<Envelope>& reply);
  void note_use(Job& job);
  [[nodiscard]] bool can_wait_for_store(const OutboxItem& item) const;
  [[nodiscard]] bool wants_worker(const Job& job) const;
  void resume(Job& job);
  void on_deadline(Job& job);
  void finish_soon(Job& job, DeliveryEnd end);
  void on_offer_ended(Job& job, Envelope& reply);
  [[nodiscard]] bool is_behind_with_results(const RunStep& step) const;
  void permit_waiting_workers();
  void permit_gathered_workers();
  [[nodiscard]] Granted grant(const RunStep& step, ReplyRight worker);
  void count_run(Job& job, const RunStep& step);
  void send_body(const Key& key, const std::shared_ptr<ReplyRight>& worker);
  void await(Job& job, std::size_t reply_bytes_max = pushed_reply_bytes_max);
  void fetch(Job& job, std::size_t bytes);
  void hand_back(Job& job);
  [[nodiscard]] std::function<bool()> is_in_step(const Job& job);
  void on_report(Job& job, Envelope& reply);
  void take_report(Job& job, RunReport& report, BookingQueue::Booked booked);
  void take_gathered_results();
  void try_again(Job& job, const RunReport& report, bool is_lost = false);
  void await_left_handlers(Job& job);
  void finish(Job& job, const DeliveryEnd& end, std::optional<base::Bytes> body = {});
  void forget_run_when_stored(const OutboxEntry& entry);

  const WorkContext& context_;
  OutboxEntries& entries_;
  BlockMap<Key, Job> jobs_;
  JobOffers offers_;
  BlockSet<Key> running_;
  std::size_t running_max_ = 0;
  StartDeadlines deadlines_;
  BookingQueue results_;
  std::list<WaitingWorker> waiting_workers_;  ///< until results are stored
  BlockList<WaitingWorker> gathered_workers_;
  BlockList<GatheredResult> gathered_results_;
  JobLoad load_;
  std::unique_ptr<QueuePosition> served_position_;
  std::size_t backoff_jobs_max_ = std::numeric_limits<std::size_t>::max();
  std::size_t unstored_ends_ = 0;  ///< a large reply counts as several
  std::size_t reply_bytes_ = 0;    ///< of the job whose notice is being handled
  GiveUp give_up_ = GiveUp::never;
  bool can_save_wait_ = false;
  bool has_further_end_ = false;
};

}  // namespace troupe::actors

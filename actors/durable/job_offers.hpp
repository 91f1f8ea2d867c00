#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/durable/outbox_entries.hpp"
#include "actors/durable/queue_news.hpp"
#include "actors/state/job_messages.hpp"

namespace troupe::actors {

/// For an offer, and for a request about a run. About an hour; the loss of a node ends it earlier.
[[nodiscard]] base::Duration offer_timeout(base::TimePoint now);
/// Puts the name of the job's message into the text of a program that knows only its number.
[[nodiscard]] std::string with_message_name(std::string text, const OutboxEntry& entry);

/// The offers of one sender: which are out, and which job is offered next. Each receiver gets a
/// window of them, and none for a while after it has failed.
///
/// Belongs to the actor's turn. Owns no job.
class JobOffers {
  struct Queue;

 public:
  using Key = OutboxItem::Key;
  /// What the actor does about a job. Unlike its entry, that does not outlive the actor.
  enum class Activity : std::uint8_t { queued, offered, awaited, held };
  /// The caller keeps it, and only JobOffers changes it.
  struct Job {
    OutboxItem* item = nullptr;
    Queue* queue = nullptr;
    base::TimePoint offered_at{};
    Activity activity = Activity::held;
    bool is_explained = false;     ///< its receiver has told why its offer waits
    JobHold hold = JobHold::none;  ///< of its offer, which then takes no position in the window

    [[nodiscard]] bool waits() const {
      return activity == Activity::queued || activity == Activity::offered;
    }
    [[nodiscard]] const std::string& receiver() const { return queue->to; }
  };

  explicit JobOffers(WorkOwner& owner) : owner_(owner) {}

  /// The job is held.
  [[nodiscard]] Job add(OutboxItem& item);
  /// Requires a job that does not wait.
  void remove(const Job& job);
  void enter(Job& job, Activity activity);

  /// Calls `offer` for each job whose turn it is, until `credit` offers are out for a receiver.
  /// That function lets the job enter Activity::offered, and calls send().
  void offer_due(std::size_t credit, const std::function<void(Key)>& offer);
  void send(Job& job, OnReply on_reply);
  /// A worker begins the job. Precedes enter().
  void note_begun(const Job& job);
  /// The job's offer has come back, and the job is queued again.
  void note_failure(const Job& job, const AskError& error);
  static void note_explanation(Job& job, const std::string& why);
  /// Requires a job that is offered.
  void set_hold(Job& job, JobHold hold);
  /// Ends the pause after a failure(). False if there is no such failure.
  bool offer_again(const Job& job);

  /// Takes back an offer at the job's receiver; see JobOffer::withdraws.
  void withdraw(const Job& job, RequestKey key);

  /// The sender has slept with this mark, and keeps its turn.
  void take_place(const base::QueueMark& mark);
  /// Without its pool.
  [[nodiscard]] static QueuePosition position_of(const Job& job);
  /// Whether an offer waits for a worker.
  [[nodiscard]] bool has_offers() const;

  /// False if offer_due() has nothing to do.
  [[nodiscard]] bool has_changed() const { return !changed_queues_.empty(); }
  /// How the job ends because its offer has failed in this way. Empty if it waits on.
  [[nodiscard]] static std::optional<DeliveryEnd> end_after(const Job& job, const AskError& error);
  /// Why the offers to its receiver fail. Empty if they do not, or if it does not wait for that.
  [[nodiscard]] std::string_view failure(const Job& job) const;
  void describe(WaitingWork& work) const;
  [[nodiscard]] bool has_receiver(const std::string& to) const { return queues_.contains(to); }

 private:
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
    std::int64_t served_us = 0;    ///< when its last job has begun, since 1970
    std::size_t extra_offers = 0;  ///< so many may pass a full window
    std::uint32_t failures = 0;    ///< of offers, in a row
    std::string failure;
    std::string explanation;     ///< the last one; see Job::is_explained
    base::TimePoint tried_at;    ///< the end of the last pause
    std::uint64_t pause = 0;     ///< its number; 0 unless the offers pause
    std::shared_ptr<void> turn;  ///< see WorkOwner::await_receiver()
  };

  /// Before the first job that waits, of which there is one.
  [[nodiscard]] static std::size_t offers_ahead(const Queue& queue);
  [[nodiscard]] static bool may_offer(const Queue& queue, std::size_t credit);
  static void fit_window(Queue& queue, base::Duration wait);
  void pause_offers(Queue& queue, bool is_absent);
  void end_pause(Queue& queue);
  [[nodiscard]] std::string_view failure(const Queue& queue) const;

  WorkOwner& owner_;
  BlockMap<std::string, Queue> queues_;   ///< by receiver_key()
  BlockSet<std::string> changed_queues_;  ///< since offer_due()
  std::uint64_t last_pause_ = 0;
};

}  // namespace troupe::actors

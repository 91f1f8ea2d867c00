#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "actors/actor.hpp"
#include "actors/cell/job_run.hpp"
#include "actors/cell/offer_queue.hpp"
#include "actors/pool/job_limits.hpp"
#include "node/control_protocol.hpp"
#include "node/hosting/worker_roster.hpp"
#include "node/hosting/worker_runs.hpp"

namespace troupe::node {

/// control::Work, passed on to the node that holds the name. If `worker` is an actor, it ends with
/// the worker.
struct WorkElsewhere {
  using Reply = control::Job;
  control::Work work;
  actors::AnyRef worker;
  TROUPE_MESSAGE(WorkElsewhere, work, worker)
};

/// The actor of a name whose messages go to workers that are no actors; see control::Work.
///
/// Takes one message at a time out of its mailbox. So the others keep what a mailbox gives: order,
/// a limit, deadlines, and a successor when the node leaves. A message that all connected workers
/// lack is refused.
///
/// If a worker ends before it has answered, an idempotent message goes to the next one,
/// `attempts_max` times in all. Any other ask ends as may_have_run. Its outcome is node_lost, after
/// which the asker's node repeats it if it knows that it may.
///
/// The jobs of deliver() wait outside of the mailbox, until a worker has their function. They take
/// turns with the messages. The sender of a job counts its attempts itself, and asks this name how
/// the run has ended. While jobs end quickly, some are permitted before a worker asks for them, so
/// that no worker waits for the sender's commit.
class JobQueue : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
  /// Every node hosts it.
  static constexpr const char* kind = "system/worker";
  /// A message that ends its workers must not end all of them.
  static constexpr std::uint32_t attempts_max = 3;
  static constexpr bool troupe_passes_jobs_on = true;
  using Answer = WorkRequest::Answer;

  JobQueue();
  ~JobQueue() override;
  void on(const actors::Terminated& ended);
  void on_unhandled(actors::Envelope&& message);
  /// Answers with the next message, or with "ask again" when one has come. For the actor's turn.
  void serve(const control::Work& work, const actors::AnyRef& worker, Answer answer);

  struct Counts {
    std::size_t workers = 0;  ///< that are connected
    std::size_t waiting = 0;  ///< messages and jobs outside of the mailbox
    std::size_t begun = 0;    ///< messages that workers handle
    std::string obstacle{};   ///< why jobs wait although a worker may be free
  };
  /// For the actor's turn.
  [[nodiscard]] Counts counts() const;

 private:
  struct Waiting {
    actors::Envelope message;
    base::Bytes body;
    std::uint32_t attempts;
    std::function<void()> release_mailbox;
  };
  struct Begun {
    actors::AnyRef worker;
    actors::ReplyRight asker;
    actors::Envelope message;  ///< empty if it must not be handled again
    std::uint32_t attempts;
    std::uint32_t type_id;
    base::TimePoint since;
  };
  /// A job whose sender has not yet agreed that it begins, or an early one that waits for a worker.
  struct Start {
    WorkRequest request;  ///< without an answer while it is early
    base::Duration silence_max;
    actors::JobOffer offer;
    actors::ReplyRight offer_right;
    std::string traceparent;
    base::TimePoint since{};
    std::optional<actors::Permit> permit{};
  };

  void give_work(WorkRequest request, base::Duration silence_max);
  void go_on();

  // Messages. wait() returns false, and leaves the message, if its fields are not known here.
  [[nodiscard]] bool wait(actors::Envelope& message, std::uint32_t attempts);
  [[nodiscard]] bool give_message(const WorkRequest& request);
  void drop_unwanted_messages();
  void end_message(const control::Work& work);
  void lose(Begun&& job);

  // Jobs.
  void take_limits();
  [[nodiscard]] bool may_begin_job() const;
  [[nodiscard]] base::TimePoint next_start() const;
  [[nodiscard]] actors::OfferQueue* next_offers(const actors::AnyRef& worker);
  [[nodiscard]] bool give_job(const WorkRequest& request, base::Duration silence_max);
  [[nodiscard]] bool has_early_job_for(const actors::AnyRef& worker) const;
  void ask_early(const actors::AnyRef& worker);
  void return_early_jobs();
  std::uint64_t ask_sender(Start start);
  void begin_run(std::uint64_t number, actors::Permit permit, base::Bytes large_body);
  void lose_starts(const std::function<bool(const WorkRequest&)>& is_lost);
  void note_run(std::uint64_t number, actors::RunReport report);
  [[nodiscard]] std::size_t waiting_jobs() const;
  [[nodiscard]] std::string obstacle() const;
  void set_timers();
  void call_once(bool& is_set, base::Duration delay, std::function<void()> function);

  WorkerRoster roster_;
  WorkerRuns runs_;
  std::deque<Waiting> waiting_;
  std::map<std::uint64_t, Begun> begun_;
  std::uint64_t last_number_ = random().next() >> 2U;  ///< not one of an earlier life

  actors::OfferQueue offers_;
  /// By type: the offers that a worker has passed over, because it lacks their function.
  std::map<std::uint32_t, actors::OfferQueue> passed_over_;
  std::map<std::uint64_t, Start> starts_;
  std::deque<std::uint64_t> early_;          ///< those of starts_ without a worker, the oldest first
  std::deque<base::TimePoint> recent_ends_;  ///< of runs: so many jobs may be early
  WorkerRoster::Limits wanted_limits_;
  actors::detail::JobLimits limits_;
  const base::TimePoint started_at_ = now();
  base::TimePoint served_at_ = now();  ///< when a job last began, or none waited
  bool was_job_last_ = false;
  bool was_passed_over_last_ = false;
  bool awaits_start_ = false;
  bool watches_offers_ = false;
  bool watches_silence_ = false;
  bool watches_early_ = false;
};

}  // namespace troupe::node

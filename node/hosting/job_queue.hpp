#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "actors/actor.hpp"
#include "actors/cell/job_run.hpp"
#include "node/control_protocol.hpp"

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
/// a limit, deadlines, and a successor when the node leaves.
///
/// If a worker ends before it has answered, an idempotent message goes to the next one,
/// `attempts_max` times in all. Any other ask ends as may_have_run. Its outcome is node_lost, after
/// which the asker's node repeats it if it knows that it may.
///
/// The sender of a JobOffer counts its attempts itself, and asks this name how the run has ended.
class JobQueue : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
  /// Every node hosts it.
  static constexpr const char* kind = "system/worker";
  /// A message that ends its workers must not end all of them.
  static constexpr std::uint32_t attempts_max = 3;
  static constexpr bool troupe_passes_jobs_on = true;
  using Answer = std::shared_ptr<actors::ReplyTo<control::Job>>;

  ~JobQueue() override;
  void on(const actors::Terminated& ended);
  void on_unhandled(actors::Envelope&& message);
  /// Answers with the next message, or with "ask again" when one has come. For the actor's turn.
  void serve(const control::Work& work, const actors::AnyRef& worker, Answer answer);

  struct Counts {
    std::size_t workers = 0;  ///< that are connected
    std::size_t waiting = 0;  ///< messages outside of the mailbox
    std::size_t begun = 0;    ///< messages that workers handle
  };
  /// For the actor's turn.
  [[nodiscard]] Counts counts() const {
    return {workers_.size(), waiting_.size(), begun_.size() + runs_.size()};
  }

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
  };
  struct Run {
    actors::AnyRef worker;
    /// Until the sender has agreed. The offer, and the worker's request.
    actors::ReplyRight offer{};
    Answer answer{};
  };
  struct Idle {
    actors::AnyRef worker;
    Answer answer;
  };
  /// Returns false, and leaves the message, if its fields are not known here.
  [[nodiscard]] bool wait(actors::Envelope& message, std::uint32_t attempts);
  void begin(Waiting&& next, const actors::AnyRef& worker, const Answer& answer);
  void end_job(const control::Work& work);
  void ask_sender(actors::MessageBlock& message, const actors::AnyRef& worker, const Answer& answer);
  void begin_run(control::Job job, actors::Permit permit);
  void note_run(std::uint64_t number, actors::RunReport report);
  void lose_runs(const actors::AnyRef& worker);
  void lose(Begun&& job);

  std::deque<Waiting> waiting_;
  std::vector<Idle> idle_;
  std::vector<actors::AnyRef> workers_;  ///< those that are watched
  std::map<std::uint64_t, Begun> begun_;
  std::map<std::uint64_t, Run> runs_;
  std::uint64_t last_number_ = random().next() >> 2U;  ///< not one of an earlier life
};

}  // namespace troupe::node

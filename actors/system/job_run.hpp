#pragma once

#include <cstdint>

#include "actors/jobs/run_permit.hpp"
#include "actors/reply_right.hpp"
#include "actors/state/job_messages.hpp"

// The worker's side of a job.

namespace troupe::actors {

class ActorCell;
class SystemCore;
struct ActorType;

/// For the tracker of a system that is being constructed.
[[nodiscard]] RunLinks run_links_of(SystemCore& system, base::TransitBudget& budget);
/// In the cell's turn: a number that no other run has.
[[nodiscard]] std::uint64_t new_run_number(ActorCell& cell);
/// For jobs that the cell takes, and an actor of the class `worker` runs on its node.
[[nodiscard]] Runner runner_at(ActorCell& cell, const ActorType& worker);

/// For a receiver without state: tells the sender of the message to offer it as a job. Returns
/// false if it cannot become one.
[[nodiscard]] bool ask_for_job(const StoredDelivery& delivery, MessageBlock& message);

/// The answer to an offer whose job did not begin. It uses up no start of a pool's rate.
[[nodiscard]] Envelope not_begun_answer();
/// The answer to an offer whose run has ended in this state.
[[nodiscard]] Envelope answer_after_run(RunReport::State state);
struct RunAnswer {
  RunReport::State state = RunReport::State::replied;
  base::Duration ran{-1};  ///< negative unless the worker has told it; see Prefetch
};
/// Reads such an answer. Done reads as `replied`.
[[nodiscard]] RunAnswer read_run_answer(MessageBlock& answer);
/// See RunStep::Verb::find.
[[nodiscard]] Envelope answer_to_find(bool is_at_work);

/// In the cell's turn: has its actor handle the job of this decoded offer next, if the sender
/// agrees. Answers the offer when the actor is free again, or has lost its worker slot.
void run_offered_job(ActorCell& cell, Envelope offer);
/// In the cell's turn: answers a RunStep that has passed its mailbox.
void take_run_step(ActorCell& cell, Envelope message);

}  // namespace troupe::actors

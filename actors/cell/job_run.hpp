#pragma once

#include "actors/cell/run_permit.hpp"
#include "actors/reply_right.hpp"
#include "actors/state/job_messages.hpp"

// The worker's side of a job.

namespace troupe::actors {

/// For a receiver without state: tells the sender of the message to offer it as a job. Returns
/// false if it cannot become one.
[[nodiscard]] bool ask_for_job(const StoredDelivery& delivery, MessageBlock& message);

/// The answer to an offer whose job did not begin. It uses up no start of a pool's rate.
[[nodiscard]] Envelope not_begun_answer();

/// In the cell's turn: has its actor handle the job of this JobOffer next, if the sender agrees.
/// Answers the offer when the actor is free again, or has lost its place.
void run_offered_job(ActorCell& cell, Envelope offer);
/// In the cell's turn: answers a RunStep that has passed its mailbox.
void take_run_step(ActorCell& cell, Envelope message);

}  // namespace troupe::actors

#pragma once

#include <cstdint>
#include <functional>

#include "actors/reply_right.hpp"
#include "actors/state/job_messages.hpp"

// The worker's side of a job.

namespace troupe::actors {

/// What the sender of a job has said to a run.
enum class Permit : std::uint8_t {
  given,
  denied,
  unheard,  ///< it may have counted the run, and has to learn that it did not begin
};

/// For a receiver without state: tells the sender of the message to offer it as a job. Returns
/// false if it cannot become one.
[[nodiscard]] bool ask_for_job(const StoredDelivery& delivery, MessageBlock& message);

/// In the cell's turn: a number that no other run has.
[[nodiscard]] std::uint64_t new_run_number(ActorCell& cell);
/// Asks the sender whether the job may begin. Calls `then` once, on any thread.
void ask_to_begin(const JobOffer& offer, std::uint64_t run, const AnyRef& runner,
                  std::function<void(Permit)> then);

/// The answer to an offer whose job did not begin. It uses up no start of a pool's rate.
[[nodiscard]] Envelope not_begun_answer();
/// Whether a worker has answered an offer so, because its handler ignores the stop token.
[[nodiscard]] bool is_worker_left(const AskError& error);

/// In the cell's turn: has its actor handle the job of this JobOffer next, if the sender agrees.
/// Answers the offer when the actor is free again, or has lost its place.
void run_offered_job(ActorCell& cell, Envelope offer);
/// In the cell's turn: answers a RunStep that has passed its mailbox.
void take_run_step(ActorCell& cell, Envelope message);

}  // namespace troupe::actors

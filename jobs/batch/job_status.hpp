#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "actors/state/attempt_log.hpp"
#include "actors/tagged_outbox.hpp"
#include "jobs/batch/batch_fields.hpp"
#include "jobs/batch/job_phase.hpp"
#include "jobs/batch/job_story.hpp"

// A job as clients see it, from each of the forms in which it is stored. Pure functions.

namespace troupe::node {

/// Of a larger message, a JobStatus has only the small fields.
inline constexpr std::size_t shown_input_bytes_max = std::size_t{1} << 20U;

/// The output is made printable, line by line.
[[nodiscard]] std::vector<control::JobAttempt> attempts_of(const actors::AttemptLog& log,
                                                           bool is_schedule = false);
/// Also sets the node and the beginning of its last attempt.
void set_attempts(control::JobStatus& job, const actors::AttemptLog& log);
/// `body` may stand for a large one.
void set_input(control::JobStatus& job, base::ByteView body);
/// For a key that may not read messages.
void hide_contents(control::JobStatus& job);
/// A job that could begin has the state `paused` instead.
void note_pause(control::JobStatus& job);
/// Before the start of its batch, a job that waits is `scheduled` or `blocked`.
void note_plan(const BatchFields& batch, control::JobStatus& job);
/// Adds what only its batch knows to the row of a job. `tag` is 0 outside of the outbox.
void note_batch(const BatchFields& batch, std::uint64_t tag, base::WallTime now,
                control::WorkRow& row);

/// A job that waits, of which nothing else is known.
[[nodiscard]] control::JobStatus status_of(const BatchFields& batch, std::uint64_t index);
[[nodiscard]] control::JobStatus status_of(const BatchFields& batch, const JobEnd& end);
[[nodiscard]] control::JobStatus status_of(const BatchFields& batch, const JobStory& story);
[[nodiscard]] control::JobStatus status_of(const BatchFields& batch, const actors::OutboxItem& open,
                                           const actors::Jobs& jobs, const base::Clock& clock);

}  // namespace troupe::node

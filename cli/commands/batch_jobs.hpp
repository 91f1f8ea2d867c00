#pragma once

#include <string>

#include "cli/commands/commands.hpp"

// Single jobs, asked of their batches. Up to 0.5.0, the control service refuses a key that is
// limited to some pools, but a batch serves each key that may submit its message.

namespace troupe::cli {

/// False if all nodes look the pool of a job up themselves, so that their refusal is final.
[[nodiscard]] bool may_have_node_without_lookup(const Context& context);
/// Whether the id has the form BATCH/INDEX.
[[nodiscard]] bool is_batch_job_id(const std::string& id);
/// Adds the message, the reply and the output to the outline of a batch's job.
[[nodiscard]] Checked<void> add_job_contents(control::WorkDetails& outline, const Context& context);
/// Retries or cancels the jobs that the filter names by their ids. Changes none if the key may not
/// change one of them.
[[nodiscard]] Checked<control::WorkChanged> steer_batch_jobs(const WorkCommand& command,
                                                             const control::WorkFilter& filter,
                                                             const Context& context);

}  // namespace troupe::cli

#pragma once

#include <functional>
#include <string>

#include "base/wire/whole_floats.hpp"
#include "cli/commands/receiver.hpp"
#include "cli/context.hpp"

// The jobs and options that `troupe work submit` and `troupe schedule set` read.

namespace troupe::cli {

/// Takes encoded messages in their order.
struct JobTaker {
  std::function<Checked<void>(base::CompactValue job)> add;
  /// The input is a pipe, and has nothing more for now. May be empty.
  std::function<Checked<void>()> flush{};
};

[[nodiscard]] Checked<control::JobOptions> job_options_of(const SubmitCommand& command);
/// A first part without messages.
[[nodiscard]] Checked<control::PlanBatch> terms_of_batch(const SubmitCommand& command);
/// Fails if the command has no payload. `words` name the command.
[[nodiscard]] Checked<void> check_job_input(const SubmitCommand& command, const std::string& words);
/// Fails unless the pool can take the message as a job.
[[nodiscard]] Checked<Receiver> find_pool(const SubmitCommand& command, const Context& context);
/// Also points to --attempt-timeout, if --timeout was probably taken for it.
[[nodiscard]] Checked<void> read_job_input(const SubmitCommand& command, const Receiver& pool,
                                           const JobTaker& taker, const Context& context);

}  // namespace troupe::cli

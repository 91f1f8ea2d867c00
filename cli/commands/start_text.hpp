#pragma once

#include <string>
#include <vector>

#include "cli/context.hpp"

// What a scheduled or blocked batch waits for, in words for people.

namespace troupe::cli {

/// "scheduled" or "blocked" for a batch that still waits for its start. Otherwise empty.
[[nodiscard]] std::string batch_start_state(const control::BatchStatus& batch);
/// "parts (not over), titles (failed) and 3 more", or "2026-12-30T03:00:00Z, in 2h10m", or both.
/// Empty if it waits for nothing.
[[nodiscard]] std::string batch_wait_text(const control::BatchStatus& batch, base::WallTime now,
                                          std::size_t names_max);
/// "is blocked: it waits for parts (not over)". Empty if it waits for nothing.
[[nodiscard]] std::string batch_start_sentence(const control::BatchStatus& batch,
                                               base::WallTime now);
/// What frees a batch behind one that needs a person, or empty.
[[nodiscard]] std::string advice_for_blocked_batch(const control::BatchStatus& batch);
/// The first few batches that this one waits for, as they are stored. It asks the cluster.
[[nodiscard]] std::vector<control::BatchStatus> awaited_batches(const control::BatchStatus& batch,
                                                                const Context& context);
/// A node calls each awaited batch "working" that is not over. Where `known` has that batch, this
/// says open, paused, scheduled or blocked instead.
[[nodiscard]] control::BatchStatus with_awaited_states(
    control::BatchStatus batch, const std::vector<control::BatchStatus>& known);
/// A sentence for each of the first few that wait.
[[nodiscard]] std::vector<std::string> waiting_batch_lines(
    const std::vector<control::BatchStatus>& all, base::WallTime now);
/// "2026-12-30T03:00:00Z, in 2h10m". A time that has passed has no second part.
[[nodiscard]] std::string coming_moment_text(base::WallTime time, base::WallTime now);

}  // namespace troupe::cli

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/commands/batch_asker.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/parting_note.hpp"

// What the commands of `troupe work` do with a batch that exists.

namespace troupe::cli {

/// Also refuses an id that no batch can have.
[[nodiscard]] Checked<control::BatchStatus> ask_batch_status(BatchAsker& batch);
/// For a batch that was cut short.
void note_missing_jobs(const control::BatchStatus& status, Output& output);

/// Prints the results from this position on, until every job has ended.
[[nodiscard]] Done follow_batch(BatchAsker& batch, control::BatchStatus status, std::uint64_t from,
                                const PartingNote& parting, Context& context);
/// `show`, `retry` or `cancel` with --batch.
[[nodiscard]] Done steer_batch(const WorkCommand& command, Context& context);
/// `pause` or `resume` with --batch.
[[nodiscard]] Done pause_batch(const std::string& id, bool resumes, Context& context);

struct ListedBatches {
  /// Those that are not over come first, and then the newest.
  std::vector<control::BatchStatus> batches;
  std::string unknown;  ///< why some may be missing
  std::string omitted;  ///< what an overview has left out
};
enum class BatchChoice { all, overview };
/// Those that fit the filter's batch, receiver, message and sender.
[[nodiscard]] ListedBatches list_batches(const control::WorkFilter& filter, const Asking& asking,
                                         BatchChoice choice);
/// Also empty if that is unknown. The batch does not wake.
[[nodiscard]] std::optional<control::BatchStatus> stored_batch(const std::string& id,
                                                               const Context& context);
[[nodiscard]] bool has_batch(const std::string& id, const Context& context);

}  // namespace troupe::cli

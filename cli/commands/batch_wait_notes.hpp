#pragma once

#include <string>
#include <vector>

#include "cli/context.hpp"
#include "cli/store/progress_bar.hpp"

namespace troupe::cli {

/// Tells the user of a command that waits for a batch how far it is, and what holds it up.
///
/// Not thread-safe. The context outlives it. It writes to standard error, and repeats no note.
class BatchWaitNotes {
 public:
  explicit BatchWaitNotes(const Context& context)
      : context_(context), bar_(context.output.terminal(), context.clock) {}

  /// For a poll that has brought no result.
  void show(const control::BatchStatus& told);
  void show_progress(const control::BatchStatus& status);
  /// Removes the progress bar, before other output.
  void clear() { bar_.clear(); }

 private:
  const Context& context_;
  ProgressBar bar_;
  std::string noted_;
  std::string advice_;
  base::TimePoint notes_from_{};
  std::vector<control::BatchStatus> awaited_;
  base::TimePoint awaited_until_{};  ///< when they are read again
};

}  // namespace troupe::cli

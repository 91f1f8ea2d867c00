#pragma once

#include <string>
#include <vector>

#include "cli/commands/commands.hpp"

// What the user of `troupe work` has probably meant. These functions ask the cluster, and have no
// advice if it does not answer.

namespace troupe::cli {

/// For the id of a batch in place of a job's, and for a job of a mistyped batch.
[[nodiscard]] Problem with_advice_for_id(Problem problem, const std::string& id,
                                         const Context& context);
/// For a batch that does not exist.
[[nodiscard]] Problem with_advice_for_batch(Problem problem, const std::string& batch,
                                            const Context& context);
/// For a name that may be no pool or receiver. Empty if it is one, or resembles none.
[[nodiscard]] std::string advice_for_receiver(const std::string& name, const Context& context);

/// The ids of the filter that select no work. Empty if that is not certain.
[[nodiscard]] std::vector<std::string> ids_without_match(const control::WorkFilter& filter,
                                                         const Context& context);
/// Names such ids, also with -q.
void warn_of_ids(const std::vector<std::string>& without_match, Output& output);

/// For a filter that matches nothing: notes the names in it that look mistyped, and returns
/// whether there are any.
bool note_similar_names(const WorkCommand& command, const Context& context);
/// For a list of open work: notes that its filter matches ended jobs too, if it does.
void note_ended_matches(const WorkCommand& command, const Context& context);
/// For a retry by a filter, which passes over jobs that have failed for good: notes their batches.
void note_failed_batches(const control::WorkFilter& filter, const Context& context);

}  // namespace troupe::cli

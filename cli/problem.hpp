#pragma once

#include <string>
#include <string_view>

#include "actors/request/ask_error.hpp"
#include "base/errors.hpp"
#include "base/outcome.hpp"
#include "cli/exit_code.hpp"

namespace troupe::cli {

/// Why a command failed: what is wrong, why, and what to do.
struct Problem {
  ExitCode code = ExitCode::internal;
  std::string what;
  std::string why;   ///< may be empty
  std::string todo;  ///< may be empty
  bool may_have_run = false;  ///< no reply came to a request that was sent
};

template <class T>
using Checked = base::Result<T, Problem>;

using Failure = actors::AskError;
using FailureKind = Failure::Kind;

/// Whether it may help to ask again: a node was away, or slow.
[[nodiscard]] inline bool is_passing(const Problem& problem) {
  return problem.code == ExitCode::unreachable || problem.code == ExitCode::try_again;
}

/// Replaces the advice of a problem that has this code, unless `todo` is empty.
[[nodiscard]] Problem with_advice(Problem problem, ExitCode code, std::string todo);

/// Begins the text with a place such as "line 3".
[[nodiscard]] inline Problem at_place(const std::string& place, Problem problem) {
  problem.what.insert(0, place + ": ");
  return problem;
}

/// For the value of an option such as "--since".
[[nodiscard]] Problem wrong_value(std::string_view option, std::string why, std::string todo);

/// For a command that may have had an effect which a repeat would have again.
[[nodiscard]] Problem unsafe_to_repeat(Problem problem);

/// For a message that has fields, and was given none.
[[nodiscard]] Problem problem_of_missing_payload(const std::string& message);

/// For a variable that names keys or a store, and is set but empty.
[[nodiscard]] Problem problem_of_empty_variable(const std::string& variable);

/// For a request that was not sent. `servers` is the value of -s. not_found: this program's key.
[[nodiscard]] Problem problem_of_connection(const base::Error& error, std::string_view servers);

/// For a request to `actor` that failed.
[[nodiscard]] Problem problem_of_failure(const Failure& failure, std::string_view actor);

/// For a request to the control service that failed. Its refusals begin with a code: "not_found: no
/// actor 'hist' …; did you mean 'hits'?". If the service has stopped, its node is leaving.
[[nodiscard]] Problem problem_of_control_failure(const Failure& failure, std::string_view servers);

/// For a send with another outcome than accepted.
[[nodiscard]] Problem problem_of_outcome(base::Outcome outcome, std::string_view actor);

}  // namespace troupe::cli

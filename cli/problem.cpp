#include "cli/problem.hpp"

#include <utility>

#include "transport/keys/key_folder.hpp"

namespace troupe::cli {

namespace {

using base::Errc;
using base::Outcome;

struct CodeText {
  ExitCode code;
  const char* todo;
};

CodeText text_of(Errc code) {
  using enum ExitCode;
  switch (code) {
    case Errc::invalid_argument: return {usage, "'troupe --help' shows how to call each command"};
    case Errc::malformed: return {payload, "'troupe types' shows what each kind takes"};
    case Errc::not_found: return {unknown, "'troupe ls' and 'troupe node ls' list what there is"};
    case Errc::already_exists:
      return {negative, "choose another name, or stop the holder: 'troupe stop NAME'"};
    case Errc::refused: return {negative, ""};
    case Errc::unavailable:
      return {try_again, "try again; 'troupe status' shows which nodes are up"};
    case Errc::limit_exceeded:
    case Errc::timed_out:
    case Errc::stale_incarnation:
    case Errc::closed: return {try_again, "try again, or wait longer with --timeout"};
    case Errc::version_mismatch:
      return {version, "use the troupe program of the cluster's release"};
    case Errc::cluster_mismatch:
      return {configuration, "name the cluster with --cluster or TROUPE_CLUSTER"};
    case Errc::address_in_use: return {configuration, "choose another address"};
    case Errc::internal:
      return {internal, "this is a bug of Troupe; please report it with the node's log"};
  }
  return {internal, ""};
}

std::string quoted(std::string_view actor) {
  return "'" + std::string{actor} + "'";
}

struct OutcomeText {
  ExitCode code;
  const char* what;
  const char* todo;
};

OutcomeText text_of(Outcome outcome) {
  switch (outcome) {
    case Outcome::accepted: return {ExitCode::done, "accepted", ""};
    case Outcome::mailbox_full:
      return {ExitCode::try_again, "its mailbox is full", "try again later"};
    case Outcome::no_such_actor:
      return {ExitCode::unknown, "no actor has this name", "'troupe ls' lists all names"};
    case Outcome::stopped:
      return {ExitCode::unknown, "the actor has stopped",
              "'troupe ls' shows whether it was started again"};
    case Outcome::node_lost:
      return {ExitCode::try_again, "its node was lost",
              "try again: the actor starts on another node"};
    case Outcome::expired:
      return {ExitCode::try_again, "the deadline passed",
              "try again, or wait longer with --timeout"};
    case Outcome::cancelled: return {ExitCode::try_again, "the request was cancelled", "try again"};
    case Outcome::refused:
      return {ExitCode::not_allowed, "the node or the actor refused it",
              "'troupe types' shows what each kind takes, and 'troupe keys ls' what a key may do"};
    case Outcome::undecodable:
      return {ExitCode::payload, "the fields do not fit the message",
              "'troupe types' shows what each kind takes"};
  }
  return {ExitCode::internal, "this program does not know the outcome",
          "use the troupe program of the cluster's release"};
}

Problem problem_of_refusal(const Failure& failure) {
  const std::string name{base::to_string(failure.code)};
  std::string_view what = failure.reason;
  if (what.starts_with(name + ": ")) {
    what.remove_prefix(name.size() + 2);
  }
  std::string todo = text_of(failure.code).todo;
  const auto hint = what.rfind("; did you mean");
  if (hint != std::string_view::npos) {
    todo = what.substr(hint + 2);
    what = what.substr(0, hint);
  }
  return {text_of(failure.code).code,
          what.empty() ? "the request was refused without a reason" : std::string{what},
          "the node answered " + name, std::move(todo)};
}

}  // namespace

Problem with_advice(Problem problem, ExitCode code, std::string todo) {
  if (problem.code == code && !todo.empty()) {
    problem.todo = std::move(todo);
  }
  return problem;
}

Problem wrong_value(std::string_view option, std::string why, std::string todo) {
  return {ExitCode::usage, "wrong value for " + std::string{option}, std::move(why),
          std::move(todo)};
}

Problem unsafe_to_repeat(Problem problem) {
  // A pool of commands repeats 75 without any limit.
  problem.code = problem.code == ExitCode::try_again ? ExitCode::in_doubt : problem.code;
  return problem;
}

Problem problem_of_missing_payload(const std::string& message) {
  return {ExitCode::usage, "the fields of '" + message + "' are missing",
          "the command reads its input only when it is told to",
          "add them as JSON, - to read them from the input, or '{}' for the defaults"};
}

Problem problem_of_empty_variable(const std::string& variable) {
  return {ExitCode::configuration, variable + " is empty", "a variable of a script may not be set",
          "give it a value, or unset it"};
}

Problem problem_of_connection(const base::Error& error, std::string_view servers) {
  const std::string where{servers};
  switch (error.code) {
    case Errc::unavailable:
    case Errc::timed_out:
    case Errc::closed:
      return {ExitCode::unreachable, "no node answers at " + where, error.context,
              "start one with 'trouped' or 'troupe dev', or name another with -s HOST:PORT"};
    case Errc::refused:
      return {ExitCode::not_allowed, "the node at " + where + " refused this client", error.context,
              "ask the administrator of the cluster"};
    case Errc::not_found:
      return {ExitCode::configuration, "the key of this program cannot be used", error.context,
              transport::advice_for_keys(
                  error, "name the folder of your keys with --keys or TROUPE_KEYS")};
    case Errc::version_mismatch:
      return {ExitCode::version, "the node at " + where + " speaks another protocol version",
              error.context, text_of(error.code).todo};
    case Errc::cluster_mismatch:
      return {ExitCode::configuration, "the node at " + where + " belongs to another cluster",
              error.context, text_of(error.code).todo};
    case Errc::invalid_argument:
      return {ExitCode::usage, "cannot use the server list " + where, error.context,
              "write it as -s HOST:PORT,HOST:PORT"};
    default: break;
  }
  return {text_of(error.code).code, "the connection to " + where + " failed", error.text(),
          text_of(error.code).todo};
}

Problem problem_of_failure(const Failure& failure, std::string_view actor) {
  if (failure.kind == FailureKind::refusal) {
    return {ExitCode::negative,
            failure.reason.empty() ? "the request was refused without a reason" : failure.reason,
            quoted(actor) + " refused the request",
            {}};
  }
  const OutcomeText text = text_of(failure.outcome);
  std::string why = failure.reason.empty() ? std::string{text.what} : failure.reason;
  if (failure.kind == FailureKind::not_run) {
    return {text.code, "the request to " + quoted(actor) + " was not run", std::move(why),
            text.todo};
  }
  return {failure.outcome == Outcome::undecodable ? ExitCode::internal : ExitCode::try_again,
          "the request to " + quoted(actor) + " may have run; no reply came", std::move(why),
          "check the result before you send it again", true};
}

Problem problem_of_control_failure(const Failure& failure, std::string_view servers) {
  if (failure.kind == FailureKind::refusal) {
    return problem_of_refusal(failure);
  }
  const bool has_stopped =
      failure.outcome == Outcome::stopped || failure.outcome == Outcome::no_such_actor;
  if (failure.kind == FailureKind::not_run && has_stopped) {
    return {ExitCode::unreachable, "the node at " + std::string{servers} + " is leaving",
            "the control service of the node has stopped",
            "ask another node with -s HOST:PORT, or several with commas"};
  }
  return problem_of_failure(failure, "system/control");
}

Problem problem_of_outcome(Outcome outcome, std::string_view actor) {
  const OutcomeText text = text_of(outcome);
  return {text.code, quoted(actor) + " did not accept the message: " + text.what,
          "the outcome is " + std::string{base::to_string(outcome)}, text.todo};
}

}  // namespace troupe::cli

#include "cli/commands/batch_asker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <variant>

#include "base/text/characters.hpp"
#include "cli/store/progress_bar.hpp"
#include "protocol/failed_request.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration batch_request_timeout = std::chrono::seconds{30};
/// A request for results may wait for a second.
constexpr base::Duration batch_request_timeout_min = std::chrono::seconds{2};
constexpr base::Duration batch_repeat_pause = std::chrono::milliseconds{250};

Problem problem_of_batch_refusal(const Failure& failure, const BatchAsker::Subject& subject) {
  Problem problem{ExitCode::negative,
                  failure.text,
                  fmt::format("the {} refused the request", subject.noun),
                  {}};
  if (failure.code == base::Errc::not_found) {
    problem = {ExitCode::unknown,
               failure.text,
               {},
               fmt::format("'{}' shows the {}", subject.list_command, subject.plural)};
  } else if (failure.code == base::Errc::invalid_argument) {
    problem.code = ExitCode::usage;
  } else if (failure.code == base::Errc::limit_exceeded) {
    problem.code = ExitCode::payload;
  } else if (failure.code == base::Errc::version_mismatch) {
    problem.code = ExitCode::version;
  }
  return problem;
}

/// Empty for an answer that is no failure.
std::optional<actors::AskError> error_of_batch_answer(const base::Result<Answer>& answer) {
  using Fate = actors::AskError::Kind;
  if (!answer.ok()) {
    return actors::AskError{Fate::not_run, base::Outcome::node_lost, {}, answer.error().code};
  }
  if (const auto* failure = std::get_if<Failure>(&*answer)) {
    return actors::AskError{static_cast<Fate>(failure->kind), failure->outcome, {}, failure->code};
  }
  return std::nullopt;
}

}  // namespace

std::optional<Problem> BatchAsker::problem_of_id(const std::string& id) {
  if (!id.empty() && id.size() <= control::batch_id_bytes_max && !id.ends_with('/')) {
    return std::nullopt;
  }
  return Problem{ExitCode::usage, "no batch can have the id '" + base::abridged(id, 40) + "'",
                 fmt::format("an id has 1 to {} bytes, and does not end with a slash",
                             control::batch_id_bytes_max),
                 "choose one such as film-7"};
}

Checked<base::Bytes> BatchAsker::request(Request request, bool is_idempotent) {
  const Settings& settings = context_.settings;
  request.timeout = timeout();
  request.is_repeated = is_idempotent;
  base::TimePoint since = context_.clock.now();
  for (bool is_first = true;; is_first = false) {
    auto answer = context_.cluster.request(request);
    if (auto* body = answer.ok() ? std::get_if<base::Bytes>(&*answer) : nullptr) {
      is_reached_ = has_answered_ = true;
      if (!is_first) {
        context_.output.note("the cluster answers again");
      }
      return std::move(*body);
    }
    const base::Duration patience = patience_after(answer, is_idempotent);
    if (patience == base::Duration::max()) {
      since = context_.clock.now();  // a short patience that follows a long break counts anew
    } else if (context_.clock.now() - since >= patience) {
      return problem_of(answer);
    }
    if (is_first) {
      ProgressBar{context_.output.terminal(), context_.clock}.clear();
      const char* const advice =
          settings.servers.size() == 1 ? ". To outlast a node, list several in --server" : "";
      context_.output.note("no answer through " + servers_text(settings.servers) + " (" +
                           problem_of(answer).why + "); trying again" + advice);
    }
    context_.cluster.pause(batch_repeat_pause);
  }
}

std::vector<control::BatchSubmitted> BatchAsker::try_all(
    const std::deque<control::SubmitBatch>& parts) {
  std::vector<Request> requests;
  std::size_t bytes = 0;
  for (const control::SubmitBatch& part : parts) {
    Request next = request_for(part);
    next.is_repeated = true;
    bytes += next.body.size();
    if (bytes > Cluster::together_bytes_max) {
      break;
    }
    requests.push_back(std::move(next));
    requests.back().timeout = timeout() * static_cast<int>(requests.size());  // they share the link
  }
  std::vector<control::BatchSubmitted> replies;
  if (requests.empty()) {
    return replies;
  }
  for (const Answer& answer : context_.cluster.request_all(requests).value_or({})) {
    const auto* body = std::get_if<base::Bytes>(&answer);
    if (body == nullptr) {
      break;
    }
    auto reply = reply_in<control::BatchSubmitted>(*body);
    if (!reply.ok()) {
      break;
    }
    replies.push_back(std::move(*reply));
  }
  return replies;
}

base::Duration BatchAsker::timeout() const {
  const Settings& settings = context_.settings;
  return settings.timeout_given ? std::max(settings.timeout, batch_request_timeout_min)
                                : batch_request_timeout;
}

/// How long a request that fails in this way is repeated. Duration::max() means for ever.
base::Duration BatchAsker::patience_after(const base::Result<Answer>& answer,
                                          bool is_idempotent) const {
  const auto error = error_of_batch_answer(answer);
  // The address of a cluster that has never answered may be wrong.
  if (!error || (!answer.ok() && !is_reached_)) {
    return {};
  }
  switch (node::repetition_after({.error = *error,
                                  .may_run_twice = is_idempotent,
                                  .was_sent = answer.ok(),
                                  .is_served = has_answered_})) {
    case node::Repetition::never:
    case node::Repetition::at_another_node: return {};  // the connection has asked all servers
    case node::Repetition::briefly: return timeout();
    case node::Repetition::patiently: break;
  }
  // A script whose key was revoked must end, with the exit code that says so.
  const bool is_rejected = !answer.ok() && problem_of(answer).code != ExitCode::unreachable;
  const bool is_endless = is_reached_ && !is_rejected && !context_.settings.timeout_given;
  return is_endless ? base::Duration::max() : timeout();
}

Problem BatchAsker::problem_of(const base::Result<Answer>& answer) const {
  if (!answer.ok()) {
    return problem_of_connection(answer.error(), context_.asking().servers);
  }
  const auto* failure = std::get_if<Failure>(&*answer);
  if (failure == nullptr) {
    return {ExitCode::internal,
            fmt::format("a receipt came instead of the {}'s reply", subject_.noun),
            {},
            "use the troupe program of the cluster's release"};
  }
  if (failure->kind == FailureKind::refusal && failure->code == base::Errc::unavailable) {
    return {ExitCode::try_again, fmt::format("the {} is not available", subject_.noun),
            failure->text, "try again; 'troupe status' shows which nodes are up"};
  }
  if (failure->kind == FailureKind::refusal) {
    return problem_of_batch_refusal(*failure, subject_);
  }
  if (failure->outcome == base::Outcome::no_such_actor && !has_answered_) {
    return {ExitCode::version,
            "the node at " + context_.asking().servers + " has no " + subject_.plural,
            "it has not joined its cluster yet, or no node has --store",
            "ask another node with -s HOST:PORT, or start the nodes with --store"};
  }
  return problem_of_failure(*failure, subject_.prefix + id_);
}

}  // namespace troupe::cli

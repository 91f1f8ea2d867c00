#include "cli/commands/batch_link.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "base/text/characters.hpp"
#include "cli/store/progress_bar.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration batch_request_timeout = std::chrono::seconds{30};
/// A request for results may wait for a second.
constexpr base::Duration batch_request_timeout_min = std::chrono::seconds{2};
constexpr base::Duration batch_repeat_pause = std::chrono::milliseconds{250};

Problem problem_of_batch_refusal(const Failure& failure) {
  Problem problem{ExitCode::negative, failure.text, "the batch refused the request", {}};
  if (failure.code == base::Errc::not_found) {
    problem = {ExitCode::unknown, failure.text, {}, "'troupe work ls' shows the batches"};
  } else if (failure.code == base::Errc::invalid_argument) {
    problem.code = ExitCode::usage;
  } else if (failure.code == base::Errc::limit_exceeded) {
    problem.code = ExitCode::payload;
  }
  return problem;
}

}  // namespace

std::optional<Problem> BatchLink::problem_of_id(const std::string& id) {
  if (!id.empty() && id.size() <= control::batch_id_bytes_max && !id.ends_with('/')) {
    return std::nullopt;
  }
  return Problem{ExitCode::usage, "no batch can have the id '" + base::abridged(id, 40) + "'",
                 fmt::format("an id has 1 to {} bytes, and does not end with a slash",
                             control::batch_id_bytes_max),
                 "choose one such as film-7"};
}

Checked<base::Bytes> BatchLink::request(Request request, bool is_idempotent) {
  const Settings& settings = context_.settings;
  request.timeout = settings.timeout_given ? std::max(settings.timeout, batch_request_timeout_min)
                                           : batch_request_timeout;
  const base::TimePoint start = context_.clock.now();
  for (bool is_first = true;; is_first = false) {
    auto answer = context_.cluster.request(request);
    if (auto* body = answer.ok() ? std::get_if<base::Bytes>(&*answer) : nullptr) {
      is_reached_ = has_answered_ = true;
      if (!is_first) {
        context_.output.note("the cluster answers again");
      }
      return std::move(*body);
    }
    const bool is_patient = is_reached_ && !settings.timeout_given;
    if (!may_repeat(answer, is_idempotent) ||
        (!is_patient && context_.clock.now() - start >= request.timeout)) {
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

bool BatchLink::may_repeat(const base::Result<Answer>& answer, bool is_idempotent) const {
  if (!answer.ok()) {
    return is_reached_ && problem_of(answer).code == ExitCode::unreachable;
  }
  const auto* failure = std::get_if<Failure>(&*answer);
  if (failure == nullptr || failure->kind == FailureKind::refusal) {
    return failure != nullptr && failure->code == base::Errc::unavailable;
  }
  // An exception would come again.
  if (failure->code == base::Errc::internal || failure->outcome == base::Outcome::refused ||
      failure->outcome == base::Outcome::undecodable) {
    return false;
  }
  return failure->outcome == base::Outcome::no_such_actor
             ? has_answered_
             : is_idempotent || failure->kind == FailureKind::not_run;
}

Problem BatchLink::problem_of(const base::Result<Answer>& answer) const {
  if (!answer.ok()) {
    return problem_of_connection(answer.error(), context_.asking().servers);
  }
  const auto* failure = std::get_if<Failure>(&*answer);
  if (failure == nullptr) {
    return {ExitCode::internal,
            "a receipt came instead of the batch's reply",
            {},
            "use the troupe program of the cluster's release"};
  }
  if (failure->kind == FailureKind::refusal && failure->code == base::Errc::unavailable) {
    return {ExitCode::try_again, "the batch is not available", failure->text,
            "try again; 'troupe status' shows which nodes are up"};
  }
  if (failure->kind == FailureKind::refusal) {
    return problem_of_batch_refusal(*failure);
  }
  if (failure->outcome == base::Outcome::no_such_actor && !has_answered_) {
    return {ExitCode::version, "the node at " + context_.asking().servers + " has no batches",
            "it runs an older release, has not joined its cluster yet, or no node has --store",
            "ask another node with -s HOST:PORT, or upgrade the cluster"};
  }
  return problem_of_failure(*failure, control::batch_prefix + id_);
}

}  // namespace troupe::cli

#include "cli/commands/batch_asker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>

#include "base/text/characters.hpp"
#include "cli/cluster/client_channel.hpp"
#include "cli/store/progress_bar.hpp"
#include "clients/cpp/carried_trace.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration batch_request_timeout = std::chrono::seconds{30};
/// A request for results may wait for a second.
constexpr base::Duration batch_request_timeout_min = std::chrono::seconds{2};

Problem problem_of_batch_refusal(const Failure& failure, const BatchAsker::Subject& subject) {
  const auto refusal = [&](ExitCode code) {
    return Problem{
        code, failure.reason, fmt::format("the {} refused the request", subject.noun), {}};
  };
  switch (failure.code) {
    case base::Errc::unavailable:
      return {ExitCode::try_again, fmt::format("the {} is not available", subject.noun),
              failure.reason, "try again; 'troupe status' shows which nodes are up"};
    case base::Errc::not_found:
      return {ExitCode::unknown, failure.reason, "",
              fmt::format("'{}' shows the {}", subject.list_command, subject.plural)};
    case base::Errc::invalid_argument: return refusal(ExitCode::usage);
    case base::Errc::limit_exceeded: return refusal(ExitCode::payload);
    case base::Errc::version_mismatch: return refusal(ExitCode::version);
    default: return refusal(ExitCode::negative);
  }
}

}  // namespace

Checked<void> BatchAsker::check_id(const std::string& id) {
  if (!id.empty() && id.size() <= control::batch_id_bytes_max && !id.ends_with('/')) {
    return {};
  }
  return Problem{ExitCode::usage, "no batch can have the id '" + base::abridged(id, 40) + "'",
                 fmt::format("an id has 1 to {} bytes, and does not end with a slash",
                             control::batch_id_bytes_max),
                 "choose one such as film-7"};
}

clients::Session BatchAsker::session() {
  const Settings& settings = context_.settings;
  return {.connection = context_.cluster.connection(),
          .timeout = timeout(),
          .patience = is_reached_ && !settings.timeout_given ? base::Duration::max() : timeout(),
          .job = settings.job_id,
          .trace = clients::trace_of_command(settings.job_id, settings.traceparent),
          .on_attempt = std::bind_front(&BatchAsker::note_attempt, this)};
}

void BatchAsker::note_attempt(const clients::Answer& answer, bool is_repeated) {
  const bool is_first = !std::exchange(is_repeating_, is_repeated);
  if (!answer.error) {
    problem_.reset();
    is_reached_ = has_answered_ = true;
    if (!is_first) {
      context_.output.note("the cluster answers again");
    }
    return;
  }
  problem_ = problem_of(with_timeout_named(answer, timeout()));
  if (is_first && is_repeated) {
    ProgressBar{context_.output.terminal(), context_.clock}.clear();
    const auto& servers = context_.settings.servers;
    context_.output.note(fmt::format(
        "no answer through {} ({}); trying again{}", servers_text(servers), problem_->why,
        servers.size() == 1 ? ". To outlast a node, list several in --server" : ""));
  }
}

base::Duration BatchAsker::timeout() const {
  return std::max(context_.settings.timeout_or(batch_request_timeout), batch_request_timeout_min);
}

Problem BatchAsker::problem_of(const clients::Answer& answer) const {
  const std::string servers = servers_text(context_.settings.servers);
  if (answer.unsent) {
    return problem_of_connection(*answer.unsent, servers);
  }
  const Failure failure = answer.error.value_or(Failure{});
  if (failure.kind == FailureKind::refusal) {
    return problem_of_batch_refusal(failure, subject_);
  }
  if (failure.outcome == base::Outcome::no_such_actor && !has_answered_) {
    return {ExitCode::version, "the node at " + servers + " has no " + subject_.plural,
            "it has not joined its cluster yet, or no node has --store",
            "ask another node with -s HOST:PORT, or start the nodes with --store"};
  }
  return problem_of_failure(failure, subject_.prefix + id_);
}

}  // namespace troupe::cli

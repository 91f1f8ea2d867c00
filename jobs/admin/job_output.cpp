#include "jobs/admin/job_output.hpp"

#include <algorithm>
#include <utility>

#include "actors/actor.hpp"
#include "actors/patterns/gather.hpp"
#include "actors/state/job_id.hpp"

namespace troupe::node {

namespace {

/// The client's rights were checked for `to` and `message` (G13).
void check_output_request(const control::ReadOutput& request, const control::JobStatus& job) {
  if ((!request.to.empty() || !request.message.empty()) &&
      (request.to != job.to || request.message != job.message ||
       !actors::BatchJobId::parse(job.id))) {
    throw actors::Refusal{"it is no job of a batch with this pool and this message",
                          base::Errc::invalid_argument};
  }
}

/// A reader of a running job asks several times a second, so only the nodes that may have news. The
/// history lacks some attempts, and so all nodes are asked at the beginning and at the end.
void keep_likely_runners(std::vector<WorkDesk::Peer>& peers, const control::JobStatus& job,
                         const OutputCursor& cursor) {
  if (job.id.empty() || job.has_ended() || job.attempt != cursor.attempt) {
    return;
  }
  std::erase_if(peers, [&](const WorkDesk::Peer& peer) {
    return peer.node != job.node && !cursor.nodes.contains(peer.node);
  });
}

bool is_known_runner(const std::string& node, const control::JobStatus& job,
                     const OutputCursor& cursor) {
  return node == job.node || cursor.nodes.contains(node) ||
         std::ranges::count(job.attempts, node, &control::JobAttempt::node) > 0;
}

/// An expired batch may have had this id. Calendars may differ, so a node keeps at least as many
/// runs as the job's history knows there.
void drop_runs_before_batch(std::vector<actors::RunOutput>& runs, const std::string& node,
                            const control::JobStatus& job, base::WallTime now) {
  constexpr std::chrono::milliseconds slack{500};  // a retention is longer
  const auto known = std::ranges::count(job.attempts, node, &control::JobAttempt::node) +
                     (job.state == "running" && job.node == node ? 1 : 0);
  while (job.batch_created && std::ssize(runs) > known && runs.front().has_ended &&
         now - runs.front().age < *job.batch_created - slack) {
    runs.erase(runs.begin());
  }
}

std::string note_on_silence(const control::JobStatus& job, const OutputCursor::RunsByNode& runs) {
  for (const auto& [node, of_node] : runs) {
    if (of_node.empty() || of_node.back().has_ended) {
      continue;
    }
    const actors::RunOutput& run = of_node.back();
    if (run.start.offset + run.bytes.size() > 0) {
      return {};
    }
    return run.has_process ? "its process has printed nothing yet, or keeps it in a buffer"
                           : "it has no child process now, and only the output of commands, "
                             "run_program() and .own_process belongs to a job";
  }
  return job.attempt == 0 && !job.id.empty() ? "no attempt has begun" : "";
}

}  // namespace

actors::Task<control::JobOutput> gather_output(std::vector<WorkDesk::Peer> peers,
                                               control::JobStatus job, control::ReadOutput request,
                                               const base::Clock& clock) {
  check_output_request(request, job);
  std::optional<OutputCursor> parsed = OutputCursor::parse(request.after);
  if (!parsed) {
    throw actors::Refusal{"`after` must be empty, or the `next` of the last reply",
                          base::Errc::invalid_argument};
  }
  OutputCursor cursor = std::move(*parsed);
  keep_likely_runners(peers, job, cursor);
  std::vector<actors::Ask<ReadRunOutputs::Reply>> asked;
  for (const WorkDesk::Peer& peer : peers) {
    const auto at = cursor.nodes.find(peer.node);
    const ReadRunOutputs question{
        job.id.empty() ? request.id : job.id,
        at != cursor.nodes.end() ? at->second.place : actors::OutputPlace{}};
    asked.push_back(ask_node(peer.control, question));
  }
  auto answers = co_await actors::gather(std::move(asked));

  control::JobOutput output{.state = job.id.empty() ? "ended" : job.state};
  OutputCursor::RunsByNode runs;
  for (std::size_t at = 0; at < peers.size(); ++at) {
    const std::string& node = peers[at].node;
    if (answers[at].ok()) {
      // An expired batch may have had this id, and a pool that the key may not read (G13).
      std::erase_if(runs[node] = std::move(answers[at]).value(), [&](const actors::RunOutput& run) {
        return !job.id.empty() &&
               (run.receiver != job.to ||
                (!request.message.empty() && run.type_id != base::fnv1a(request.message)));
      });
      drop_runs_before_batch(runs[node], node, job, clock.wall_now());
    } else if (is_known_runner(node, job, cursor)) {
      output.unanswered.push_back(node);
    }
  }
  // A slow node still has its output. The reader waits until it answers, or is no member any more.
  if (output.unanswered.empty()) {
    output.parts = cursor.advance(job, runs);
    output.is_over = job.id.empty() || job.has_ended();
    output.note = note_on_silence(job, runs);
  }
  output.next = cursor.text();
  co_return output;
}

}  // namespace troupe::node

#include "node/batch/submitter.hpp"

#include <fmt/format.h>

#include <utility>

#include "actors/state/job_id.hpp"
#include "base/text/characters.hpp"
#include "node/batch/job_phase.hpp"

namespace troupe::node {

namespace {

/// The sender's node may have died just now.
constexpr base::Duration submitter_answer_time = std::chrono::seconds{20};

template <class M>
actors::Ask<typename M::Reply> ask_about_submitter(actors::ActorSystem& system,
                                                   const std::string& name, const M& question) {
  return actors::ActorRef<actors::Protocol<M>>{system.core().names()->find_any(name)}.ask(
      question, submitter_answer_time);
}

void judge_submitter(const std::string& job, const control::JobStatus& status) {
  if (status.is_cancelled || phase_of(status) == JobPhase::cancelled) {
    throw actors::Refusal{
        fmt::format("the job '{}' was cancelled, so it can submit no more. To submit "
                    "regardless, unset TROUPE_JOB_ID",
                    base::abridged(job))};
  }
}

void judge_submitter(const std::string& job, const actors::AskError& error) {
  if (error.kind != actors::AskError::Kind::refusal || error.code == base::Errc::unavailable) {
    throw actors::Refusal{
        fmt::format("the sender of the job '{}' has not told whether it is cancelled: {}",
                    base::abridged(job), error.text()),
        base::Errc::unavailable};
  }
}

}  // namespace

actors::Task<> check_submitter(actors::ActorSystem& system, std::string job, std::string id) {
  const auto of_batch = actors::BatchJobId::parse(job);
  if (!of_batch) {
    const control::OutlineWork question{job};
    auto asking = ask_about_submitter(system, control::actor_name, question);
    const auto told = co_await std::move(asking);
    if (!told.ok()) {
      judge_submitter(job, told.error());
    } else if (const auto& status = told->job) {
      judge_submitter(job, *status);
    }
  } else if (of_batch->batch != id && of_batch->batch.size() <= control::batch_id_bytes_max) {
    // A batch that asked itself would wait for its own mailbox.
    const control::ShowJob question{.index = of_batch->index};
    auto asking = ask_about_submitter(system, control::batch_prefix + of_batch->batch, question);
    const auto told = co_await std::move(asking);
    if (told.ok()) {
      judge_submitter(job, told.value());
    } else {
      judge_submitter(job, told.error());
    }
  }
}

}  // namespace troupe::node

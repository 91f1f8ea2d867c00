#include "jobs/batch/submitter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "actors/state/job_id.hpp"
#include "base/text/characters.hpp"
#include "jobs/batch/job_phase.hpp"

namespace troupe::node {

namespace {

/// A batch holds its mailbox while it asks. So two whose jobs submit to each other get no answer.
constexpr base::Duration submitter_answer_time = std::chrono::milliseconds{500};
constexpr base::Duration submitter_survey_time = std::chrono::seconds{20};

template <class M>
actors::Ask<typename M::Reply> ask_about_submitter(actors::ActorSystem& system,
                                                   const std::string& name, const M& question,
                                                   base::Duration time) {
  return actors::ActorRef<actors::Protocol<M>>{system.core().names()->find_any(name)}.ask(question,
                                                                                          time);
}

actors::Task<bool> is_submitter_cancelled(actors::ActorSystem& system, std::string job,
                                          std::string id) {
  const auto of_batch = actors::BatchJobId::parse(job);
  if (!of_batch) {
    const control::OutlineWork question{job};
    const auto told =
        co_await ask_about_submitter(system, control::actor_name, question, submitter_survey_time);
    co_return told.ok() && is_cancelled(told->job.value_or(control::JobStatus{}));
  }
  const std::string batch = of_batch->batch;
  // A batch that asked itself would wait for its own mailbox.
  if (batch != id && batch.size() <= control::batch_id_bytes_max) {
    const IsRunCancelled question{of_batch->index};
    const auto told = co_await ask_about_submitter(system, control::batch_prefix + batch, question,
                                                   submitter_answer_time);
    if (told.ok()) {
      co_return told.value();
    }
  }
  // A list costs more, but needs no handler of the batch, and falls back on the store.
  const control::ListWork question{.filter = {.running = true, .batch = batch},
                                   .limit = control::work_rows_max};
  const auto told =
      co_await ask_about_submitter(system, control::actor_name, question, submitter_survey_time);
  const auto is_it = [&job](const control::WorkRow& row) {
    return row.job == job && row.is_cancelled;
  };
  co_return told.ok() && std::ranges::any_of(told->rows, is_it);
}

}  // namespace

actors::Task<> check_submitter(actors::ActorSystem& system, std::string job, std::string id) {
  const bool is_refused = co_await is_submitter_cancelled(system, job, std::move(id));
  if (is_refused) {
    throw actors::Refusal{
        fmt::format("the job '{}' was cancelled, so it can submit no more. To submit "
                    "regardless, unset TROUPE_JOB_ID",
                    base::abridged(job))};
  }
}

}  // namespace troupe::node

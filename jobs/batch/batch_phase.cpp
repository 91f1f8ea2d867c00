#include "jobs/batch/batch_phase.hpp"

#include <algorithm>
#include <string_view>

#include "base/check.hpp"

namespace troupe::node {

BatchPhase phase_of(const BatchFields& batch) {
  const BatchFields::Status& status = batch.status;
  if (status.id.empty()) {
    return BatchPhase::absent;
  }
  if (status.is_accepted) {
    return BatchPhase::accepted;
  }
  if (status.is_cancelled) {
    return BatchPhase::cancelled;
  }
  if (status.is_cut_short) {
    return BatchPhase::cut_short;
  }
  return status.is_closed ? BatchPhase::complete : BatchPhase::open;
}

bool takes_jobs(BatchPhase phase) {
  return phase == BatchPhase::absent || phase == BatchPhase::open || phase == BatchPhase::cut_short;
}

bool can_be_cancelled(const BatchFields& batch) {
  const BatchPhase phase = phase_of(batch);
  return phase != BatchPhase::absent && (!batch.is_finished() || takes_jobs(phase));
}

bool has_succeeded(const BatchFields& batch) {
  return phase_of(batch) == BatchPhase::complete && batch.is_finished() && batch.status.failed == 0;
}

base::Result<void> check_invariants(const BatchFields& batch) {
  const BatchFields::Status& status = batch.status;
  const auto broken = [](const char* invariant) {
    return base::Error{base::Errc::malformed, invariant};
  };
  if ((status.is_cancelled || status.is_cut_short) && !status.is_closed) {
    return broken("a cancel closes a batch");
  }
  if (status.is_accepted && (!status.is_over() || status.is_cut_short || batch.is_held())) {
    return broken("an accepted batch has run to its end");
  }
  if (batch.failures.begin > batch.retried_failures ||
      batch.retried_failures > batch.failures.end || status.failed > batch.failures.end) {
    return broken("each failed job has its message");
  }
  if (status.replied + status.failed + batch.stored_jobs() > status.size) {
    return broken("a job has one place or one result");
  }
  return {};
}

void extend_batch(BatchFields& batch) {
  TROUPE_CHECK(takes_jobs(phase_of(batch)), "only an incomplete batch gets further jobs");
  batch.status.is_closed = batch.status.is_cut_short = false;
}

void complete_batch(BatchFields& batch) {
  TROUPE_CHECK(phase_of(batch) != BatchPhase::absent, "the first part creates the batch");
  batch.status.is_closed = true;
  batch.status.is_cut_short = false;
}

void cancel_batch(BatchFields& batch) {
  TROUPE_CHECK(can_be_cancelled(batch), "a cancel takes no end back");
  // The jobs that it has now must never pass for all of them (G23).
  batch.status.is_cut_short = batch.status.is_cut_short || !batch.status.is_closed;
  batch.status.is_closed = batch.status.is_cancelled = true;
}

void revive_batch(BatchFields& batch) {
  TROUPE_CHECK(phase_of(batch) != BatchPhase::absent, "only a stored batch is retried");
  batch.status.is_cancelled = batch.status.is_accepted = false;
}

void accept_batch(BatchFields& batch) {
  TROUPE_CHECK(batch.is_finished() && !batch.is_held() && !batch.status.is_cut_short,
               "an operator accepts only failures that are known");
  batch.status.is_accepted = true;
}

std::string schedule_to_tell(const BatchFields& batch) {
  // See ScheduleFields::batch_id(). The name of a schedule may have slashes.
  constexpr std::string_view prefix = "schedule/";
  if (!batch.status.id.starts_with(prefix) || batch.status.tells_schedule || has_succeeded(batch)) {
    return {};
  }
  const std::string id = batch.status.id.substr(prefix.size());
  std::string shape = id;
  std::ranges::replace_if(shape, [](char c) { return c >= '0' && c <= '9'; }, '0');
  const std::size_t time = shape.find("/0000-00-00T00:00");
  const bool is_stage = time > 0 && time <= control::schedule_name_bytes_max &&
                        id.find('/', time + 1) != std::string::npos;
  return is_stage ? control::schedule_prefix + id.substr(0, time) : "";
}

bool has_batch_expired(const BatchFields& batch, base::WallTime now) {
  // It stays for the batches behind it, whose jobs may read its results (G23).
  const std::optional<Followers::Stored>& followers = batch.followers;
  const bool is_needed =
      followers && (followers->told != followers->names.end || !followers->standing.is_expiring);
  return batch.is_expiring(now) && !is_needed && schedule_to_tell(batch).empty();
}

bool may_delete_batch(base::ByteView fields, base::WallTime now) {
  const auto batch = base::from_wire<BatchFields>(fields);
  // A stage that keeps earlier ones has to release them, and one with failures tells the log.
  return batch.ok() && batch->is_finished() && has_batch_expired(*batch, now) &&
         !(batch->gate && batch->gate->keeps_others) && !batch->awaits_operator();
}

}  // namespace troupe::node

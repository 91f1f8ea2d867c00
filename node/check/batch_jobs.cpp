#include "node/check/batch_jobs.hpp"

#include <algorithm>
#include <utility>

#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {

namespace {

bool is_in_folder(const std::string& key, const std::string& folder) {
  return key.starts_with(folder + '/');
}

}  // namespace

std::optional<BatchJobs> BatchJobs::of(const std::string& name, base::ByteView fields) {
  BatchJobs jobs;
  if (name.starts_with(control::batch_prefix)) {
    jobs.batch_ = base::from_wire<BatchFields>(fields).value_or({});
  } else if (name.starts_with(control::schedule_prefix)) {
    control::SetSchedule terms = base::from_wire<ScheduleFields>(fields).value_or({}).terms;
    jobs.batch_.status.to = std::move(terms.to);
    jobs.batch_.status.message = std::move(terms.message);
    jobs.scheduled_ = std::move(terms.messages);
  }
  return jobs.pool().empty() ? std::nullopt : std::optional{std::move(jobs)};
}

void BatchJobs::visit_fields(const Take& take) const {
  std::ranges::for_each(scheduled_, take);
  visit_page({batch_.inputs.end, batch_.inputs.tail}, false, take);
  visit_page({batch_.failures.end, batch_.failures.tail}, true, take);
}

bool BatchJobs::has_messages_in(const std::string& key) const {
  // The names tell the values of this batch from those of an expired one with its id.
  return is_in_folder(key, batch_.inputs.name) ||
         is_in_folder(key, BackoffJobs::folder_of(batch_.incarnation())) ||
         (batch_.waiting_retries() > 0 && is_in_folder(key, batch_.failures.name));
}

void BatchJobs::visit_value(const actors::DeferredValues::Value& value, const Take& take) const {
  if (is_in_folder(value.key, BackoffJobs::folder_of(batch_.incarnation()))) {
    const auto job = base::from_wire<BackoffJobs::Job>(value.bytes);
    if (job.ok() && batch_.pauses.verb_for(job.value()) != BackoffJobs::Verb::cancel) {
      take(job.value().body);
    }
    return;
  }
  for (const PagedLog::Page& page : PagedLog::pages_in({value})) {
    visit_page(page, is_in_folder(value.key, batch_.failures.name), take);
  }
}

void BatchJobs::visit_page(const PagedLog::Page& page, bool has_failures, const Take& take) const {
  const std::vector<base::ByteView> records = page.records();
  // A page stays whole until its last job has left. A failed job waits only after a retry.
  const std::uint64_t begin = has_failures ? batch_.failures.begin : batch_.inputs_begin();
  const std::uint64_t end = has_failures ? batch_.retried_failures : batch_.inputs.end;
  std::uint64_t position = page.end - records.size();
  for (const base::ByteView record : records) {
    const auto job = base::from_wire<FailedJob>(record);
    const auto failure = has_failures ? std::optional{position} : std::nullopt;
    if (job.ok() && position >= begin && position < end &&
        !batch_.cancels_paged_job(job.value().index, failure)) {
      take(job.value().body);
    }
    ++position;
  }
}

}  // namespace troupe::node

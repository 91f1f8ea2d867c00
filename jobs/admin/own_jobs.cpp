#include "jobs/admin/own_jobs.hpp"

#include <map>
#include <utility>

#include "actors/state/job_id.hpp"
#include "jobs/admin/work_selection.hpp"
#include "protocol/permissions.hpp"

namespace troupe::node {

std::optional<std::string> batch_of_job(const std::string& id) {
  if (auto named = actors::BatchJobId::parse(id)) {
    return std::move(named->batch);
  }
  const std::optional<WorkId> listed = WorkId::parse(id);
  if (!listed || listed->part != WorkId::Part::outbox || !is_batch_name(listed->sender)) {
    return std::nullopt;
  }
  return batch_id_of(listed->sender);
}

bool is_own_job(const control::WorkRow& row, const LimitedRequest& limits) {
  // A job that an actor has given to the same pool is that actor's.
  return row.kind == "job" && is_batch_name(row.sender) &&
         may_use_batches(limits, row.receiver, row.message);
}

actors::Task<base::Result<bool>> narrow_to_own_jobs(control::WorkFilter& filter,
                                                    const LimitedRequest& limits,
                                                    const StoredValues* store) {
  if (filter.ids.empty() || (!filter.kind.empty() && filter.kind != "job")) {
    co_return false;
  }
  // The id of a reminder may look like that of a job, and the key could submit a batch to fit it.
  filter.kind = "job";
  std::map<std::string, bool> must_exist;  // by batch
  for (const std::string& id : filter.ids) {
    const std::optional<std::string> batch = batch_of_job(id);
    if (!batch) {
      co_return false;
    }
    // serve_named_jobs() checks each "BATCH/INDEX" again. Nobody checks the other form.
    must_exist[*batch] |= WorkId::parse(id).has_value();
  }
  for (const auto& entry : must_exist) {
    base::Result<BatchFields> batch = base::Error{base::Errc::not_found, {}};
    if (store != nullptr) {
      batch = co_await store->batch(entry.first);
    }
    if (!batch.ok() && batch.error().code != base::Errc::not_found) {
      co_return batch.error();
    }
    if (batch.ok() ? !may_use_batches(limits, batch->status.to, batch->status.message)
                   : entry.second) {
      co_return false;
    }
  }
  co_return true;
}

}  // namespace troupe::node

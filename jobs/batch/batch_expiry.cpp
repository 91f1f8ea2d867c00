#include "jobs/batch/batch_expiry.hpp"

#include <algorithm>
#include <string_view>

#include "jobs/batch/batch_phase.hpp"

namespace troupe::node {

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

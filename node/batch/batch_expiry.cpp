#include "node/batch/batch_expiry.hpp"

namespace troupe::node {

bool has_batch_expired(const BatchFields& batch, base::WallTime now) {
  // It stays for the batches behind it, whose jobs may read its results (G23).
  const std::optional<Followers::Stored>& followers = batch.followers;
  const bool is_needed =
      followers && (followers->told != followers->names.end || !followers->standing.is_expiring);
  return batch.status.expires && *batch.status.expires <= now && !is_needed;
}

bool may_delete_batch(base::ByteView fields, base::WallTime now) {
  const auto batch = base::from_wire<BatchFields>(fields);
  // A stage that keeps earlier ones has to release them.
  return batch.ok() && batch->is_finished() && has_batch_expired(*batch, now) &&
         !(batch->gate && batch->gate->keeps_others);
}

}  // namespace troupe::node

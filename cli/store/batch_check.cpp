#include "cli/store/batch_check.hpp"

#include <fmt/format.h>

#include "actors/state/unknown_fields.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::cli {

void BatchCheck::on_state(const store::CopiedState& copied) {
  next_.on_state(copied);
  if (!copied.name.starts_with(node::control::batch_prefix)) {
    return;
  }
  base::Bytes fields = copied.state.fields;
  const auto status =
      base::from_wire<node::BatchFields::Status>(actors::take_field(fields, "status"));
  if (status.ok() && status->replied + status->failed > status->size) {
    next_.on_damage(fmt::format(
        "the batch '{}' has {} results for {} jobs: an earlier release has recorded the end of a "
        "job twice. Check its results, then let it expire, or run 'troupe state rm {}'",
        status->id, status->replied + status->failed, status->size, copied.name));
  }
}

}  // namespace troupe::cli

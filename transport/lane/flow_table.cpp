#include "transport/lane/flow_table.hpp"

namespace troupe::transport {

bool FlowTable::take(std::uint64_t target, std::uint32_t places) {
  Flow& flow = flows_[target];
  if (static_cast<std::int32_t>(flow.total - flow.filled) <= 0) {
    return false;
  }
  flow.filled += places;
  return true;
}

bool FlowTable::hear(const base::Credit& credit) {
  Flow* const flow = flows_.find(credit.target);
  if (flow == nullptr) {
    return credit.outcome != 0 && credit.outcome != base::Credit::idle;
  }
  if (credit.outcome == 0) {
    if (static_cast<std::int32_t>(credit.total - flow->total) > 0) {
      flow->total = credit.total;
    }
    return false;
  }
  // Else messages are under way.
  return credit.outcome != base::Credit::idle || flow->filled == credit.total;
}

}  // namespace troupe::transport

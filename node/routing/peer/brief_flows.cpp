#include "node/routing/peer/brief_flows.hpp"

#include <algorithm>
#include <utility>

namespace troupe::node {

bool BriefFlows::count(std::uint64_t target, std::uint32_t places) {
  if (places > places_max) {
    return false;
  }
  Flow& flow = flows_[target];
  if (flow.came + places > places_max) {
    return false;
  }
  if (flow.came == 0) {
    looks_.push_back(target);
  }
  flow.came += places;
  return true;
}

std::uint32_t BriefFlows::take(std::uint64_t target) {
  const Flow* const flow = flows_.find(target);
  const std::uint32_t came = flow != nullptr ? flow->came : 0;
  flows_.erase(target);
  return came;
}

void BriefFlows::look(std::size_t count, const std::function<void(const base::Credit&)>& tell) {
  for (count = std::min(count, looks_.size()); count != 0; --count) {
    const std::uint64_t target = looks_.front();
    looks_.pop_front();
    if (Flow* const flow = flows_.find(target)) {
      looks_.push_back(target);
      if (std::exchange(flow->seen, flow->came) == flow->came) {
        tell({target, flow->came, base::Credit::idle});
      }
    }
  }
}

}  // namespace troupe::node

#include "node/routing/peer/brief_flows.hpp"

#include <algorithm>
#include <utility>

namespace troupe::node {

bool BriefFlows::count(std::uint64_t target, std::uint32_t places) {
  const std::size_t known = flows_.size();
  Flow& flow = flows_[target];
  if (flows_.size() != known) {
    poll_queue_.push_back(target);
  }
  if (flow.came + places > places_max) {
    return false;
  }
  size_ += flow.came == 0 ? 1 : 0;
  flow.came += places;
  return true;
}

std::uint32_t BriefFlows::take(std::uint64_t target) {
  Flow* const flow = flows_.find(target);
  const std::uint32_t came = flow != nullptr ? std::exchange(*flow, {}).came : 0;
  size_ -= came != 0 ? 1 : 0;
  return came;
}

void BriefFlows::poll(std::size_t count, const std::function<void(const base::Credit&)>& tell) {
  for (count = std::min(count, poll_queue_.size()); count != 0; --count) {
    const std::uint64_t target = poll_queue_.front();
    poll_queue_.pop_front();
    Flow& flow = flows_[target];
    if (flow.came == 0) {
      flows_.erase(target);
      continue;
    }
    poll_queue_.push_back(target);
    // No ask has come since the last poll. The sender is told, so that both ends can forget the
    // flow: otherwise a million names would stay in memory for ever.
    const bool is_idle = flow.seen == flow.came;
    flow.seen = flow.came;
    if (is_idle) {
      tell({target, flow.came, base::Credit::idle});
    }
  }
}

}  // namespace troupe::node

#include "node/routing/link_breaks.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>
#include <vector>

namespace troupe::node {

void LinkBreaks::note(const base::NodeId& peer, std::string reason, base::TimePoint now) {
  const base::MutexLock lock{mutex_};
  Series& series = by_peer_[peer];
  const std::uint64_t earlier = now - series.last < pause_max ? series.breaks : 0;
  series = {earlier + 1, now, std::move(reason)};
}

void LinkBreaks::forget(const base::NodeId& peer) {
  const base::MutexLock lock{mutex_};
  by_peer_.erase(peer);
}

std::string LinkBreaks::text(base::TimePoint now) const {
  const base::MutexLock lock{mutex_};
  std::vector<std::string> peers;
  const Series* latest = nullptr;
  for (const auto& [peer, series] : by_peer_) {
    if (series.breaks >= breaks_min && now - series.last < pause_max) {
      peers.push_back(fmt::format("to {} {} times", peer.name, series.breaks));
      latest = latest == nullptr || series.last > latest->last ? &series : latest;
    }
  }
  if (latest == nullptr) {
    return {};
  }
  return fmt::format(
      "its connection has broken {}, so messages are late or do not arrive; check the network, its "
      "MTU, and any firewall or proxy on the way. The last time: {}",
      fmt::join(peers, ", "), latest->reason);
}

}  // namespace troupe::node

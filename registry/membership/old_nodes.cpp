#include "registry/membership/old_nodes.hpp"

#include <algorithm>
#include <set>
#include <string>

#include "base/clock.hpp"

namespace troupe::registry {

void OldNodes::note(const std::string& name, Met met, base::TimePoint now) {
  met_at_[name] = now;
  if (met_at_.size() > nodes_max) {
    met_at_.erase(
        std::ranges::min_element(met_at_, {}, [](const auto& each) { return each.second; }));
  }
  if (met == Met::on_the_way) {
    in_the_way_until_ = now + kept;
  }
}

std::set<std::string> OldNodes::names(base::TimePoint now) const {
  std::set<std::string> recent;
  for (const auto& [name, time] : met_at_) {
    if (now < time + kept) {
      recent.insert(name);
    }
  }
  return recent;
}

}  // namespace troupe::registry

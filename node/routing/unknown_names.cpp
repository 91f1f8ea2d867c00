#include "node/routing/unknown_names.hpp"

namespace troupe::node {

bool UnknownNames::should_warn(std::string_view name, base::TimePoint now) {
  const base::MutexLock lock{mutex_};
  if (now >= period_ends_) {
    period_ends_ = now + period;
    warned_.clear();
  }
  return warned_.size() < warnings_max && warned_.emplace(name.substr(0, name.find('/'))).second;
}

}  // namespace troupe::node

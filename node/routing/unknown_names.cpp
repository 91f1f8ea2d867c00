#include "node/routing/unknown_names.hpp"

#include "actors/rules/name_rule.hpp"

namespace troupe::node {

std::string UnknownNames::explain(const std::string& name, const std::vector<std::string>& hosted) {
  return actors::explain_unknown_name(name, hosted);
}

bool UnknownNames::should_warn(std::string_view name, base::TimePoint now) {
  const base::MutexLock lock{mutex_};
  if (now >= period_ends_) {
    period_ends_ = now + period;
    warned_.clear();
  }
  return warned_.size() < warnings_max && warned_.emplace(name.substr(0, name.find('/'))).second;
}

}  // namespace troupe::node

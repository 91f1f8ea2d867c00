#include "actors/jobs/pool_rules.hpp"

namespace troupe::actors {

void PoolRules::set(const All& rules) {
  const base::MutexLock lock{mutex_};
  for (const auto& [pool, rule] : rules) {
    if (rule == PoolRule{}) {
      rules_.erase(pool);
    } else {
      rules_[pool] = rule;
    }
  }
  has_rules_ = !rules_.empty();
  ++version_;
}

PoolRule PoolRules::own(std::string_view pool) const {
  const base::MutexLock lock{mutex_};
  const auto found = rules_.find(pool);
  return found != rules_.end() ? found->second : PoolRule{};
}

PoolRule PoolRules::of(std::string_view pool) const {
  PoolRule rule;
  if (!has_rules_) {
    return rule;
  }
  const base::MutexLock lock{mutex_};
  std::string name{pool};
  for (std::size_t end = pool.size(); end > 0 && end != std::string_view::npos;) {
    if (const auto found = rules_.find(name); found != rules_.end()) {
      const PoolRule& wider = found->second;
      rule = {rule.paused_since ? rule.paused_since : wider.paused_since,
              rule.running_max ? rule.running_max : wider.running_max,
              rule.per_second ? rule.per_second : wider.per_second};
    }
    end = pool.rfind('/', end - 1);
    name.assign(pool.substr(0, end + 1)).push_back('*');
  }
  return rule;
}

PoolRules::All PoolRules::all() const {
  const base::MutexLock lock{mutex_};
  return rules_;
}

}  // namespace troupe::actors

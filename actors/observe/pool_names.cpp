#include "actors/observe/pool_names.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "base/mutex.hpp"

namespace troupe::actors {

namespace {

struct PoolNameTable {
  base::Mutex mutex;
  std::map<const PoolNames*, std::set<std::string, std::less<>>> by_owner TROUPE_GUARDED_BY(mutex);
};

/// Never destroyed, because a static node may end later.
PoolNameTable& pool_name_table() {
  static auto* const table = new PoolNameTable;
  return *table;
}

}  // namespace

PoolNames::~PoolNames() {
  PoolNameTable& table = pool_name_table();
  const base::MutexLock lock{table.mutex};
  table.by_owner.erase(this);
}

void PoolNames::set(std::set<std::string, std::less<>> names) const {
  PoolNameTable& table = pool_name_table();
  const base::MutexLock lock{table.mutex};
  table.by_owner[this] = std::move(names);
}

bool PoolNames::contains(std::string_view name) {
  PoolNameTable& table = pool_name_table();
  const base::MutexLock lock{table.mutex};
  return std::ranges::any_of(table.by_owner,
                             [name](const auto& of) { return of.second.contains(name); });
}

}  // namespace troupe::actors

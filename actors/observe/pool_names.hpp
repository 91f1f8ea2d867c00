#pragma once

#include <set>
#include <string>
#include <string_view>

namespace troupe::actors {

/// Names such as "gpu/0" that a node knows to be whole pools, and not keys of a pattern.
///
/// Like the table of kinds, they hold for the whole process, as long as this object lives.
/// Thread-safe.
class PoolNames {
 public:
  PoolNames() = default;
  ~PoolNames();
  PoolNames(const PoolNames&) = delete;
  PoolNames& operator=(const PoolNames&) = delete;

  void set(std::set<std::string, std::less<>> names) const;
  [[nodiscard]] static bool contains(std::string_view name);
};

}  // namespace troupe::actors

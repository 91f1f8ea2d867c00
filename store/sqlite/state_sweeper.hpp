#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "store/sqlite/state_copier.hpp"
#include "store/sqlite/state_folder.hpp"
#include "store/sqlite/value_sweeper.hpp"

namespace troupe::store {

/// Removes older copies of states, and then the tombstones that have hidden them. It writes the
/// file of this process, and the files that have no process. It also gives them the index of marks.
///
/// A file that outdates a row of another one notes the name as one with stale copies, in the same
/// commit. The note stays until the other rows are gone, so a kill only delays the work. A large
/// copy loses its entries over several steps, and its row last.
///
/// Not thread-safe. Throws as StateFolder does, which must outlive it, as must the other parts.
class StateSweeper {
 public:
  StateSweeper(StateFolder& folder, ValueSweeper& values, const StateCopier& copier,
               std::string own_file);

  /// Sweeps the next few names with stale copies, and values. Returns whether it should go on soon.
  bool step();
  /// Sweeps this name at once.
  void sweep_now(const std::string& name);

 private:
  bool sweep(const std::set<std::string>& names, RowBudget& budget);
  void sweep_row(StateFile& file, const std::string& name, RowBudget& budget);
  void add_mark_indexes();
  bool sweep_values();
  void empty_logs();
  void if_writable(const StateFile& file, const std::function<void()>& work) const;

  StateFolder& folder_;
  ValueSweeper& values_;
  const StateCopier& copier_;
  const std::string own_file_;
  std::map<std::string, std::string> next_names_;    ///< by file: where step() goes on
  std::map<std::string, std::uint64_t> emptied_at_;  ///< by file: its removals at that time
  std::uint32_t steps_until_indexing_ = 0;
};

}  // namespace troupe::store

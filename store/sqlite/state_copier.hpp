#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "store/sqlite/state_folder.hpp"

namespace troupe::store {

/// Copies the states that have moved here into this process's file. A large one takes several
/// turns, and saves pass between them.
///
/// Until its last turn, the file has only a claim of the name, under which the entries gather.
/// Every release ignores the entries of a claim, and removes them with it. So a kill leaves the old
/// copy as the newest one. If that copy changes between two turns, the work begins again.
///
/// Not thread-safe. Throws as StateFile does.
class StateCopier {
 public:
  /// All large states share the budget of a turn. Small ones need none.
  void begin_turn(RowBudget budget) { budget_ = budget; }

  // Call these two in a transaction of `own`, within the view that has found the copy.
  /// Copies entries as far as the budget allows. Returns whether finish() may follow.
  [[nodiscard]] bool prepare(const std::string& name, StateFile& own, const NewestCopy& found);
  /// Makes the copy in `own` whole, and gives it this head.
  void finish(const std::string& name, StateFile& own, const NewestCopy& found,
              const StateHead& head, const State& state);

  /// That transaction has succeeded. Returns whether it has worked on a large state.
  bool commit();
  /// It has failed, or a new one begins. It does no harm if the file has its changes nevertheless.
  void roll_back() { uncommitted_.clear(); }
  /// The name's open has its answer.
  void forget(const std::string& name) { copies_.erase(name); }

  [[nodiscard]] bool is_copying(const std::string& name) const { return copies_.contains(name); }
  /// Whether the name is known to be large, and this turn has nothing left for it.
  [[nodiscard]] bool has_to_wait(const std::string& name) const {
    return budget_.is_spent() && is_copying(name);
  }

 private:
  struct Progress {
    std::string source;  ///< the path of the file; empty: the work has not begun
    StateHead source_head;
    bool is_cleared = false;  ///< the own file has no entries of another copy
    std::string next_key;
    std::uint64_t rows = 0;  ///< before `next_key`
    bool is_complete = false;

    [[nodiscard]] bool is_of(const NewestCopy& found) const;
  };

  void copy_rows(const std::string& name, StateFile& own, const NewestCopy& found,
                 Progress& progress);

  RowBudget budget_;
  std::map<std::string, Progress> copies_;  ///< as the file has them for certain
  std::map<std::string, Progress> uncommitted_;
};

}  // namespace troupe::store

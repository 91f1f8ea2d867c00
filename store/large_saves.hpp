#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string>

#include "base/clock.hpp"
#include "store/commit_requests.hpp"

namespace troupe::store {

/// Keeps large saves from delaying small ones. A large save waits here for its turn, with all later
/// requests for its name. Its values are written ahead, StateTable::ahead_bytes() in each turn.
/// While small saves keep the table busy, the turns get a fifth of its time.
///
/// Not thread-safe. For each commit, call hold_back(), take_turn() and end_commit() in this order.
/// The table and the clock must outlive it.
class LargeSaves {
 public:
  LargeSaves(StateTable& table, const base::Clock& clock) : table_(table), clock_(clock) {}

  /// Takes the requests out that have to wait.
  void hold_back(CommitRequests& requests);
  /// Writes some values ahead, if it is time. Puts the requests that may go on before `requests`,
  /// also if it fails.
  base::Result<void> take_turn(CommitRequests& requests);
  /// Returns the requests that have waited behind those. They belong to the next commit.
  [[nodiscard]] CommitRequests end_commit();
  [[nodiscard]] CommitRequests release_all();

  /// time_never: nothing waits.
  [[nodiscard]] base::TimePoint next_turn() const;
  /// How many requests wait.
  [[nodiscard]] std::size_t size() const;

 private:
  /// The requests for one name.
  struct Queue {
    std::string name;
    CommitRequests first{};
    CommitRequests behind{};
    bool has_values = false;
    bool has_begun = false;  ///< no save joins `first` any more, or it might never end
  };
  using Queues = std::list<Queue>;

  void add_queues(CommitRequests& requests);
  [[nodiscard]] Queue* queue_of(const std::string& name);
  void release(Queues::iterator queue, CommitRequests& into);

  StateTable& table_;
  const base::Clock& clock_;
  Queues queues_;  ///< in the order of their turns
  std::map<std::string, Queue*> by_name_;
  CommitRequests behind_released_;
  bool has_small_ = false;                         ///< in this commit
  base::TimePoint turn_began_ = base::time_never;  ///< in this commit
  base::TimePoint turn_at_{};                      ///< even if small saves come
  base::TimePoint values_free_at_{};               ///< unless a small save comes before
  base::TimePoint fields_free_at_{};               ///< the same for saves that cannot be split
};

}  // namespace troupe::store

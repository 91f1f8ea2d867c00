#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/number_map.hpp"
#include "store/state_table.hpp"

namespace troupe::store {

/// Requests that go to a StateTable together: first the saves, then the queries, then the opens.
/// Saves with the same name and epoch join.
///
/// Not thread-safe.
struct CommitRequests {
  using Answer = std::function<void()>;
  /// A request that is not repeated.
  struct Query {
    std::string name;  ///< it follows the saves of this name; empty: it is about many
    std::function<Answer(StateTable*)> run;  ///< without a table it has to fail
  };

  void add(StateTable::Save&& save);
  /// The index of the save with this name and epoch. If there is none, it will be `fresh`.
  std::size_t index_of(const StateTable::Save& save, std::size_t fresh);
  /// Later requests join these.
  void append(CommitRequests later);
  [[nodiscard]] std::size_t size() const { return saves.size() + opens.size() + queries.size(); }

  std::vector<StateTable::Save> saves;
  base::NumberMap<std::size_t> save_index;  ///< by a hash of the name
  std::vector<StateTable::Open> opens;
  std::vector<Query> queries;
  base::TimePoint since = base::time_never;  ///< of the oldest
};

}  // namespace troupe::store

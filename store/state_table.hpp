#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/state_store.hpp"

namespace troupe::store {

using base::StateStore;
using State = StateStore::State;

/// What a database does for a StateStore, one batch at a time. Its functions mean the same as those
/// of StateStore. They wait for the database, and one thread calls them.
/// testing/simulated_table.hpp is the simplest one.
///
/// A function that fails may have done its work nevertheless; the caller repeats it. To do it twice
/// changes nothing.
class StateTable {
 public:
  struct Open {
    std::string name;
    std::uint64_t epoch = 0;
    State state;              ///< the answer
    bool is_refused = false;  ///< the other answer
    std::string damage{};     ///< not empty: why this one state cannot be read
  };
  struct Save {
    std::string name;
    std::uint64_t epoch = 0;
    State state;
    bool is_refused = false;  ///< the answer
  };

  virtual ~StateTable() = default;
  virtual base::Result<void> open(std::span<Open> batch) = 0;
  /// All of the batch is stored, or nothing. A refused save does not hinder the others.
  virtual base::Result<void> save(std::span<Save> batch) = 0;
  virtual base::Result<State> read(const std::string& name) = 0;
  virtual base::Result<void> erase(const std::string& name) = 0;
  virtual base::Result<std::vector<StateStore::Row>> list(const std::string& prefix) = 0;
  virtual base::Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery&) {
    return std::vector<StateStore::Due>{};
  }
};

}  // namespace troupe::store

#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/state_store.hpp"

namespace troupe::testing {

/// Keeps the states of a TestSystem. Not thread-safe. It calls back at once, and ignores epochs,
/// because a TestSystem is the only holder of its names.
class MemoryStore : public base::StateStore {
 public:
  void open(std::string name, std::uint64_t epoch, Callback<State> done) override;
  void save(std::string name, std::uint64_t epoch, State state, Callback<void> done) override;
  void read(std::string name, Callback<State> done) override;
  void erase(std::string name, Callback<void> done) override;
  void list(std::string prefix, Callback<std::vector<Row>> done) override;
  [[nodiscard]] Health health() const override { return {}; }

 private:
  std::map<std::string, State> states_;
};

}  // namespace troupe::testing

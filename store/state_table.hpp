#pragma once

#include <cstdint>
#include <memory>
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
  /// A save with `is_gone` that has failed may be repeated, although its state is gone by then.
  virtual base::Result<void> save(std::span<Save> batch) = 0;
  virtual base::Result<State> read(const std::string& name) = 0;
  virtual base::Result<void> erase(const std::string& name) = 0;
  virtual base::Result<std::vector<StateStore::Row>> list(const std::string& prefix) = 0;
  virtual base::Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery&) {
    return std::vector<StateStore::Due>{};
  }
  virtual base::Result<StateStore::Page> list_page(const StateStore::PageQuery&) {
    return base::Error{base::Errc::unavailable, "this table cannot list in pages"};
  }
  virtual base::Result<StateStore::EntryPage> read_entries(const StateStore::EntryQuery& query) {
    auto state = read(query.name);
    if (!state) {
      return state.error();
    }
    return StateStore::EntryPage{std::move(state).value()};
  }
  virtual base::Result<void> set_fields(const std::string&, const base::Bytes&) {
    return base::Error{base::Errc::unavailable, "this table cannot set fields"};
  }

  /// Any thread may call this one.
  [[nodiscard]] virtual bool keeps_packed() const { return false; }
  [[nodiscard]] virtual bool defers_entries() const { return false; }
  /// A second connection, on which another thread calls list(), list_page() and read_entries().
  /// It connects at its first request. Null: this table does that work too.
  [[nodiscard]] virtual std::unique_ptr<StateTable> make_reader() { return nullptr; }
  /// Does a little of the work that no request waits for. Returns whether more is left.
  virtual bool tidy() { return false; }
};

}  // namespace troupe::store

#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/state_table.hpp"

/// Single requests to a StateTable.
namespace troupe::store::testing {

inline State state_with_entry() {
  return {.version = 1, .fields = {std::byte{'6'}}, .entries = {{"key", {std::byte{'1'}}}}};
}

/// Opens a name. Returns "VERSION:FIELDS KEY=VALUE ...", or why that failed.
inline std::string opened(StateTable& table, const std::string& name, std::uint64_t epoch) {
  std::vector<StateTable::Open> batch{{name, epoch, {}}};
  if (const auto done = table.open(batch); !done) {
    return done.error().context;
  }
  if (batch[0].is_refused || !batch[0].damage.empty()) {
    return batch[0].is_refused ? "refused" : batch[0].damage;
  }
  const State& state = batch[0].state;
  std::string text = std::to_string(state.version) + ":" + std::string{base::as_text(state.fields)};
  for (const auto& [key, value] : state.entries) {
    text += " " + key + "=" + std::string{base::as_text(value)};
  }
  return text;
}

/// Opens a name and saves a state.
inline bool put(StateTable& table, const std::string& name, std::uint64_t epoch,
                const State& state) {
  (void)opened(table, name, epoch);
  std::vector<StateTable::Save> batch{{name, epoch, state}};
  return table.save(batch).ok() && !batch[0].is_refused;
}

/// The names that are due at once, each with a blank behind it.
inline std::string all_due(StateTable& table) {
  StateStore::DueQuery query;
  query.slots.set();
  const auto page = table.list_due(query);
  std::string names;
  for (const StateStore::Due& due : page.value()) {
    names += due.name + " ";
  }
  return names;
}

}  // namespace troupe::store::testing

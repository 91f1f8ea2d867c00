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

/// Of a sender with one job.
inline State state_with_mark(const std::string& sender) {
  const std::string key = base::QueueMark{.pool = "mail", .count = 1}.key(sender);
  return {.version = 1, .fields = {std::byte{'m'}}, .entries = {{key, {std::byte{1}}}}};
}

/// Of such senders.
inline std::uint64_t marked_jobs(StateTable& table) {
  return table.count_marks({}).value().sums.by_pool[{"mail", base::JobState::waiting}].jobs;
}

/// Has the values "~value/0" and so on, each with other bytes.
inline State state_with_values(std::uint64_t version, std::size_t count, std::size_t bytes) {
  State state{.version = version, .fields = {std::byte{'v'}}};
  for (std::size_t i = 0; i < count; ++i) {
    base::Bytes& value = state.entries[StateStore::value_prefix + std::to_string(i)];
    value.assign(bytes, static_cast<std::byte>(version));
    value.at(i % bytes) = std::byte{'!'};
  }
  return state;
}

/// Has the items "map/m/100000" and so on, whose bytes tell the version.
inline State state_with_items(std::uint64_t version, std::size_t count, std::size_t bytes = 8) {
  State state{.version = version, .fields = {std::byte{'i'}}};
  for (std::size_t i = 0; i < count; ++i) {
    state.entries["map/m/" + std::to_string(100'000 + i)].assign(bytes,
                                                                 static_cast<std::byte>(version));
  }
  return state;
}

/// Writes all values of the save ahead.
inline base::Result<void> write_all_ahead(StateTable& table, StateTable::Save& save) {
  std::vector<StateTable::Value> values;
  StateTable::add_values_left(save, values);
  return table.write_ahead(values);
}

/// Reads page after page from a StateTable or a StoreProcess. Empty if there is no state.
template <class Table>
StateStore::Entries all_entries(Table& table, const std::string& name) {
  StateStore::Entries all;
  StateStore::EntryQuery query{.name = name};
  do {
    auto page = table.read_entries(query);
    if (!page && page.error().code == base::Errc::not_found) {
      break;
    }
    all.merge(page.value().state.entries);
    query.from = page->next;
  } while (!query.from.empty());
  return all;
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

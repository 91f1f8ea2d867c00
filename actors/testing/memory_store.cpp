#include "actors/testing/memory_store.hpp"

#include <utility>

namespace troupe::testing {

namespace {

base::Error no_state(const std::string& name) {
  return {base::Errc::not_found, "'" + name + "' has no state"};
}

}  // namespace

void MemoryStore::open(std::string name, std::uint64_t, Callback<State> done) {
  const auto found = states_.find(name);
  done(found == states_.end() ? State{} : found->second);
}

void MemoryStore::save(std::string name, std::uint64_t, State state, Callback<void> done) {
  if (state.is_gone) {
    states_.erase(name);
    done({});
    return;
  }
  State& stored = states_[name];
  const Entries changed = state.entries;
  stored.apply(std::move(state));
  for (const auto& [key, value] : changed) {
    if (value.empty()) {
      stored.entries.erase(key);
    }
  }
  done({});
}

void MemoryStore::read(std::string name, Callback<State> done) {
  const auto found = states_.find(name);
  if (found == states_.end()) {
    done(no_state(name));
  } else {
    done(State{found->second.version, found->second.fields, {}, found->second.due});
  }
}

void MemoryStore::erase(std::string name, Callback<void> done) {
  if (states_.erase(name) == 0) {
    done(no_state(name));
  } else {
    done({});
  }
}

void MemoryStore::list(std::string prefix, Callback<std::vector<Row>> done) {
  std::vector<Row> rows;
  for (auto at = states_.lower_bound(prefix); at != states_.end() && at->first.starts_with(prefix);
       ++at) {
    rows.push_back(
        {.name = at->first, .version = at->second.version, .bytes = at->second.fields.size()});
  }
  done(std::move(rows));
}

}  // namespace troupe::testing

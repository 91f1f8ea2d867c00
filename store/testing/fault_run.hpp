#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "store/group_commit.hpp"
#include "store/testing/table_calls.hpp"

namespace troupe::store::testing {

/// Passes requests on to a table. It makes small values count as large, and the table as distant,
/// so that a short run goes through LargeSaves and CommitPipeline.
class DistantTable final : public StateTable {
 public:
  DistantTable(StateTable& table, base::ManualClock& clock) : table_(table), clock_(clock) {}

  base::Result<void> open(std::span<Open> batch) override { return table_.open(batch); }
  base::Result<void> save(std::span<Save> batch) override { return table_.save(batch); }
  base::Result<void> save_before(std::span<Save> batch, std::span<const Open> next) override {
    return table_.save_before(batch, next);
  }
  Finish begin_open(std::span<Open> batch) override { return table_.begin_open(batch); }
  Finish begin_save(std::span<Save> batch) override { return table_.begin_save(batch); }
  base::Result<void> write_ahead(std::span<const Value> values) override {
    return table_.write_ahead(values);
  }
  base::Result<State> read(const std::string& name) override { return table_.read(name); }
  base::Result<void> erase(const std::string& name) override { return table_.erase(name); }
  base::Result<std::vector<StateStore::Row>> list(const std::string& prefix) override {
    return table_.list(prefix);
  }
  bool ping() override {
    clock_.advance(2 * CommitPipeline::round_trip_min);
    return true;
  }
  [[nodiscard]] std::size_t ahead_bytes() const override { return 2'000; }

 private:
  StateTable& table_;
  base::ManualClock& clock_;
};

/// Holders that save without waiting for their answers, as actors do, and a model of their states.
/// Each save changes other entries, so a missing one shows. The test makes the table fail.
///
/// Not thread-safe. Reports what is wrong to GoogleTest.
class FaultRun {
 public:
  /// Stores the first version of each state.
  static void prepare(StateTable& table) {
    for (const auto& [name, holder] : FaultRun{}.holders_) {
      ASSERT_TRUE(put(table, name, 1, save_of(1)));
    }
  }

  /// Opens all names and saves each some times, twice over. Returns when all have their answers.
  void hold(StateTable& table, std::uint64_t epoch) {
    // Only a store with a reader lets its commits overlap.
    GroupCommit reader{std::make_unique<DistantTable>(table, clock_), clock_, base::Random{1},
                       [] {}};
    GroupCommit store{std::make_unique<DistantTable>(table, clock_), clock_, base::Random{1}, [] {},
                      &reader};
    for (int life = 0; life < 2; ++life) {
      open_all(store, epoch);
      for (int round = 0; round < 3; ++round) {
        save_all(store, epoch);
        take_turn(store);
      }
    }
    settle(store);
  }

  /// Each read gives all that is confirmed, or an error that may pass. Returns how many failed.
  int compare(StateTable& table) const {
    int failures = 0;
    const auto has_answer = [&](const auto& result) {
      if (!result) {
        ++failures;
        EXPECT_EQ(result.error().code, base::Errc::unavailable) << result.error().text();
        expect_no_alarm(result.error().context);
      }
      return result.ok();
    };
    for (const auto& [name, holder] : holders_) {
      if (const auto page = table.read_entries({.name = name}); has_answer(page)) {
        EXPECT_EQ(page->state.version, holder.confirmed) << name;
        EXPECT_TRUE(page->state.entries == entries_at(page->state.version)) << name << " is torn";
      }
    }
    if (const auto page = table.list_page({.with_fields = true}); has_answer(page)) {
      EXPECT_EQ(page->rows.size(), holders_.size());
      for (const StateStore::Row& row : page->rows) {
        EXPECT_EQ(row.fields, save_of(holders_.at(row.name).confirmed).fields) << row.damage;
      }
    }
    if (const auto due = table.list_due({.slots = base::MarkQuery{}.slots}); has_answer(due)) {
      EXPECT_EQ(due->size(), holders_.size());
    }
    return failures;
  }

  /// Takes over what another run has confirmed so far. Call it when that one's process dies.
  void inherit(const FaultRun& dead) { holders_ = dead.holders_; }
  /// A save that was not answered may be stored. If it is, compare() expects all of it.
  void accept_unanswered(StateTable& table) {
    for (auto& [name, holder] : holders_) {
      const auto state = table.read(name);
      ASSERT_TRUE(state.ok()) << state.error().text();
      holder.confirmed = std::max(holder.confirmed, std::min(state->version, holder.version));
    }
  }

  [[nodiscard]] int refusals() const { return refusals_; }

  static void expect_no_alarm(const std::string& problem) {
    EXPECT_EQ(problem.find("backup"), std::string::npos) << problem;
  }

 private:
  struct Holder {
    std::uint64_t version = 0;
    std::uint64_t confirmed = 1;
  };

  static State save_of(std::uint64_t version) {
    const auto filled = [&](std::size_t size) {
      return base::Bytes(size, static_cast<std::byte>(version));
    };
    const std::string number = std::to_string(version);
    State save{.version = version, .fields = filled(8), .due = StateStore::due_at_once};
    if (version % 4 != 0) {  // PostgreSQL has another statement for saves without entries
      save.entries = {{"item/" + number, filled(400)},
                      {"to/" + number, filled(8)},
                      {"to/" + std::to_string(version - 1), {}}};
    }
    if (version % 6 == 5) {
      save.entries["~value/a" + number] = save.entries["~value/b" + number] = filled(2'000);
    }
    return save;
  }

  static StateStore::Entries entries_at(std::uint64_t version) {
    StateStore::Entries all;
    for (; version > 0; --version) {
      all.merge(save_of(version).entries);
    }
    std::erase_if(all, [](const auto& entry) { return entry.second.empty(); });
    return all;
  }

  void open_all(GroupCommit& store, std::uint64_t epoch) {
    for (auto& each : holders_) {
      ++unanswered_;
      store.open(each.first, epoch, [this, &each](const base::Result<State>& state) {
        --unanswered_;
        ASSERT_TRUE(state.ok()) << state.error().text();
        each.second.version = state->version;
        EXPECT_EQ(state->version, each.second.confirmed) << each.first;
        StateStore::Entries right = entries_at(state->version);
        right.erase(right.lower_bound(StateStore::deferred_prefix), right.end());
        EXPECT_TRUE(state->entries == right) << each.first << " is torn";
      });
    }
    settle(store);
    for (int ping = 0; ping < 3; ++ping) {
      store.tidy();
    }
  }

  void save_all(GroupCommit& store, std::uint64_t epoch) {
    for (auto& each : holders_) {
      ++unanswered_;
      const std::uint64_t version = ++each.second.version;
      store.save(each.first, epoch, save_of(version), [this, &each, version](const auto& saved) {
        --unanswered_;
        if (saved) {
          EXPECT_EQ(std::exchange(each.second.confirmed, version), version - 1)
              << each.first << " was stored on top of a save that was not";
        } else {
          ++refusals_;
        }
      });
    }
  }

  void take_turn(GroupCommit& store) {
    clock_.advance(store.commit() + CommitPipeline::round_trip_min);
    store.answer();
    expect_no_alarm(store.health().problem);
  }

  void settle(GroupCommit& store) {
    for (int turn = 0; unanswered_ > 0 && turn < 1'000; ++turn) {
      take_turn(store);
    }
    EXPECT_EQ(unanswered_, 0) << store.health().problem;
  }

  base::ManualClock clock_;
  std::map<std::string, Holder> holders_{{"a", {}}, {"b", {}}};
  int unanswered_ = 0;
  int refusals_ = 0;
};

}  // namespace troupe::store::testing

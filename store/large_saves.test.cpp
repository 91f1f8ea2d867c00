#include "store/large_saves.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "store/group_commit.hpp"
#include "store/testing/simulated_store.hpp"
#include "store/testing/table_calls.hpp"

namespace troupe::store {
namespace {

constexpr std::size_t half_mib = std::size_t{512} << 10U;

/// Each commit takes 10 ms.
class MeteredTable final : public StateTable {
 public:
  MeteredTable(base::ManualClock& clock, std::size_t& bytes_max)
      : clock_(clock), bytes_max_(bytes_max) {}

  base::Result<void> write_ahead(std::span<const Value> values) override {
    note(values);
    return StateTable::write_ahead(values);
  }
  base::Result<void> save(std::span<Save> batch) override {
    std::vector<Value> values;
    for (Save& each : batch) {
      add_values_left(each, values);
    }
    note(values);
    return {};
  }
  base::Result<void> open(std::span<Open> /*batch*/) override { return {}; }
  base::Result<State> read(const std::string& /*name*/) override { return State{}; }
  base::Result<void> erase(const std::string& /*name*/) override { return {}; }
  base::Result<std::vector<StateStore::Row>> list(const std::string& /*prefix*/) override {
    return std::vector<StateStore::Row>{};
  }

 private:
  void note(std::span<const Value> values) {
    std::size_t bytes = 0;
    for (const Value& each : values) {
      bytes += each.bytes.size();
    }
    bytes_max_ = std::max(bytes_max_, bytes);
    clock_.set(clock_.now() + std::chrono::milliseconds{10});
  }

  base::ManualClock& clock_;
  std::size_t& bytes_max_;
};

class SavesOfValues : public ::testing::Test {
 protected:
  auto noting(char letter) {
    return [this, letter](const auto& result) { answers_ += result.ok() ? letter : '?'; };
  }
  void save(char name, std::size_t values, std::size_t bytes = half_mib) {
    commits_->save({name}, 1, testing::state_with_values(1, values, bytes), noting(name));
  }
  std::string commit() {
    (void)commits_->commit();
    commits_->answer();
    return std::exchange(answers_, {});
  }
  /// Returns the answers.
  std::string finish() {
    std::string all;
    while (commits_->health().waiting > 0) {
      if (commits_->next_turn() != base::time_never) {
        clock_.set(std::max(clock_.now(), commits_->next_turn()));
      }
      all += commit();
    }
    return all;
  }

  base::ManualClock clock_;
  std::size_t bytes_max_ = 0;  ///< of the values in one commit
  std::string answers_;
  std::unique_ptr<GroupCommit> commits_ = std::make_unique<GroupCommit>(
      std::make_unique<MeteredTable>(clock_, bytes_max_), clock_, base::Random{1}, [] {});
};

TEST_F(SavesOfValues, GoInSlicesWithoutAPauseWhenNothingElseWaits) {
  const base::TimePoint began = clock_.now();
  save('L', 32);
  EXPECT_EQ(finish(), "L");
  EXPECT_EQ(bytes_max_, 2 * half_mib);
  EXPECT_EQ(clock_.now() - began, 16 * std::chrono::milliseconds{10});
}

TEST_F(SavesOfValues, LetSmallSavesAndReadsOfOtherNamesPassAndStillEnd) {
  save('L', 32);
  int commits = 0;
  for (std::string answers = "sr"; answers == "sr"; ++commits) {
    ASSERT_LT(commits, 200);
    save('s', 0);
    commits_->read_entries({.name = "other"}, noting('r'));
    answers = commit();
    ASSERT_TRUE(answers == "sr" || answers == "Lsr") << answers;
  }
  EXPECT_GT(commits, 4 * 16) << "most commits have no slice";
  EXPECT_EQ(bytes_max_, 2 * half_mib);
}

TEST_F(SavesOfValues, AreSplitAlsoIfEachIsSmall) {
  for (char name = 'A'; name <= 'Z'; ++name) {
    save(name, 1, 100'000);
  }
  EXPECT_EQ(finish().size(), 26U);
  EXPECT_LT(bytes_max_, 3 * half_mib);
}

TEST_F(SavesOfValues, KeepTheOrderOfTheirName) {
  save('L', 8);
  EXPECT_EQ(commit(), "");
  commits_->read("L", noting('r'));
  EXPECT_EQ(commit(), "");
  commits_->save("L", 1, {}, noting('s'));
  commits_->erase("L", noting('e'));
  commits_->open("L", 2, noting('o'));
  EXPECT_EQ(finish(), "Lrseo");
}

TEST_F(SavesOfValues, EndAlthoughTheirActorBringsMoreAllTheTime) {
  std::string answers;
  for (int i = 0; i < 4; ++i) {
    save('L', 8);
    answers += commit();
  }
  EXPECT_EQ(answers, "L");
}

TEST_F(SavesOfValues, AreStoredByTheLastCommitOrAnsweredWithClosed) {
  save('L', 8);
  EXPECT_EQ(commit(), "");
  save('L', 0);
  commits_->hurry();
  EXPECT_EQ(commit(), "LL");
  commits_ = std::make_unique<GroupCommit>(std::make_unique<MeteredTable>(clock_, bytes_max_),
                                           clock_, base::Random{1}, [] {});
  save('L', 8);
  EXPECT_EQ(commit(), "");
  save('L', 0);
  commits_.reset();
  EXPECT_EQ(answers_, "??");
}

/// Version N has 1 + N % 4 values under the same keys.
State values_of_version(std::uint64_t version) {
  return testing::state_with_values(version, 1 + (version % 4), 100'000);
}

TEST(LargeSaves, StayAtomicThroughCrashesFailuresAndLostAnswers) {
  base::Random random{1};
  base::ManualClock clock;
  testing::SimulatedDatabase database{random.split()};
  const auto observer = database.connect();
  std::uint64_t confirmed = 0;
  std::uint64_t version = 0;
  for (std::uint64_t epoch = 1; epoch <= 60; ++epoch) {
    (void)testing::opened(*observer, "a", epoch);
    testing::SimulatedStore process{database, clock, random.split()};
    for (std::uint64_t steps = random.below(60); steps > 0; --steps) {
      if (process.next_event() == base::time_never || random.chance(0.05)) {
        State save = values_of_version(++version);
        for (const char* const key : {"~value/1", "~value/2", "~value/3"}) {
          save.entries.try_emplace(key);
        }
        process.store().save("a", epoch, std::move(save), [&, version](const auto& saved) {
          confirmed = saved.ok() ? version : confirmed;
        });
      }
      database.failing = database.losing_answers = 0.15;
      clock.set(process.next_event());
      process.run_until(clock.now());
      database.failing = database.losing_answers = 0;
      const auto page = observer->read_entries({.name = "a"});
      const std::uint64_t stored = page ? page->state.version : 0;
      ASSERT_GE(stored, confirmed);
      ASSERT_TRUE(!page || page->state.entries == values_of_version(stored).entries);
    }
  }
  EXPECT_GT(confirmed, 100U);
}

TEST(LargeSaves, EndInASimulatedStoreThatGetsNoFurtherRequest) {
  base::ManualClock clock;
  testing::SimulatedDatabase database{base::Random{1}};
  database.time_a_save = std::chrono::milliseconds{10};
  const auto observer = database.connect();
  testing::SimulatedStore process{database, clock, base::Random{2}};
  int stored = 0;
  for (const char* const name : {"small", "a", "b"}) {
    (void)testing::opened(*observer, name, 1);
    State state{.version = 1, .fields = base::Bytes(name[0] == 's' ? 1 : half_mib, {})};
    process.store().save(name, 1, std::move(state),
                         [&](const auto& saved) { stored += saved.ok() ? 1 : 0; });
  }
  while (process.next_event() != base::time_never) {
    clock.set(process.next_event());
    process.run_until(clock.now());
  }
  EXPECT_EQ(stored, 3);
}

}  // namespace
}  // namespace troupe::store

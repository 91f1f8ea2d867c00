#include "store/commit_pipeline.hpp"

#include <gtest/gtest.h>

#include <map>

#include "store/group_commit.hpp"
#include "store/testing/simulated_table.hpp"

namespace troupe::store {
namespace {

using namespace std::chrono_literals;

/// Carries out a batch when it is sent. Whoever waits for its answer lets the clock run.
class DistantTable final : public StateTable {
 public:
  DistantTable(std::unique_ptr<StateTable> table, base::ManualClock& clock,
               const base::Duration& round_trip, const bool& has_pooler)
      : table_(std::move(table)), clock_(clock), round_trip_(round_trip), has_pooler_(has_pooler) {}

  bool ping() override { return answer({})().ok(); }
  [[nodiscard]] bool can_overlap() const override { return !has_pooler_; }
  Finish begin_open(std::span<Open> batch) override { return answer(table_->open(batch)); }
  Finish begin_save(std::span<Save> batch) override { return answer(table_->save(batch)); }
  base::Result<void> open(std::span<Open> batch) override { return alone(begin_open(batch)); }
  base::Result<void> save(std::span<Save> batch) override { return alone(begin_save(batch)); }
  base::Result<State> read(const std::string& name) override {
    (void)alone(answer({}));
    return table_->read(name);
  }
  base::Result<void> erase(const std::string&) override { return {}; }
  base::Result<std::vector<StateStore::Row>> list(const std::string& prefix) override {
    return table_->list(prefix);
  }

 private:
  Finish answer(const base::Result<void>& result) {
    EXPECT_FALSE(has_pooler_ && open_ > 0);
    ++open_;
    return [this, result, at = clock_.now() + round_trip_] {
      clock_.set(std::max(clock_.now(), at));
      open_ = result ? open_ - 1 : 0;
      return result;
    };
  }
  base::Result<void> alone(const Finish& finish) const {
    EXPECT_EQ(open_, 1) << "a batch is still under way";
    return finish();
  }

  std::unique_ptr<StateTable> table_;
  base::ManualClock& clock_;
  const base::Duration& round_trip_;
  const bool& has_pooler_;
  int open_ = 0;
};

class CommitPipelineTest : public ::testing::Test {
 protected:
  void measure() {
    for (int i = 0; i < 3; ++i) {
      store.tidy();
    }
  }
  /// As CommitThread does.
  void run_for(base::Duration time) {
    for (const base::TimePoint end = clock.now() + time; clock.now() < end;) {
      if (std::exchange(is_woken, false) || store.next_turn() <= clock.now()) {
        is_woken = store.commit() > base::Duration{} || is_woken;
        store.answer();
      }
      clock.set(clock.now() + 100us);
    }
  }
  void open(const std::string& name) {
    store.open(name, 1, [](const auto& state) { EXPECT_TRUE(state.ok()); });
  }
  /// Each save brings an entry of its own.
  void save(const std::string& name) {
    const std::uint64_t version = ++versions[name];
    State state{.version = version, .fields = {}};
    state.entries[std::to_string(version)] = {std::byte{1}};
    store.save(name, 1, std::move(state), [=, this, began = clock.now()](const auto& done) {
      EXPECT_TRUE(done.ok());
      EXPECT_EQ(++answered[name], version);
      longest = std::max(longest, clock.now() - began);
    });
  }

  base::ManualClock clock;
  base::Duration round_trip = 100ms;
  bool has_pooler = false;
  testing::SimulatedDatabase database{base::Random{1}};
  bool is_woken = false;
  std::map<std::string, std::uint64_t> versions;
  std::map<std::string, std::uint64_t> answered;
  base::Duration longest{};
  GroupCommit reader{database.connect(), clock, base::Random{1}, [] {}};
  GroupCommit store{
      std::make_unique<DistantTable>(database.connect(), clock, round_trip, has_pooler), clock,
      base::Random{1}, [this] { is_woken = true; }, &reader};
};

TEST_F(CommitPipelineTest, AnswersWithinLittleMoreThanARoundTripBesideOthers) {
  measure();
  for (int i = 0; i < 100; ++i) {
    open(std::to_string(i));
    if (i >= 20) {
      save(std::to_string(i - 20));
    }
    run_for(11ms);
  }
  run_for(1s);
  EXPECT_EQ(answered.size(), 80U);
  EXPECT_LT(longest, 140ms);
}

TEST_F(CommitPipelineTest, SendsOneBatchAtATimeThroughAPooler) {
  has_pooler = true;
  measure();
  for (int i = 0; i < 20; ++i) {
    open(std::to_string(i));
    run_for(30ms);
    save(std::to_string(i));
  }
  run_for(1s);
  EXPECT_EQ(answered.size(), 20U);
}

TEST_F(CommitPipelineTest, DelaysNoAnswerOnceTheDatabaseIsNear) {
  measure();
  open("a");
  round_trip = 200us;
  for (int i = 0; i < 50; ++i) {
    run_for(100ms);
    longest = {};
    save("a");
  }
  run_for(1s);
  EXPECT_LT(longest, 1ms);
}

TEST_F(CommitPipelineTest, KeepsTheOrderOfEachNameWhicheverBatchFails) {
  round_trip = 10ms;
  base::Random random{2};
  for (int i = 0; i < 8; ++i) {
    open(std::to_string(i));
  }
  run_for(1s);
  database.failing = database.losing_answers = 0.05;
  for (int i = 0; i < 2'000; ++i) {
    save(std::to_string(random.below(8)));
    if (random.chance(0.02)) {
      store.read("0", [](const auto&) {});
    }
    run_for(3ms);
    if (i % 20 == 0) {
      measure();
    }
  }
  database.failing = database.losing_answers = 0;
  run_for(1s);
  EXPECT_EQ(answered, versions);
  EXPECT_EQ(store.health().waiting, 0U);
  for (const auto& [name, version] : versions) {
    EXPECT_EQ(database.connect()->read_entries({.name = name})->state.entries.size(), version);
  }
}

}  // namespace
}  // namespace troupe::store

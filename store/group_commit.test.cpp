#include "store/group_commit.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <future>
#include <set>

#include "base/log.hpp"
#include "store/commit_thread.hpp"
#include "store/testing/simulated_store.hpp"

namespace troupe::store {
namespace {

using testing::SimulatedDatabase;
using testing::SimulatedStore;

constexpr std::uint64_t entries_kept = 5;

/// A count, and an entry with the same value.
State number(std::uint64_t version, std::uint64_t value) {
  State state{.version = version, .fields = {}};
  base::put_fixed(state.fields, value);
  state.entries[std::to_string(value % entries_kept)] = state.fields;
  return state;
}
std::uint64_t to_number(const base::Bytes& bytes) {
  return base::get_fixed<std::uint64_t>(bytes.data());
}

/// The simulated database fails more often than a log should say.
const bool is_quiet = [] {
  base::Log::configure(base::LogLevel::off, base::LogFormat::text, "");
  return true;
}();

TEST(GroupCommit, TriesAgainUntilTheDatabaseAnswersAndSaysWhy) {
  base::ManualClock clock;
  SimulatedDatabase database{base::Random{1}};
  SimulatedStore process{database, clock, base::Random{2}};
  const auto run_for = [&](base::Duration time) {
    const base::TimePoint end = clock.now() + time;
    for (; process.next_event() <= end; process.run_until(clock.now())) {
      clock.set(process.next_event());
    }
    clock.set(end);
  };
  database.is_away = true;
  int opened = 0;
  int listed = 0;
  process.store().open("hits", 1, [&](const auto& state) { opened += state.ok() ? 1 : 0; });
  process.store().list("", [&](const auto& rows) { listed += rows.ok() ? 1 : -1; });
  run_for(std::chrono::seconds{30});
  EXPECT_EQ(opened, 0);
  EXPECT_EQ(listed, -1) << "a question is not repeated";
  EXPECT_EQ(process.store().health().waiting, 1U);
  EXPECT_NE(process.store().health().problem, "");
  EXPECT_LT(process.store().health().failing_since, clock.now() - std::chrono::seconds{29});
  EXPECT_EQ(process.store().health().oldest_since, clock.now() - std::chrono::seconds{30});
  database.is_away = false;
  run_for(std::chrono::seconds{2});
  EXPECT_EQ(opened, 1);
  EXPECT_EQ(process.store().health().waiting, 0U);
  EXPECT_EQ(process.store().health().problem, "");
  EXPECT_EQ(process.store().health().failing_since, base::time_never);
  EXPECT_EQ(process.store().health().oldest_since, base::time_never);
}

TEST(GroupCommit, AnswersWhatItHasNotDoneWhenItIsClosed) {
  SimulatedDatabase database{base::Random{1}};
  std::string answers;
  const auto note = [&](const auto& result) {
    answers += std::string{base::to_string(result.error().code)} + " ";
  };
  {
    const base::ManualClock clock;
    GroupCommit commits{database.connect(), clock, base::Random{1}, [] {}};
    commits.open("a", 1, note);
    commits.save("a", 1, {}, note);
    commits.erase("a", note);
  }
  EXPECT_EQ(answers, "closed closed closed ");
}

/// Takes 32 MiB at once, as a real database takes 1 GB.
class SmallTable final : public StateTable {
 public:
  base::Result<void> save(std::span<Save> batch) override {
    std::size_t bytes = 0;
    for (const Save& each : batch) {
      bytes += each.state.fields.size();
    }
    return bytes <= (std::size_t{32} << 20U)
               ? base::Result<void>{}
               : base::Error{base::Errc::unavailable, "the request is too large"};
  }
  base::Result<void> open(std::span<Open>) override { return {}; }
  base::Result<State> read(const std::string&) override { return State{}; }
  base::Result<void> erase(const std::string&) override { return {}; }
  base::Result<std::vector<StateStore::Row>> list(const std::string&) override {
    return std::vector<StateStore::Row>{};
  }
};

TEST(GroupCommit, StoresMoreThanTheDatabaseTakesAtOnce) {
  const base::ManualClock clock;
  GroupCommit commits{std::make_unique<SmallTable>(), clock, base::Random{1}, [] {}};
  int stored = 0;
  for (int i = 0; i < 50; ++i) {
    commits.save(std::to_string(i), 1, {.version = 1, .fields = base::Bytes(1U << 20U)},
                 [&](const auto& saved) { stored += saved.ok() ? 1 : 0; });
  }
  EXPECT_EQ(commits.commit(), base::Duration{});
  commits.answer();
  EXPECT_EQ(stored, 50);
}

/// Times out with more than three requests, and has lost its connection before the first read.
/// The state "7" is damaged. Its lists wait for `may_list`.
class SlowTable final : public StateTable {
 public:
  explicit SlowTable(std::shared_future<void> may_list = {}, bool is_reader = false)
      : may_list_(std::move(may_list)), is_reader_(is_reader) {}
  base::Result<void> save(std::span<Save> batch) override { return take(batch.size()); }
  base::Result<void> open(std::span<Open> batch) override {
    for (Open& each : batch) {
      each.damage = each.name == "7" ? "a wrong bit" : "";
    }
    return take(batch.size());
  }
  base::Result<State> read(const std::string&) override {
    return std::exchange(is_connected_, true) ? base::Result<State>{State{}}
                                              : base::Error{base::Errc::unavailable, "closed"};
  }
  base::Result<void> erase(const std::string&) override { return {}; }
  base::Result<std::vector<StateStore::Row>> list(const std::string&) override {
    may_list_.wait();
    return std::vector<StateStore::Row>{};
  }
  base::Result<std::vector<StateStore::Due>> list_due(const StateStore::DueQuery&) override {
    return base::Error{base::Errc::malformed, "a damaged index"};
  }
  std::unique_ptr<StateTable> make_reader() override {
    return is_reader_ ? nullptr : std::make_unique<SlowTable>(may_list_, true);
  }

 private:
  static base::Result<void> take(std::size_t count) {
    return count <= 3 ? base::Result<void>{} : base::Error{base::Errc::timed_out, "too slow"};
  }

  std::shared_future<void> may_list_;
  bool is_reader_;
  bool is_connected_ = false;
};

TEST(GroupCommit, SplitsBatchesThatFailRepeatsAReadAndTellsOfDamage) {
  const base::ManualClock clock;
  GroupCommit commits{std::make_unique<SlowTable>(), clock, base::Random{1}, [] {}};
  int done = 0;
  const auto count = [&](const auto& result) { done += result.ok() ? 1 : 0; };
  commits.read("a", count);
  for (int i = 0; i < 50; ++i) {
    commits.open(std::to_string(i), 1, count);
    commits.save(std::to_string(i), 1, {}, count);
  }
  for (int i = 0; i < 100; ++i) {
    commits.commit();
    commits.answer();
  }
  EXPECT_EQ(done, 1 + 49 + 50);
  EXPECT_EQ(commits.health().damage, "a wrong bit");
  commits.erase("7", count);
  commits.commit();
  EXPECT_EQ(commits.health().damaged, 0U);
  commits.list_due({}, count);
  commits.commit();
  EXPECT_EQ(commits.health().damage, "a damaged index");
}

TEST(GroupCommit, LetsSavesGatherThatCanWaitUntilAnotherRequestComes) {
  const base::ManualClock clock;
  int wakes = 0;
  GroupCommit commits{std::make_unique<SmallTable>(), clock, base::Random{1}, [&] { ++wakes; }};
  const auto save = [&](const char* name, bool can_wait) {
    commits.save(name, 1, {.version = 1, .can_wait = can_wait}, [](const base::Result<void>&) {});
    return commits.gathers_until() > clock.now();
  };
  EXPECT_TRUE(save("batch", true));
  EXPECT_TRUE(save("batch", true));
  EXPECT_FALSE(save("account", false));
  EXPECT_FALSE(save("batch", true));
  EXPECT_EQ(wakes, 2);
  (void)commits.commit();
  EXPECT_TRUE(save("batch", true));
  commits.read("batch", [](const auto&) {});
  EXPECT_LE(commits.gathers_until(), clock.now());
}

TEST(CommitThread, SavesWhileAListIsUnderWay) {
  const base::SteadyClock clock;
  std::promise<void> may_list;
  std::promise<bool> listed;
  CommitThread thread{std::make_unique<SlowTable>(may_list.get_future()), clock, base::Random{1}};
  thread.store().list("", [&](const auto& rows) { listed.set_value(rows.ok()); });
  thread.store().open("a", 1, [&](const auto&) {
    thread.store().save("a", 1, {}, [&](const auto&) { may_list.set_value(); });
  });
  EXPECT_TRUE(listed.get_future().get());
}

/// A counter whose holders change, crash, and wake late, on a database that fails and loses
/// answers. Each holder tells a new value once it is stored.
struct Books {
  struct Holder {
    std::unique_ptr<SimulatedStore> process;
    std::uint64_t epoch = 0;
    std::uint64_t version = 0;
    std::uint64_t value = 0;
    bool is_running = false;
  };

  explicit Books(std::uint64_t seed) : random(seed) {
    for (Holder& holder : holders) {
      restart(holder);
    }
  }
  void restart(Holder& holder) {
    holder = {};
    holder.process = std::make_unique<SimulatedStore>(database, clock, random.split());
  }
  void open(Holder& holder) {
    const std::uint64_t own_epoch = ++epoch;
    holder.epoch = own_epoch;
    holder.is_running = false;
    holder.process->store().open("hits", own_epoch, [&, own_epoch](const auto& state) {
      if (state.ok() && holder.epoch == own_epoch) {
        holder.is_running = true;
        holder.version = state->version;
        holder.value = state->version == 0 ? 0 : to_number(state->fields);
        wrong_entries += has_last_entries(*state, holder.value) ? 0 : 1;
      }
    });
  }
  static bool has_last_entries(const State& state, std::uint64_t count) {
    std::uint64_t lowest = count + 1;
    for (const auto& [key, value] : state.entries) {
      lowest = std::min(lowest, to_number(value));
    }
    const std::uint64_t size = std::min(count, entries_kept);
    return state.entries.size() == size && lowest == count + 1 - size;
  }
  void increment(Holder& holder) {
    ++increments;
    const std::uint64_t value = ++holder.value;
    const std::uint64_t own_epoch = holder.epoch;
    holder.process->store().save("hits", own_epoch, number(++holder.version, value),
                                 [&, own_epoch, value](const auto& r) {
                                   if (r.ok()) {
                                     told_twice += told.insert(value).second ? 0 : 1;
                                   } else if (holder.epoch == own_epoch) {
                                     holder.is_running = false;
                                   }
                                 });
  }
  void run_until(base::TimePoint end) {
    for (;;) {
      base::TimePoint next = end;
      for (const Holder& holder : holders) {
        next = std::min(next, holder.process->next_event());
      }
      clock.set(next);
      if (next == end) {
        return;
      }
      for (const Holder& holder : holders) {
        holder.process->run_until(next);
      }
    }
  }
  void run_random() {
    for (int step = 0; step < 400; ++step) {
      database.failing = random.chance(0.5) ? 0.3 : 0;
      database.losing_answers = random.chance(0.5) ? 0.3 : 0;
      Holder& holder = holders[random.below(holders.size())];
      if (random.chance(0.03)) {
        restart(holder);
      } else if (random.chance(0.1)) {
        open(holder);
      } else if (holder.is_running) {
        increment(holder);
      }
      run_until(clock.now() + std::chrono::microseconds{random.below(4'000)});
    }
    database.failing = database.losing_answers = 0;
    run_until(clock.now() + std::chrono::seconds{5});
    open(holders[0]);
    run_until(clock.now() + std::chrono::seconds{5});
  }
  /// Whether nothing that was told is lost, told twice, or invented.
  [[nodiscard]] bool are_right() const {
    const std::uint64_t stored = holders[0].value;
    return holders[0].is_running && told_twice == 0 && wrong_entries == 0 &&
           told.size() <= stored && stored <= increments &&
           (told.empty() || *told.rbegin() <= stored);
  }

  base::Random random;
  base::ManualClock clock;
  SimulatedDatabase database{random.split()};
  std::array<Holder, 3> holders;
  std::uint64_t epoch = 0;
  std::uint64_t increments = 0;
  std::set<std::uint64_t> told;
  int told_twice = 0;
  int wrong_entries = 0;
};

TEST(GroupCommit, KeepsTheBooksOfACounterThroughRandomFaults) {
  const char* const only = std::getenv("TROUPE_SEED");
  const std::uint64_t first = only == nullptr ? 1 : std::strtoull(only, nullptr, 0);
  std::size_t told = 0;
  for (std::uint64_t seed = first; seed < first + (only == nullptr ? 300 : 1); ++seed) {
    Books books{seed};
    books.run_random();
    ASSERT_TRUE(books.are_right()) << "replay: TROUPE_SEED=" << seed;
    told += books.told.size();
  }
  EXPECT_GT(told, only == nullptr ? 1'000U : 0U);
}

TEST(GroupCommit, WouldBreakTheBooksWithoutEpochs) {
  int broken = 0;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Books books{seed};
    books.database.ignores_epochs = true;
    books.run_random();
    broken += books.are_right() ? 0 : 1;
  }
  EXPECT_GT(broken, 10) << "the test above must notice a missing rule";
}

/// Each save takes 10 ms.
struct TimedTable final : StateTable {
  explicit TimedTable(base::ManualClock& its_clock) : clock(its_clock) {}
  base::Result<void> open(std::span<Open>) override { return {}; }
  base::Result<void> save(std::span<Save>) override {
    clock.set(clock.now() + std::chrono::milliseconds{10});
    return {};
  }
  base::Result<State> read(const std::string&) override { return State{}; }
  base::Result<void> erase(const std::string&) override { return {}; }
  base::Result<std::vector<StateStore::Row>> list(const std::string&) override {
    return std::vector<StateStore::Row>{};
  }
  base::ManualClock& clock;
};

TEST(GroupCommit, LetsSmallSavesPassLargeOnesUnlessARequestNeedsThem) {
  base::ManualClock clock;
  std::string stored;
  GroupCommit commits{std::make_unique<TimedTable>(clock), clock, base::Random{1}, [] {}};
  const auto commit = [&](std::string_view names) {
    for (const char name : names) {
      commits.save({name}, 1, {1, base::Bytes(name == 'L' ? 900'000 : 9)},
                   [&, name](const auto&) { stored += name; });
    }
    (void)commits.commit();
    commits.answer();
    return std::exchange(stored, {});
  };
  EXPECT_EQ(commit("L"), "L");
  EXPECT_EQ(commit("L"), "L");
  EXPECT_EQ(commit("Ls"), "s");
  clock.set(commits.next_turn());
  EXPECT_EQ(commit(""), "L");
  commits.read("L", [](const auto&) {});
  EXPECT_EQ(commit("Ls"), "Ls");
  commits.open("L", 1, [](const auto&) {});
  EXPECT_EQ(commit("Ls"), "Ls");
}

}  // namespace
}  // namespace troupe::store

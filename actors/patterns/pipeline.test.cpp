#include "actors/patterns/pipeline.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "actors/coroutine/pause.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

/// Returns the numbers from 1 to `count`.
auto count_to(int count) {
  return [next = 0, count]() mutable -> std::optional<int> {
    return next < count ? std::optional{++next} : std::nullopt;
  };
}
/// How a run ended whose actors have nothing more to do.
PipelineEnd end_of(const PipelineRun& run) {
  return run.wait();
}
auto into(const std::shared_ptr<std::vector<int>>& values) {
  return [values](int value) { values->push_back(value); };
}

class PipelineTest : public ::testing::Test {
 protected:
  std::shared_ptr<std::vector<int>> values = std::make_shared<std::vector<int>>();
  testing::TestSystem world;
};

TEST_F(PipelineTest, PassesValuesThroughItsStagesInOrder) {
  const auto run = pipeline_from(world.system(), count_to(100))
                       .then([](int value) { return std::to_string(value); })
                       .then([](std::string text) -> std::optional<int> {
                         const int value = std::stoi(text);
                         return value % 2 == 0 ? std::optional{value} : std::nullopt;
                       })
                       .into(into(values))
                       .value();
  world.run_until_idle();
  const PipelineEnd end = end_of(run);
  EXPECT_TRUE(end.ok()) << end.error;
  EXPECT_EQ(end.count, 50U);
  ASSERT_EQ(values->size(), 50U);
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ((*values)[static_cast<std::size_t>(i)], 2 * (i + 1));
  }
  EXPECT_EQ(world.system().actor_count(), 0U);
}

/// Takes longer for every third value.
Task<int> uneven(int value) {
  detail::Pause pause{value % 3 == 0 ? 30ms : 10ms};
  co_await pause;
  co_return value;
}

TEST_F(PipelineTest, KeepsOrderOverSeveralWorkers) {
  const auto run = pipeline_from(world.system(), count_to(200))
                       .then(uneven, {.workers = 4})
                       .into(into(values))
                       .value();
  const auto begin = world.now();
  world.advance(10s);
  EXPECT_TRUE(end_of(run).ok());
  EXPECT_EQ(values->size(), 200U);
  EXPECT_TRUE(std::is_sorted(values->begin(), values->end()));
  EXPECT_LT(begin, world.now());
}

TEST_F(PipelineTest, FastValuesOvertakeWithoutOrder) {
  const auto run = pipeline_from(world.system(), count_to(200))
                       .then(uneven, {.workers = 4, .keeps_order = false})
                       .into(into(values))
                       .value();
  world.advance(2s);  // 200 values of 17 ms on average, four at a time
  EXPECT_TRUE(end_of(run).ok());
  EXPECT_FALSE(std::is_sorted(values->begin(), values->end()));
  std::sort(values->begin(), values->end());
  EXPECT_EQ(values->size(), 200U);
  EXPECT_EQ(values->back(), 200);
}

TEST_F(PipelineTest, SlowSinkHoldsUpTheSource) {
  std::int64_t living = 0;
  std::int64_t most = 0;
  struct Counted {
    explicit Counted(std::int64_t* living_count, std::int64_t* most_count) : living(living_count) {
      *most_count = std::max(*most_count, ++*living);
    }
    Counted(Counted&& other) noexcept : living(std::exchange(other.living, nullptr)) {}
    Counted& operator=(Counted&& other) noexcept {
      std::swap(living, other.living);
      return *this;
    }
    ~Counted() {
      if (living != nullptr) {
        --*living;
      }
    }
    std::int64_t* living;
  };
  const auto run = pipeline_from(world.system(),
                                 [&, left = 1000]() mutable -> std::optional<Counted> {
                                   if (left-- == 0) {
                                     return std::nullopt;
                                   }
                                   return Counted{&living, &most};
                                 },
                                 {.name = "source", .buffer = 4})
                       .then([](Counted value) { return value; }, {.workers = 2, .buffer = 4})
                       .then([](Counted value) { return value; },
                             {.workers = 3, .keeps_order = false, .buffer = 4})
                       .into([](Counted) -> Task<> {
                         detail::Pause pause{1ms};
                         co_await pause;
                       })
                       .value();
  world.run_until_idle();
  EXPECT_LE(most, 3 * 4 + 1 + 2 + 3 + 1);  // the buffers, and one value in each worker
  world.advance(2s);
  EXPECT_EQ(end_of(run).count, 1000U);
  EXPECT_LE(most, 3 * 4 + 1 + 2 + 3 + 1);
  EXPECT_EQ(living, 0);
}

TEST_F(PipelineTest, EndsWhenAStageThrows) {
  world.allow_exception("no fifty");
  for (const std::uint32_t workers : {1U, 3U}) {
    const auto run = pipeline_from(world.system(), count_to(1'000'000))
                         .then(
                             [](int value) {
                               if (value == 50) {
                                 throw std::runtime_error{"no fifty"};
                               }
                               return value;
                             },
                             {.name = "check", .workers = workers})
                         .into(into(values))
                         .value();
    world.run_until_idle();
    const PipelineEnd end = end_of(run);
    EXPECT_EQ(end.error, "check: no fifty");
    EXPECT_LT(end.count, 50U);
    EXPECT_EQ(world.system().actor_count(), 0U);
  }
}

TEST_F(PipelineTest, ReportsItsEndOnce) {
  const auto run = pipeline_from(world.system(), count_to(3)).into(into(values)).value();
  world.run_until_idle();
  EXPECT_EQ(run.wait().count, 3U);
  EXPECT_EQ(run.wait().error, "its end was taken already");
}

TEST_F(PipelineTest, EndsWhenItIsCancelled) {
  const auto run = pipeline_from(world.system(), []() -> std::optional<int> { return 1; })
                       .then([](int value) { return value; }, {.workers = 2})
                       .into([](int) -> Task<> {
                         detail::Pause pause{1ms};
                         co_await pause;
                       })
                       .value();
  world.advance(10ms);
  run.cancel();
  world.advance(10ms);
  EXPECT_EQ(end_of(run).error, "it was cancelled");
  EXPECT_EQ(world.system().actor_count(), 0U);
}

TEST_F(PipelineTest, IsFedThroughAChannel) {
  const Channel<int> in{2};
  const auto run = pipeline_from(world.system(), in).into(into(values)).value();
  for (int i = 0; i < 5; ++i) {
    EXPECT_TRUE(in.try_send(i));
    world.run_until_idle();
  }
  in.close();
  world.run_until_idle();
  EXPECT_EQ(end_of(run).count, 5U);
  EXPECT_EQ(*values, (std::vector<int>{0, 1, 2, 3, 4}));
}

TEST(PipelineAlone, EndsWhenTheSystemStops) {
  const base::ManualClock clock;
  StepScheduler scheduler{base::Random{testing::seed_or(7)}};
  ActorSystem system{ActorSystemOptions{}, clock, scheduler};
  const auto run = pipeline_from(system, []() -> std::optional<int> { return 1; })
                       .into([](int) -> Task<> {
                         detail::Pause pause{1ms};
                         co_await pause;
                       })
                       .value();
  scheduler.run_until_idle(10'000);
  system.stop_all([] {});
  scheduler.run_until_idle(10'000);
  EXPECT_FALSE(end_of(run).ok());
  EXPECT_EQ(system.actor_count(), 0U);
}

TEST_F(PipelineTest, DestroysItsFunctionsWhenItEnds) {
  std::weak_ptr<int> left;
  {
    const auto kept = std::make_shared<int>(0);
    left = kept;
    const auto run = pipeline_from(world.system(), count_to(10))
                         .then([kept](int value) { return value; }, {.workers = 2})
                         .then([](int value) { return value; })
                         .into(into(values))
                         .value();
    world.run_until_idle();
    EXPECT_TRUE(end_of(run).ok());
  }
  EXPECT_TRUE(left.expired());
}

TEST_F(PipelineTest, DestroysItsFunctionsIfItIsNeverStarted) {
  std::weak_ptr<int> left;
  {
    const auto kept = std::make_shared<int>(0);
    left = kept;
    (void)pipeline_from(world.system(), count_to(10)).then([kept](int value) { return value; });
  }
  EXPECT_TRUE(left.expired());
}

/// With some seeds, an actor gets the stop before its first message.
TEST(PipelineAlone, EndsWhenTheSystemStopsBeforeItBegins) {
  const std::uint64_t first = testing::seed_or(0);
  for (std::uint64_t seed = first; seed < first + (first == 0 ? 30 : 1); ++seed) {
    SCOPED_TRACE("TROUPE_SEED=" + std::to_string(seed));
    const base::ManualClock clock;
    StepScheduler scheduler{base::Random{seed}};
    ActorSystem system{ActorSystemOptions{}, clock, scheduler};
    const auto run = pipeline_from(system, []() -> std::optional<int> { return 1; })
                         .then([](int value) { return value; }, {.workers = 2})
                         .into([](int) {})
                         .value();
    system.stop_all([] {});
    scheduler.run_until_idle(10'000);
    EXPECT_FALSE(end_of(run).ok());
    EXPECT_EQ(system.actor_count(), 0U);
  }
}

TEST(PipelineAlone, EndsWhenItsSystemIsDestroyed) {
  for (const std::size_t steps : {std::size_t{0}, std::size_t{3}, std::size_t{1000}}) {
    const base::ManualClock clock;
    StepScheduler scheduler{base::Random{testing::seed_or(7)}};
    std::optional<ActorSystem> system{std::in_place, ActorSystemOptions{}, clock, scheduler};
    const auto run = pipeline_from(*system, []() -> std::optional<int> { return 1; })
                         .then([](int value) { return value; }, {.workers = 2})
                         .into([](int) -> Task<> {
                           detail::Pause pause{1ms};
                           co_await pause;
                         })
                         .value();
    scheduler.run_until_idle(steps);
    system.reset();
    EXPECT_FALSE(end_of(run).ok());
  }
}

/// Cannot be copied once `is_broken` is set.
struct Fragile {
  explicit Fragile(std::shared_ptr<bool> broken) : is_broken(std::move(broken)) {}
  Fragile(Fragile&&) = default;
  Fragile& operator=(Fragile&&) = default;
  Fragile(const Fragile& other) : is_broken(other.is_broken) {
    if (*is_broken) {
      throw std::runtime_error{"no copy"};
    }
  }
  Fragile& operator=(const Fragile&) = default;
  ~Fragile() = default;
  int operator()(int value) const { return value; }

  std::shared_ptr<bool> is_broken;
};

TEST_F(PipelineTest, EndsWhenAWorkerCannotCopyItsFunction) {
  world.allow_exception("no copy");
  const auto is_broken = std::make_shared<bool>(false);
  const auto run = pipeline_from(world.system(), count_to(3))
                       .then(Fragile{is_broken}, {.name = "fragile", .workers = 2})
                       .into(into(values))
                       .value();
  *is_broken = true;
  world.run_until_idle();
  EXPECT_EQ(end_of(run).error, "fragile: no copy");
  EXPECT_EQ(world.system().actor_count(), 0U);
}

TEST_F(PipelineTest, DoesNotCopyTheSinkWhileItRuns) {
  const auto is_broken = std::make_shared<bool>(false);
  const auto run = pipeline_from(world.system(), count_to(3))
                       .into([fragile = Fragile{is_broken}](int value) { (void)fragile(value); })
                       .value();
  *is_broken = true;
  world.run_until_idle();
  EXPECT_EQ(end_of(run).count, 3U);
}

TEST(PipelineOnThreads, KeepsOrderOverSeveralWorkers) {
  const base::SteadyClock clock;
  WorkerPool threads{{.workers = 2, .backlog_min = 1}};
  ActorSystem system{ActorSystemOptions{}, clock, threads};
  threads.start();
  const auto values = std::make_shared<std::vector<int>>();
  const auto run =
      pipeline_from(system, count_to(5000))
          .then([](int value) { return value; }, {.workers = 3, .buffer = 2})
          .then([](int value) { return value; }, {.workers = 2, .keeps_order = true, .buffer = 2})
          .into(into(values))
          .value();
  const PipelineEnd end = run.wait();
  EXPECT_EQ(end.count, 5000U);
  EXPECT_TRUE(std::is_sorted(values->begin(), values->end()));
  threads.stop();
}

class PipelineOwner : public Actor {
 public:
  using Protocol = actors::Protocol<>;
  PipelineOwner(Channel<int> in, std::shared_ptr<std::vector<int>> values,
                std::shared_ptr<std::optional<PipelineRun>> run)
      : in_(std::move(in)), values_(std::move(values)), run_(std::move(run)) {}
  void on_start() override {
    *run_ = pipeline_from(*this, in_)
                .then([](int value) { return 2 * value; })
                .into(into(values_))
                .value();
  }

 private:
  Channel<int> in_;
  std::shared_ptr<std::vector<int>> values_;
  std::shared_ptr<std::optional<PipelineRun>> run_;
};

TEST_F(PipelineTest, EndsWithItsParent) {
  const Channel<int> in{4};
  const auto run = std::make_shared<std::optional<PipelineRun>>();
  const auto owner = world.spawn<PipelineOwner>({}, in, values, run);
  world.run_until_idle();
  EXPECT_TRUE(in.try_send(21));
  world.run_until_idle();
  EXPECT_EQ(*values, (std::vector<int>{42}));
  EXPECT_EQ(world.system().actor_count(), 3U);
  world.stop(owner);
  EXPECT_EQ(world.system().actor_count(), 0U);
  EXPECT_FALSE(end_of(run->value()).ok());
}

TEST_F(PipelineTest, ReportsWhyItCannotStart) {
  world.system().stop_all([] {});
  auto plan = detail::plan_in(world.system());
  const auto state = plan.state;
  auto run = detail::pipeline_from(std::move(plan), count_to(3), {}).into(into(values));
  ASSERT_FALSE(run.ok());
  EXPECT_EQ(state->error(), "it could not be started: " + run.error().text());
}

struct PipedRow {
  int number = 0;
  TROUPE_MESSAGE(PipedRow, number)
};
class PipedTable : public Actor {
 public:
  using Protocol = actors::Protocol<PipedRow>;
  explicit PipedTable(std::shared_ptr<std::vector<int>> rows) : rows_(std::move(rows)) {}
  void on(const PipedRow& m) {
    if (m.number > 20) {
      throw Refusal{"the table is full"};
    }
    rows_->push_back(m.number);
  }

 private:
  std::shared_ptr<std::vector<int>> rows_;
};

TEST_F(PipelineTest, AwaitsWhatItsSinkReturnsAndFailsWithIt) {
  const auto error_with = [this](int count, auto sink) {
    const auto run = pipeline_from(world.system(), count_to(count)).into(sink).value();
    world.advance(1s);
    return end_of(run).error;
  };
  const auto table = world.spawn<PipedTable>({.mailbox_messages_max = 2}, values);
  const auto send = [table](int value) { return table.tell_when_room(PipedRow{value}); };
  EXPECT_EQ(error_with(20, send), "");
  EXPECT_EQ(error_with(30, [table](int value) { return table.ask(PipedRow{value}); }),
            "the sink: the table is full");
  EXPECT_EQ(values->size(), 40U);
  EXPECT_EQ(error_with(3, [](int) { return detail::Pause{1ms}; }), "");

  const std::string stopped = "the sink: its send has ended as stopped";
  world.stop(table);
  EXPECT_EQ(error_with(1, send), stopped);
  EXPECT_EQ(error_with(1, [table](int value) { return table.tell(PipedRow{value}); }), stopped);
  EXPECT_EQ(error_with(1, [table](int value) { (void)table.tell(PipedRow{value}); }), "");
  EXPECT_EQ(error_with(1, [](int) -> Task<base::Outcome> { co_return base::Outcome::stopped; }), stopped);
  const Channel<int> next{1};
  EXPECT_EQ(error_with(2, [next](int value) { return next.send(value, 1ms); }),
            "the sink: its send has ended as expired");
  EXPECT_EQ(error_with(2, [next](int value) { return next.try_send(value); }),
            "the sink: it has returned false");
  next.close();
  EXPECT_EQ(error_with(1, [next](int value) { return next.send(value); }), stopped);
}

TEST_F(PipelineTest, RefusesSeveralWorkersForItsSink) {
  const auto run = pipeline_from(world.system(), count_to(12)).into(uneven, {.workers = 12});
  EXPECT_EQ(run.error().code, base::Errc::invalid_argument);
  EXPECT_EQ(world.system().actor_count(), 0U);
}

TEST_F(PipelineTest, ReportsAFailureOnlyAfterItsLastStage) {
  world.allow_exception("no");
  auto plan = detail::plan_in(world.system());
  const Channel<PipelineEnd> end = plan.report->end;
  auto stages = detail::pipeline_from(std::move(plan), count_to(3), {}).then(uneven, {.workers = 3});
  const auto sink = [](int) { throw std::runtime_error{"no"}; };
  const auto run = std::move(stages).into(sink).value();
  world.advance(20ms);
  EXPECT_FALSE(end.is_closed()) << "a worker still has the third value";
  world.advance(20ms);
  ASSERT_TRUE(end.is_closed());
  EXPECT_EQ(end_of(run).error, "the sink: no");
  EXPECT_THROW((void)std::move(stages).into(sink), std::logic_error);
}

TEST_F(PipelineTest, FailureEndsASourceThatWaits) {
  const auto source = [silent = Channel<int>{0}]() -> Task<std::optional<int>> {
    co_return co_await silent.receive();
  };
  const auto run = pipeline_from(world.system(), source).into(into(values)).value();
  world.run_until_idle();
  run.cancel();
  world.run_until_idle();
  ASSERT_EQ(world.system().actor_count(), 0U);
  EXPECT_EQ(end_of(run).error, "it was cancelled");
}

}  // namespace
}  // namespace troupe::actors

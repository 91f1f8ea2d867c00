// More waiting work than a node has memory for. In the simulation, each actor takes a megabyte.

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/transit_budget.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "node/node_core.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::backlog {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;
using Use = base::TransitBudget::Use;

struct Chore {
  using Reply = base::Bytes;
  static constexpr bool idempotent = true;
  int number = 0;
  base::Duration time{};
  std::size_t reply_bytes = 0;
  base::Bytes data{};
  static constexpr auto key = &Chore::number;
  TROUPE_MESSAGE(Chore, number, time, reply_bytes, data)
};
struct Fee {
  TROUPE_MESSAGE(Fee)
};
struct Order {
  std::string pool{};  ///< empty: it delivers a fee to the purse with its key
  int number = 0;
  base::Duration reminder{};
  bool keeps_timer = false;
  TROUPE_MESSAGE(Order, pool, number, reminder, keeps_timer)
};
struct Ring {
  TROUPE_MESSAGE(Ring)
};

struct Yard {
  std::map<int, std::vector<std::uint32_t>> attempts;
  std::map<std::string, int> fees;
  std::vector<int> begun;
  int running = 0;
  int running_max = 0;
  int replies = 0;
  int rings = 0;
  bool odd_chores_fail = false;
  bool names_files = false;  ///< in the errors of chores
  bool is_bank_away = false;
};

class Hand : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Chore>;
  explicit Hand(Yard& yard) : yard_(yard) {}
  actors::Task<base::Bytes> on(Chore m, actors::JobContext job) {
    yard_.attempts[m.number].push_back(job.attempt());
    yard_.begun.push_back(m.number);
    if (yard_.odd_chores_fail && m.number % 2 != 0) {
      const std::string file = yard_.names_files ? " in f" + std::to_string(m.number % 8) : "";
      throw std::runtime_error{(m.number % 4 == 1 ? "no font" : "a bug") + file};
    }
    if (m.time > 0s) {
      yard_.running_max = std::max(yard_.running_max, ++yard_.running);
      co_await delay(m.time);
      --yard_.running;
    }
    co_return base::Bytes(m.reply_bytes);
  }

 private:
  Yard& yard_;
};

class Purse : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Fee>;
  explicit Purse(Yard& yard) : yard_(yard) {}
  void on(const Fee& /*unused*/) {
    if (yard_.is_bank_away) {
      throw actors::RetryAfter{5s};
    }
    yard_.fees[key()] = ++fees_;
  }

 private:
  Yard& yard_;
  int fees_ = 0;
  TROUPE_STATE(fees_)
};

class Shopper : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Order, Ring>;
  explicit Shopper(Yard& yard) : yard_(yard) {}
  void on(const Order& m) {
    if (m.pool.empty()) {
      deliver(find<Purse>("purse", key()), Fee{});
    } else {
      deliver(find<Hand>(m.pool), Chore{m.number});
    }
    if (m.reminder > 0s) {
      remind(m.reminder, Ring{});
    }
    if (m.keeps_timer) {
      (void)after(1h, Ring{});
    }
  }
  void on(const Ring& /*unused*/) { ++yard_.rings; }
  void on(const actors::Replied<Chore>& /*unused*/) { ++yard_.replies; }
  void on(const actors::Undelivered& u) { ADD_FAILURE() << u.why; }

 private:
  Yard& yard_;
  TROUPE_STATE()
};

/// n1 has all senders. Workers come with other nodes.
class Backlog : public WorldTest {
 protected:
  static constexpr std::uint64_t bound = 60;

  Backlog() : WorldTest({.seeds = {"n1"}, .demo = false, .shares_store = true}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      const std::string& name = node.id().name;
      if (name == "n1") {
        node.host<Shopper>("shopper/*", {}, std::ref(yard_));
        node.host<Purse>("purse/*", {}, std::ref(yard_));
      } else {
        node.host<Hand>(name, {.workers = workers_}, std::ref(yard_));
      }
    };
    start("n1", bound);
  }
  void start(const std::string& name, std::uint64_t megabytes = 0) {
    node::Node& node = world.start(name, {.megabytes = megabytes});
    ASSERT_TRUE(world.run_until([&] { return node.is_ready(); }, 20s));
  }
  void restart() {
    world.crash("n1");
    start("n1", bound);
  }
  template <class M>
  auto ask(const std::string& name, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{world.node("n1").find_any(name)};
    return world.finish(to.ask(message, 20s));
  }
  void order(int first, int count, Order what) {
    for (what.number = first; what.number < first + count; ++what.number) {
      ASSERT_TRUE(ask("shopper/" + std::to_string(what.number), what).ok()) << what.number;
    }
  }
  void submit(const std::string& id, int count, Chore each = {}, control::SubmitBatch all = {}) {
    all.to = all.to.empty() ? "hands" : all.to;
    all.message = "Chore";
    for (const int end = each.number + count; each.number < end; ++each.number) {
      all.messages.push_back(base::to_wire_by_name(each));
    }
    ASSERT_TRUE(ask(control::batch_prefix + id, all).ok());
  }
  control::BatchStatus status(const std::string& id) {
    return ask(control::batch_prefix + id, control::ShowBatch{}).value();
  }
  /// Without waking it.
  std::uint64_t stored_jobs_ended() {
    std::uint64_t ended = 0;
    const control::BatchList list = ask(control::actor_name, control::ListBatches{}).value();
    for (const control::BatchStatus& batch : list.batches) {
      ended += batch.ended();
    }
    return ended;
  }
  bool run_until_begun(std::size_t runs, base::Duration limit = 1min) {
    return world.run_until([&] { return yard_.begun.size() >= runs; }, limit);
  }
  node::Node& n1() { return world.node("n1"); }
  base::TransitBudget& budget(const std::string& name) {
    return world.node(name).system().core().budget();
  }
  /// The batches stay on n1 for ten seconds.
  void add_workers(std::uint32_t count) {
    workers_ = count;
    start("hands");
  }

  Yard yard_;
  std::uint32_t workers_ = 4;
};

TEST_F(Backlog, SendersSleepWhileTheirJobsWaitAndEachPoolGetsItsOwn) {
  order(0, 200, {"hands"});
  order(200, 50, {"feet"});
  order(250, 1, {.pool = "hands", .reminder = 40s});
  order(251, 60, {"hands"});
  restart();
  world.run_for(30s);
  EXPECT_LE(n1().system().actor_count(), bound);
  EXPECT_EQ(ask(control::actor_name, control::ListWork{}).value().rows.size(), 100U);
  world.run_for(12s);
  EXPECT_EQ(yard_.rings, 1);

  start("feet");
  EXPECT_TRUE(world.run_until([&] { return yard_.replies == 50; }, 10s)) << yard_.replies;
  start("hands");
  EXPECT_TRUE(world.run_until([&] { return yard_.replies == 311; }, 10s)) << yard_.replies;
  EXPECT_EQ(yard_.begun.size(), 311U);
}

TEST_F(Backlog, DeliveriesArriveOnceAfterARestartAtTheBound) {
  yard_.is_bank_away = true;
  order(0, 150, {});
  restart();
  world.run_for(6s);
  yard_.is_bank_away = false;
  EXPECT_TRUE(world.run_until([&] { return yard_.fees.size() == 150; }, 30s)) << yard_.fees.size();
  world.run_for(10s);
  EXPECT_TRUE(std::ranges::all_of(yard_.fees, [](const auto& purse) { return purse.second == 1; }));
}

TEST_F(Backlog, ReceiversStartAlthoughNoSenderMaySleep) {
  yard_.is_bank_away = true;
  order(0, 20, {.keeps_timer = true});
  world.set_other_megabytes("n1", bound);
  world.run_for(3s);
  yard_.is_bank_away = false;
  EXPECT_TRUE(world.run_until([&] { return yard_.fees.size() == 20; }, 20s)) << yard_.fees.size();
  EXPECT_FALSE(ask("shopper/new", Ring{}).ok()) << "the node is still stuck";
}

TEST_F(Backlog, AnOperatorReachesASenderThatSleeps) {
  yard_.is_bank_away = true;
  order(0, 100, {});
  std::string sleeper = "shopper/0";  // which ones sleep depends on the seed
  for (int next = 1; next < 100 && n1().core().names().holder_here(sleeper); ++next) {
    sleeper = "shopper/" + std::to_string(next);
  }
  ASSERT_FALSE(n1().core().names().holder_here(sleeper));
  const auto recalled = ask(control::actor_name, control::Recall{sleeper, "purse/nobody"});
  EXPECT_NE(recalled.error().reason.find("has no delivery for"), std::string::npos)
      << recalled.error().reason;
}

TEST_F(Backlog, BatchesSleepAndShareOneBudget) {
  for (int batch = 0; batch < 80; ++batch) {
    submit(std::to_string(batch), 20, {.number = 20 * batch});
    budget("n1").set_limit(400'000);
  }
  restart();
  world.run_for(10s);
  EXPECT_LE(n1().system().actor_count(), bound);
  EXPECT_TRUE(ask("shopper/new", Ring{}).ok());
  add_workers(4);
  EXPECT_TRUE(run_until_begun(1'600)) << yard_.begun.size();
  world.run_for(2s);
  EXPECT_EQ(stored_jobs_ended(), 1'600U);
  EXPECT_EQ(yard_.attempts.size(), yard_.begun.size());
}

TEST_F(Backlog, AHigherPriorityGoesFirstAlsoWithoutBudget) {
  budget("n1").set_limit(200'000);
  submit("usual", 300, {.time = 50ms});
  submit("urgent", 100, {.number = 1'000, .time = 50ms}, {.priority = 1});
  add_workers(2);
  ASSERT_TRUE(run_until_begun(110));
  EXPECT_EQ(std::ranges::count_if(yard_.begun, [](int number) { return number >= 1'000; }), 100);
}

TEST_F(Backlog, OneBatchKeepsMoreWorkersBusyThanItsWindowHasJobs) {
  budget("n1").set_limit(200'000);
  submit("wide", 400, {.time = 20s, .data = base::Bytes(6'000)});
  add_workers(300);
  world.run_for(8s);
  EXPECT_EQ(yard_.running, 300);
}

TEST_F(Backlog, BatchesThatAreOverTakeNothingOfTheBudget) {
  add_workers(2);
  submit("short", 3);
  ASSERT_TRUE(run_until_begun(3));
  world.run_for(1s);
  EXPECT_EQ(status("short").replied, 3U);
  EXPECT_EQ(budget("n1").used(Use::windows) + budget("hands").used(Use::windows), 0U);
}

/// So many batches share the budget that each has room for about ten jobs.
class ManyBatches : public Backlog {
 protected:
  static constexpr int batches = 80;
  static constexpr int jobs = 150;  ///< of each
  static constexpr std::size_t all_jobs = std::size_t{batches} * jobs;

  /// One node has the batches and the pools, of which "hands" is paused.
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Hand>("hands", {.workers = 32}, std::ref(yard_));
      node.host<Hand>("feet", {.workers = 32}, std::ref(yard_));
      node.host<Hand>("keys", {.workers = 32, .routing = actors::Routing::by_key}, std::ref(yard_));
    };
    start("n1");
    world.run_for(1s);
    budget("n1").set_limit(2'400'000);
    world.states().time_a_save = 50us;
    steer({.pauses = true});
  }
  void steer(control::SteerPool order) {
    order.pool = "hands";
    ASSERT_TRUE(ask(control::actor_name, order).ok());
  }
  /// The batch "b7" has the numbers from 7 * `jobs` on.
  void submit_many(Chore each = {}, const control::SubmitBatch& terms = {}, int first = 0) {
    for (int batch = first; batch < first + batches; ++batch) {
      each.number = batch * jobs;
      submit("b" + std::to_string(batch), jobs, each, terms);
    }
  }
  /// Then most batches wait for their turns.
  void begin_a_quarter() {
    submit_many();
    steer({.pauses = false});
    ASSERT_TRUE(run_until_begun(all_jobs / 4));
  }
  void expect_each_job_once(std::size_t count, base::Duration limit) {
    EXPECT_TRUE(run_until_begun(count, limit)) << yard_.begun.size();
    world.run_for(1s);
    EXPECT_EQ(yard_.attempts.size(), count);
    EXPECT_EQ(yard_.begun.size(), count);
  }
  /// How many jobs of each batch have begun.
  std::vector<int> shares() const {
    std::vector<int> all(batches);
    for (const int number : yard_.begun) {
      ++all.at(number / jobs);
    }
    return all;
  }
};

TEST_F(ManyBatches, ReadAndWriteLittleMoreThanOne) {
  const auto& store = world.states();
  const auto cost = [&](std::size_t count) {
    const std::pair before{store.entry_reads, store.saved_bytes};
    steer({.pauses = false});
    expect_each_job_once(count, 1min);
    steer({.pauses = true});
    return std::pair{store.entry_reads - before.first, store.saved_bytes - before.second};
  };
  submit("one", all_jobs, {.number = all_jobs});
  const auto [reads_of_one, bytes_of_one] = cost(all_jobs);
  submit_many();
  const auto [reads, bytes] = cost(2 * all_jobs);
  EXPECT_LE(reads, all_jobs / 20);
  EXPECT_LE(bytes, 2 * bytes_of_one);
}

TEST_F(ManyBatches, ShareTheWorkersEvenlyWhileJobsAreSlow) {
  submit_many({.time = 100ms});
  steer({.pauses = false});
  ASSERT_TRUE(run_until_begun(std::size_t{20} * batches));
  EXPECT_GE(std::ranges::min(shares()), 17);
}

TEST_F(ManyBatches, FinishWithLargeJobs) {
  for (int batch = 0; batch < batches; ++batch) {
    submit(std::to_string(batch), 6,
           {.number = 6 * batch, .data = base::Bytes(batch % 8 == 0 ? 300'000 : 20'000)});
  }
  steer({.pauses = false});
  expect_each_job_once(std::size_t{6} * batches, 5s);
}

TEST_F(ManyBatches, GoOnBesideThoseThatHaveTheTurnsAndNoWorkers) {
  begin_a_quarter();
  steer({.pauses = true});
  world.run_for(3s);
  EXPECT_LT(budget("n1").used(Use::windows), 2 * budget("n1").capacity(Use::windows));
  const auto reads = world.states().entry_reads;
  world.run_for(3s);
  EXPECT_EQ(world.states().entry_reads, reads);
  const std::size_t before = yard_.begun.size();
  submit_many({}, {.to = "feet"}, batches);
  expect_each_job_once(before + all_jobs, 10s);
  steer({.pauses = false});
  expect_each_job_once(2 * all_jobs, 10s);
}

TEST_F(ManyBatches, GoOnWhileOneJobOfEachWaitsForItsKey) {
  submit("long", 1, {.number = 20, .time = 1h}, {.to = "keys"});
  ASSERT_TRUE(run_until_begun(1));
  ASSERT_TRUE(ask(control::actor_name, control::SteerPool{.pool = "keys", .pauses = true}).ok());
  for (int batch = 0; batch < batches; ++batch) {
    submit("b" + std::to_string(batch), jobs, {}, {.to = "keys"});
  }
  ASSERT_TRUE(ask(control::actor_name, control::SteerPool{.pool = "keys", .pauses = false}).ok());
  EXPECT_TRUE(run_until_begun(1 + all_jobs - batches, 30s)) << yard_.begun.size();
}

TEST_F(ManyBatches, AllGoOnWhileARateHoldsUpTheTurns) {
  begin_a_quarter();
  steer({.jobs_per_second = 100});
  const std::vector<int> before = shares();
  world.run_for(5s);
  const std::vector<int> after = shares();
  for (int batch = 0; batch < batches; ++batch) {
    EXPECT_TRUE(after[batch] > before[batch] || after[batch] == jobs) << batch;
  }
}

TEST_F(ManyBatches, LetAHigherPriorityPass) {
  begin_a_quarter();
  submit("urgent", 300, {.number = all_jobs}, {.priority = 1});
  ASSERT_TRUE(world.run_until([&] { return yard_.attempts.contains(all_jobs + 299); }, 10s));
  EXPECT_LT(yard_.begun.size(), all_jobs * 3 / 4);
}

TEST_F(ManyBatches, EndAtOnceAfterACancelWhileTheyWait) {
  begin_a_quarter();
  steer({.pauses = true});
  for (int batch = 0; batch < batches; ++batch) {
    ASSERT_TRUE(
        ask(control::batch_prefix + ("b" + std::to_string(batch)), control::CancelBatch{}).ok());
  }
  world.run_for(500ms);
  EXPECT_EQ(stored_jobs_ended(), all_jobs);
  EXPECT_EQ(budget("n1").used(Use::windows), 0U);
}

TEST_F(ManyBatches, FinishAfterAKillWithMemoryForOnlySomeOfThem) {
  begin_a_quarter();
  restart();
  budget("n1").set_limit(2'400'000);
  EXPECT_TRUE(world.run_until([&] { return yard_.attempts.size() == all_jobs; }, 1min))
      << yard_.attempts.size();
}

/// Each second job of 200 has failed once, and pauses for about ten minutes.
class PausingBacklog : public Backlog {
 protected:
  void submit_and_fail(std::size_t bytes = 0) {
    yard_.odd_chores_fail = true;
    budget("n1").set_limit(100'000);
    submit("film", 200, {.data = base::Bytes(bytes)}, {.attempts = 2, .backoff = 10min});
    add_workers(4);
    ASSERT_TRUE(run_until_begun(200, 9s)) << yard_.begun.size();
    world.run_for(500ms);
  }
  template <class Change>
  control::WorkChanged change(const control::WorkFilter& filter) {
    return ask(control::actor_name, Change{filter}).value();
  }
};

TEST_F(PausingBacklog, JobsThatPauseLeaveMemoryAndKeepTheirAttemptsAndTimes) {
  submit_and_fail();
  EXPECT_EQ(status("film").replied, 100U);
  EXPECT_LT(budget("n1").used(Use::windows), 20'000U);
  const auto page = ask(control::actor_name, control::ListWork{.with_totals = true}).value();
  EXPECT_EQ(page.receivers.at(0).failing, 100U);
  restart();
  world.run_for(7min);
  EXPECT_EQ(yard_.begun.size(), 200U);
  world.run_for(6min);
  EXPECT_EQ(stored_jobs_ended(), 200U);
  EXPECT_EQ(yard_.attempts[199], (std::vector<std::uint32_t>{1, 2}));
  EXPECT_EQ(yard_.begun.size(), 300U);
}

TEST_F(PausingBacklog, ARetryAndACancelReachTheJobsInTheStore) {
  submit_and_fail(70'000);
  const auto page = ask(control::actor_name, control::ListWork{.with_totals = true}).value();
  ASSERT_EQ(page.failures.size(), 2U);
  EXPECT_EQ(page.failures[1].count, 50U);
  EXPECT_EQ(change<control::CancelWork>({.failure = "no font"}).changed, 50U);
  world.run_for(3s);
  EXPECT_EQ(status("film").failed, 50U);
  yard_.odd_chores_fail = false;
  EXPECT_EQ(change<control::RetryWork>({.failing = true}).changed, 50U);
  world.run_for(3s);
  EXPECT_EQ(status("film").replied, 150U);
}

TEST_F(PausingBacklog, ARetryAndACancelCountByATextThatTheTallyLacks) {
  yard_.names_files = true;  // the tally has only "no font in #" and "a bug in #"
  submit_and_fail();
  EXPECT_EQ(change<control::CancelWork>({.failure = "in f1"}).changed, 25U);
  world.run_for(3s);
  EXPECT_EQ(status("film").failed, 25U);
  yard_.odd_chores_fail = false;
  EXPECT_EQ(change<control::RetryWork>({.failure = "in f3"}).changed, 25U);
  world.run_for(3s);
  EXPECT_EQ(status("film").replied, 125U);
}

TEST_F(PausingBacklog, ARetryRightAfterACancelRunsThemAll) {
  submit_and_fail();
  yard_.odd_chores_fail = false;
  ASSERT_TRUE(ask("system/batch/film", control::CancelBatch{}).ok());
  ASSERT_TRUE(ask("system/batch/film", control::RetryBatch{}).ok());
  world.run_for(3s);
  EXPECT_EQ(status("film").replied, 200U);
}

TEST_F(Backlog, LargeResultsAreFetchedWithinTheBudgetAndCrossASlowLinkOnce) {
  constexpr std::size_t bytes = 300'000;
  budget("n1").set_limit(7 * bytes);
  world.set_bandwidth("n1", "hands", 2 * bytes);
  submit("film", 40, {.time = 1s, .reply_bytes = bytes});
  add_workers(40);
  world.node("hands").system().core().budget().set_limit(7 * bytes);
  std::size_t most = 0;
  world.run_until(
      [&] {
        most = std::max(most, budget("n1").used(Use::results));
        return false;
      },
      9s);
  EXPECT_GT(most, 0U);
  EXPECT_LE(most, 4 * bytes);
  EXPECT_GT(budget("hands").used(Use::reports), 10 * bytes);
  world.run_for(30s);
  EXPECT_EQ(status("film").replied, 40U);
  EXPECT_EQ(yard_.begun.size(), 40U);
  EXPECT_LT(world.network().bytes_sent(world.address("hands"), world.address("n1")), 48 * bytes);
  EXPECT_EQ(budget("hands").used(Use::reports) + budget("n1").used(Use::results), 0U);
}

}  // namespace
}  // namespace troupe::harness::backlog

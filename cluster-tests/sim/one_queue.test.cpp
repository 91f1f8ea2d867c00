// The counts and the order of jobs whose senders sleep. In the simulation, each actor takes a
// megabyte.

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "actors/system/observer.hpp"
#include "base/queue_mark.hpp"
#include "base/transit_budget.hpp"
#include "cluster-tests/harness/external_worker.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "node/node_core.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::one_queue {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

struct Parcel {
  static constexpr bool idempotent = true;
  int number = 0;
  int street = 0;
  base::Duration time = 20ms;
  static constexpr auto key = &Parcel::street;
  TROUPE_MESSAGE(Parcel, number, street, time)
};
struct PostParcel {
  Parcel parcel{};
  base::Duration delay{};
  TROUPE_MESSAGE(PostParcel, parcel, delay)
};

struct Depot {
  std::vector<int> begun;
  bool loses_parcels = false;
};

class Courier : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Parcel>;
  explicit Courier(Depot& depot) : depot_(depot) {}
  actors::Task<> on(Parcel m) {
    depot_.begun.push_back(m.number);
    if (depot_.loses_parcels) {
      throw std::runtime_error{"it is lost"};
    }
    co_await delay(m.time);
  }

 private:
  Depot& depot_;
};

class Customer : public actors::Actor {
 public:
  using Protocol = actors::Protocol<PostParcel>;
  void on(const PostParcel& m) { deliver(find<Courier>("couriers"), m.parcel, {.delay = m.delay}); }
  void on(const actors::Undelivered& u) { ADD_FAILURE() << u.why; }

 private:
  TROUPE_STATE()
};

class OneQueue : public WorldTest {
 protected:
  /// By the letter of base::JobState, and 'R' for those that run.
  using Counts = std::map<char, std::uint64_t>;

  OneQueue()
      : WorldTest({.seeds = {"n1", "n2"},
                   .demo = false,
                   .shares_store = true,
                   .calendar = base::WallTime{std::chrono::years{57}}}) {
    world.prepare = [this](node::Node& node) {
      if (node.id().name == "n1") {
        node.host<Courier>("couriers", {.workers = 2}, std::ref(depot_));
        node.host<Courier>("keyed", {.workers = 2, .routing = actors::Routing::by_key},
                           std::ref(depot_));
      } else if (node.id().name == "n3") {
        node.host<Courier>("late", {.workers = 1}, std::ref(depot_));
      } else {
        node.host<Customer>("customer/*", {});
      }
    };
  }
  void start(std::uint64_t megabytes = 40) {
    for (const std::string name : {"n1", "n2"}) {
      if (!world.is_running(name)) {
        world.start(name, {.megabytes = megabytes});
      }
    }
    ASSERT_TRUE(world.run_until(
        [&] {
          return world.node("n1").is_ready() && world.node("n2").is_ready() &&
                 world.has_converged();
        },
        30s));
  }
  void crash_all() {
    world.crash("n1");
    world.crash("n2");
  }
  template <class M>
  void order(const std::string& name, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{world.node("n1").find_any(name)};
    const auto answer = world.finish(to.ask(message, 20s));
    ASSERT_TRUE(answer.ok()) << name << ": " << answer.error().text();
  }
  void submit(const std::string& id, std::size_t count, const Parcel& each = {},
              control::BatchPlan plan = {}, control::SubmitBatch part = {}) {
    part.messages.assign(count, base::to_wire_by_name(each));
    order(control::batch_prefix + id,
          control::PlanBatch{pool_, "Parcel", std::move(plan), std::move(part)});
  }
  void submit_singles(int first, int count) {
    for (int number = first; number < first + count; ++number) {
      submit(std::to_string(number), 1, {number, number % 3});
    }
  }
  void set_paused(bool pauses) {
    order(control::actor_name, control::SteerPool{.pool = pool_, .pauses = pauses});
  }
  actors::WorkCounters& book(const std::string& name) {
    return world.node(name).system().core().observer().work();
  }
  std::vector<base::MarkRow> marks() { return world.states().connect()->list_marks({})->rows; }
  Counts counts() {
    Counts all;
    for (const base::MarkRow& row : marks()) {
      const base::QueueMark mark = base::QueueMark::parse(row.key).value_or(base::QueueMark{});
      all[row.key.at(base::QueueMark::prefix_of(mark.pool).size())] += mark.count;
    }
    for (const std::string& name : world.running()) {
      for (const actors::WorkFigures& figures : book(name).figures()) {
        for (std::size_t state = 0; state < figures.jobs.size(); ++state) {
          all[std::string_view{"wRrpsbx"}.at(state)] += figures.jobs.at(state);
        }
      }
    }
    std::erase_if(all, [](const auto& entry) { return entry.second == 0; });
    return all;
  }
  /// A job changes hands between a commit and its answer.
  Counts counts_near(const Counts& wanted) {
    world.run_until([&] { return counts() == wanted; }, 30ms);
    return counts();
  }
  /// Returns their counts.
  Counts submit_jobs_in_each_state() {
    depot_.loses_parcels = true;
    submit("failed", 3, {}, {}, {.attempts = 1});
    submit("backoff", 4, {}, {}, {.backoff = 1h});
    world.run_for(3s);
    set_paused(true);
    depot_.loses_parcels = false;
    for (const std::string& name : world.running()) {
      world.node(name).system().core().budget().set_limit(20'000);  // so that most are paged
    }
    submit("long", 50);
    submit("paused", 30);
    order("system/batch/paused", control::PauseBatch{});
    submit("delayed", 5, {}, {.delay = 24h});
    submit("blocked", 6, {}, {.after = {"long"}});
    submit("second", 7, {}, {.after = {"failed"}});
    submit("third", 8, {}, {.after = {"second"}});
    order("customer/a", PostParcel{});
    order("customer/a", PostParcel{.delay = 24h});
    return {{'f', 3}, {'r', 4}, {'w', 51}, {'p', 30}, {'s', 6}, {'b', 6}, {'x', 15}};
  }
  void put_all_to_sleep() {
    for (const std::string& name : world.running()) {
      world.set_other_megabytes(name, 900);
    }
    world.run_for(5s);
  }
  /// A job arrives for each that begins. Returns how many of the backlog came far out of turn.
  int serve_backlog(int size) {
    set_paused(false);
    for (int sent = 0;
         sent < size && world.run_until([&] { return std::ssize(depot_.begun) > sent; }, 10s);
         ++sent) {
      submit_singles(size + sent, 1);
    }
    int misplaced = 0;
    for (int place = 0; place < size; ++place) {
      misplaced += std::abs(depot_.begun.at(static_cast<std::size_t>(place)) - place) > 20 ? 1 : 0;
    }
    return misplaced;
  }
  void write_entry(const base::MarkRow& row, const base::Bytes& value) {
    const auto table = world.states().connect();
    store::StateTable::Open open{row.sender, table->list(row.sender)->front().epoch, {}};
    ASSERT_TRUE(table->open({&open, 1}).ok());
    store::StateTable::Save save{row.sender, open.epoch, open.state};
    ++save.state.version;
    save.state.entries = {{row.key, value}};
    ASSERT_TRUE(table->save({&save, 1}).ok());
  }
  /// Ends all nodes, and leaves the store as 0.3.0 could: with no mark but a wrong one.
  void go_back_to_old_release() {
    const base::NodeId old{"old", static_cast<std::uint64_t>(world.now().time_since_epoch() / 1s)};
    const auto names = world.names().open(world.node("n1").core().cluster().store(), old);
    crash_all();
    names->ask(old, {.number = 1}, [](const auto& /*answer*/) {});
    world.run_for(100ms);
    for (const base::MarkRow& row : marks()) {
      write_entry(row, {});
    }
    const std::string name = "system/batch/done";
    for (const base::JobState state : {base::JobState::waiting, base::JobState::failed}) {
      write_entry({base::QueueMark{.pool = pool_, .state = state, .count = 9}.key(name), name},
                  base::to_wire(1));
    }
  }

  Depot depot_;
  std::string pool_ = "couriers";
};

TEST_F(OneQueue, CallsItsCountsPartialWhileItStartsTheSendersOfADeadNode) {
  start(1'000);
  pool_ = "late";
  submit_singles(0, 20);
  world.run_for(2s);
  EXPECT_FALSE(book("n1").lacks_senders());
  world.crash("n2");
  ASSERT_TRUE(world.run_until([&] { return book("n1").lacks_senders(); }, 30s));
  const auto load = [&] {
    const actors::ActorRef<actors::Protocol<control::WorkLoad>> to{
        world.node("n1").find_any(control::actor_name)};
    return world.finish(to.ask(control::WorkLoad{.receiver = pool_}, 20s)).value();
  };
  EXPECT_EQ(std::ranges::count(load().partial, "takeover", &control::CountsGap::code), 1);
  ASSERT_TRUE(world.run_until([&] { return !book("n1").lacks_senders(); }, 30s));
  EXPECT_EQ(load().receivers.at(0).waiting, 20U);
}

TEST_F(OneQueue, CountsEachJobOnceWhetherItsSenderIsAwakeSleepsOrHasNoNode) {
  start(1'000);
  const Counts truth = submit_jobs_in_each_state();
  EXPECT_EQ(counts_near(truth), truth);
  put_all_to_sleep();
  EXPECT_GE(marks().size(), 6U);
  EXPECT_EQ(counts_near(truth), truth);
  order("system/batch/blocked", control::ShowBatch{});
  EXPECT_EQ(counts_near(truth), truth) << "it is awake, and still has its mark";
  crash_all();
  start(1'000);
  EXPECT_FALSE(book("n1").are_marks_partial());
  world.run_for(12s);
  EXPECT_EQ(counts_near(truth), truth);
  ASSERT_TRUE(world.node("n2").core().names().holder_here("customer/a"));
  world.leave("n2");
  ASSERT_TRUE(world.run_until([&] { return !world.is_running("n2"); }, 30s));
  EXPECT_EQ(counts_near(truth), truth);
}

TEST_F(OneQueue, FailuresCountUntilARetryAnAcceptanceACancelOrTheirExpiry) {
  start();
  set_paused(true);
  submit("retried", 1, {}, {}, {.attempts = 1});
  submit("accepted", 2, {}, {}, {.attempts = 1});
  submit("open", 4, {}, {}, {.is_last = false, .attempts = 1});
  submit("expiring", 8, {}, {}, {.attempts = 1, .retention = 10s});
  submit("second", 1, {}, {.after = {"retried"}});
  submit("third", 2, {}, {.after = {"second"}});
  world.run_for(2s);
  depot_.loses_parcels = true;
  set_paused(false);
  world.run_for(4s);
  EXPECT_EQ(counts(), (Counts{{'f', 15}, {'x', 3}}));
  set_paused(true);
  order("system/batch/retried", control::RetryBatch{});
  order("system/batch/accepted", control::AcceptBatch{});
  order("system/batch/open", control::CancelBatch{});
  world.run_for(2s);
  EXPECT_EQ(counts(), (Counts{{'f', 8}, {'w', 1}, {'b', 3}}));
  depot_.loses_parcels = false;
  set_paused(false);
  world.run_for(10s);
  EXPECT_EQ(counts(), Counts{});
  EXPECT_TRUE(marks().empty());
}

TEST_F(OneQueue, OnlyJobsThatCouldBeginHaveAnAgeAndThoseThatRunAtOnceLeaveNoMark) {
  start();
  order("customer/a", PostParcel{{.time = 300ms}});
  order("customer/a", PostParcel{{.time = 1h}});
  order("customer/a", PostParcel{.delay = 24h});
  submit_singles(0, 1);
  world.run_for(2s);
  set_paused(true);
  order("customer/a", PostParcel{});
  world.run_for(1s);
  const auto all = book("n2").figures();
  ASSERT_EQ(std::ranges::count(all, pool_, &actors::WorkFigures::receiver), 1);
  const actors::WorkFigures& figures =
      *std::ranges::find(all, pool_, &actors::WorkFigures::receiver);
  const std::int64_t now_ms = world.wall_now().time_since_epoch() / 1ms;
  EXPECT_EQ(figures.waiting_ms(now_ms) / 1'000, 1);
  EXPECT_EQ(figures.oldest_ms(now_ms) / 1'000, 3);
  EXPECT_GE(figures.typical_run, 20ms);
  EXPECT_LT(figures.typical_run, 400ms);
  EXPECT_EQ(book("n1").mark_changes() + book("n2").mark_changes(), 0U);
}

TEST_F(OneQueue, JobsHaveTheAgeOfTheirPartInAPageAndAfterIt) {
  start();
  const auto age_in_seconds = [&] {
    std::int64_t age = 0;
    for (const std::string& name : world.running()) {
      for (const actors::WorkFigures& figures : book(name).figures()) {
        age = std::max(age, figures.waiting_ms(world.wall_now().time_since_epoch() / 1ms));
      }
    }
    return age / 1'000;
  };
  for (const std::string& name : world.running()) {
    world.node(name).system().core().budget().set_limit(20'000);  // so that most are paged
  }
  submit("stream", 1, {}, {}, {.is_last = false, .label = "first"});
  world.run_for(3s);
  set_paused(true);
  const std::vector<base::Bytes> jobs(50, base::to_wire_by_name(Parcel{}));
  order("system/batch/stream", control::SubmitBatch{pool_, "Parcel", jobs, "@first"});
  world.run_for(4s);
  EXPECT_EQ(age_in_seconds(), 4);
  set_paused(false);
  ASSERT_TRUE(world.run_until([&] { return depot_.begun.size() >= 48; }, 10s));
  EXPECT_GE(age_in_seconds(), 4);
}

TEST_F(OneQueue, TheOldestJobsBeginFirstAlsoAfterAKill) {
  start();
  set_paused(true);
  submit_singles(0, 150);
  crash_all();
  start();
  world.run_for(10s);
  ASSERT_GT(marks().size(), 80U);
  EXPECT_LE(serve_backlog(150), 7) << fmt::format("{}", depot_.begun);
}

TEST_F(OneQueue, TheOldestJobsBeginFirstWithKeys) {
  pool_ = "keyed";
  start();
  set_paused(true);
  submit_singles(0, 120);
  EXPECT_LE(serve_backlog(120), 7) << fmt::format("{}", depot_.begun);
}

TEST_F(OneQueue, TheOldestJobsBeginFirstAtAWorkerThatIsNoActor) {
  pool_ = "cyclists";
  start();
  submit_singles(0, 120);
  ExternalWorker worker{
      {.name = pool_}, [this](const control::Job& job, const actors::JobContext&) {
        depot_.begun.push_back(base::from_wire<Parcel>(job.body)->number);
        return ExternalWorker::Plan{20ms, {.reply = base::Bytes{std::byte{0xC0}}}};
      }};
  worker.connect(world.node("n1"));
  EXPECT_LE(serve_backlog(120), 7) << fmt::format("{}", depot_.begun);
}

TEST_F(OneQueue, JobsBeginAsSoonAsTheFirstNodeOfTheirPoolHasJoined) {
  pool_ = "late";
  start();
  submit_singles(0, 10);
  world.run_for(7s);
  node::Node& host = world.start("n3");
  ASSERT_TRUE(world.run_until([&] { return host.is_ready(); }, 10s));
  EXPECT_TRUE(world.run_until([&] { return depot_.begun.size() == 10; }, 1s));
}

TEST_F(OneQueue, SleepersPassALargeBatchAndTheBacklogOfABusyKey) {
  pool_ = "keyed";
  start();
  set_paused(true);
  submit("large", 1'000, {-1, 8, 200ms});
  for (int number = 0; number < 70; ++number) {
    submit("slow" + std::to_string(number), 1, {-2, 9, 1h});
  }
  submit_singles(0, 30);
  set_paused(false);
  const auto singles = [&] {
    return std::ranges::count_if(depot_.begun, [](int n) { return n >= 0; });
  };
  EXPECT_TRUE(world.run_until([&] { return singles() == 30; }, 30s)) << singles();
}

TEST_F(OneQueue, OnePassMakesTheCountsTrueAfterEachTimeWithAnOldRelease) {
  start(1'000);
  submit("done", 1);
  world.run_for(1s);
  const Counts truth = submit_jobs_in_each_state();
  const auto is_whole = [&] {
    return !book("n1").are_marks_partial() && !book("n2").are_marks_partial();
  };
  for (const bool is_killed : {false, true}) {
    put_all_to_sleep();
    go_back_to_old_release();
    start(1'000);
    EXPECT_FALSE(is_whole());
    if (is_killed) {
      world.crash("n2");
      world.run_for(20s);
      world.crash("n1");
      start(1'000);
    }
    ASSERT_TRUE(world.run_until(is_whole, 1min));
    world.run_for(is_killed ? 6s : 0s);
    EXPECT_EQ(counts_near(truth), truth);
  }
  crash_all();
  start(1'000);
  EXPECT_TRUE(is_whole()) << "a restart needs no pass";
}

}  // namespace
}  // namespace troupe::harness::one_queue

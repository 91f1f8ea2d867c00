// Time limits, cancelling, order and limits of jobs, on three nodes.

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "actors/request/coded_reason.hpp"
#include "actors/system/system_core.hpp"
#include "base/transit_budget.hpp"
#include "cluster-tests/harness/external_worker.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "protocol/watch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::steered {
namespace {

using namespace std::chrono_literals;
using Reason = actors::Undelivered::Reason;
using Names = std::vector<std::string>;

struct Shot {
  using Reply = base::Bytes;
  static constexpr bool idempotent = true;
  std::string name;
  base::Duration time{};
  /// Of its first two runs: "throw", "refuse", "later", "large", "never", "pass on" or "quote".
  std::string end{};
  TROUPE_MESSAGE(Shot, name, time, end)
};
struct Retake {
  static constexpr bool idempotent = true;
  static constexpr int priority = 5;
  TROUPE_MESSAGE(Retake)
};
/// Calls a function of the test in a handler of its receiver.
struct Direct {
  int priority = 0;  ///< such fields are no declarations, and must compile
  bool idempotent = false;
  TROUPE_MESSAGE(Direct, priority, idempotent)
};
struct Borrow {
  using Reply = base::Bytes;
  TROUPE_MESSAGE(Borrow)
};
struct Remember {
  TROUPE_MESSAGE(Remember)
};

class Director;
struct Set {
  std::function<void(Director&)> direction;
  Names begun;
  Names attempts;
  std::vector<base::TimePoint> times;
  std::map<std::string, std::string> ends;  ///< by the name of the shot
  std::map<std::string, std::string> nodes;
  std::vector<actors::JobContext> contexts;
  int running = 0;
  int running_max = 0;
  int crews = 0;  ///< objects

  /// The shot runs until the result is released.
  std::shared_ptr<void> begin(const Shot& shot, const actors::JobContext& job,
                              base::TimePoint now) {
    begun.push_back(shot.name);
    attempts.push_back(job.key() + std::to_string(job.attempt()));
    times.push_back(now);
    contexts.push_back(job);
    running_max = std::max(running_max, ++running);
    return {nullptr, [this](void*) { --running; }};
  }
};

class Lender : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Borrow>;
  static base::Bytes on(const Borrow& /*unused*/) { throw actors::RetryAfter{1s}; }
};

class Camera : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Shot, Retake>;
  explicit Camera(Set& set) : set_(set) { ++set.crews; }
  void on(const Retake& /*unused*/) { set_.begun.emplace_back("retake"); }
  actors::Task<actors::AskResult<base::Bytes>> on(Shot m, actors::JobContext job) {
    const std::shared_ptr<void> counted = set_.begin(m, job, now());
    set_.nodes[m.name] = system().node().name;
    if (m.end == "never") {
      co_await std::suspend_always{};
    }
    co_await film(m.time);
    const std::string end = std::ranges::count(set_.begun, m.name) <= 2 ? m.end : "";
    if (end == "throw") {
      throw std::runtime_error{"a bug"};
    }
    if (end == "refuse") {
      throw actors::Refusal{"no such scene", base::Errc::not_found};
    }
    if (end == "later") {
      throw actors::RetryAfter{30s};
    }
    if (end == "pass on") {
      auto borrowing = find<Lender>("lender").ask(Borrow{});
      co_return co_await std::move(borrowing);
    }
    if (end == "quote") {
      throw actors::Refusal{"its only attempt has failed"};
    }
    co_return base::Bytes(end == "large" ? std::size_t{17} << 20U : 1);
  }

 protected:
  static actors::Task<> film(base::Duration time) { co_await delay(time); }

  Set& set_;
};

class CameraRig : public Camera {
 public:
  using Camera::Camera;
  static constexpr bool reentrant = true;
};

class Archive : public Camera {
 public:
  using Camera::Camera;
  TROUPE_STATE()
};

class Director : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Direct, Remember>;
  using Actor::cancel;
  using Actor::deliver;
  using Actor::find;
  using Actor::remind;

  explicit Director(Set& set) : set_(set) {}
  void shoot(const std::string& to, Shot shot, const actors::DeliveryOptions& options = {}) {
    if (to == "archive") {
      deliver(find<Archive>(to), std::move(shot), options);
    } else {
      deliver(find<Camera>(to), std::move(shot), options);
    }
  }
  void on(const Direct& /*unused*/) { set_.direction(*this); }
  void on(const Remember& /*unused*/) {
    set_.times.push_back(now());
    if (set_.times.size() == 1) {
      throw actors::RetryAfter{1min};
    }
  }
  void on(const actors::Replied<Shot>& r) { set_.ends[r.message.name] += "replied"; }
  void on(const actors::Undelivered& u) {
    std::string& end = set_.ends[u.message<Shot>().value().name];
    end += to_string(u.reason);
    end += u.reason == Reason::refused ? " " + std::string{to_string(u.code)} : u.key;
  }

 private:
  Set& set_;
  TROUPE_STATE()
};

class SteeredJobs : public WorldTest {
 protected:
  SteeredJobs() : WorldTest({.demo = false, .shares_store = true}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      const auto set = std::ref(set_);
      const std::string name = node.id().name;
      node.host<Director>("director/*", {}, set);
      node.host<Director>(name + "/*", {}, set);
      node.host<Archive>("archive", {}, set);
      node.host<Lender>("lender");
      node.host<Camera>("plain", {}, set);
      node.host<CameraRig>("rig", {}, set);
      node.host<Camera>("limited", {.workers = 4, .running_jobs_max = 3}, set);
      node.host<Camera>("everywhere", {.workers = 1}, set);
      node.host<Camera>("paced", {.workers = 4, .jobs_per_second = 2}, set);
      if (name == "n2") {
        node.host<Camera>("pool", {.workers = 1}, set);
        node.host<Camera>("rotating", {.workers = 1, .routing = actors::Routing::round_robin}, set);
        node.host<Camera>("ranked", {.mailbox_by_priority = true, .workers = 1}, set);
      }
      if (name == "n4") {
        node.host<Camera>("late", {.workers = 2}, set);
      }
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  template <class M>
  auto ask(const std::string& name, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{
        world.node(world.running().front()).find_any(name)};
    return world.finish(to.ask(message, 20s));
  }
  bool direct(std::function<void(Director&)> direction, const std::string& name = "director/1") {
    set_.direction = std::move(direction);
    return ask(name, Direct{}).ok();
  }
  void shoot(const std::string& to, const Shot& shot, const actors::DeliveryOptions& options = {}) {
    ASSERT_TRUE(direct([&](Director& own) { own.shoot(to, shot, options); }));
  }
  void shoot_many(const std::string& to, int count, base::Duration time, const char* key = "") {
    ASSERT_TRUE(direct([&](Director& own) {
      for (int i = 0; i < count; ++i) {
        own.shoot(to, {key + std::to_string(i), time}, {.key = key});
      }
    }));
  }
  void cancel(const char* key) {
    ASSERT_TRUE(direct([key](Director& own) { own.cancel<Shot>(key); }));
  }
  std::string holder_of(const std::string& name) {
    return ask(node::control::actor_name, node::control::Describe{name}).value().where.node;
  }
  std::string end_after(base::Duration time, const std::string& name) {
    world.run_for(time);
    return set_.ends[name];
  }
  std::string events_of(const std::string& name) {
    std::string texts;
    const auto reply = ask(node::control::actor_name, node::control::Events{.actor = name});
    for (const auto& event : reply.value().events) {
      texts += event.text + "\n";
    }
    return texts;
  }

  bool drain(const std::string& name) {
    world.leave(name);
    return world.run_until([&] { return !world.is_running(name); }, 40s);
  }
  void take_store_away_for(base::Duration time) {
    world.states().is_away = true;
    world.names().down_until = world.now() + time;
    world.run_for(time);
    world.states().is_away = false;
  }
  /// Connects a worker for "external". Its shots that "never" end ignore their stop token.
  void hire(node::control::Work request = {}, const std::string& at = "n2") {
    request.name = "external";
    const auto handler = [this](const node::control::Job& job, const actors::JobContext& context) {
      ExternalWorker::Plan plan;
      if (job.type == actors::message_type<Retake>.id) {
        set_.begun.emplace_back("retake");
        return plan;
      }
      const Shot shot = base::from_wire<Shot>(job.body).value();
      plan.time = shot.time;
      plan.result.reply = base::to_wire(base::Bytes(reply_bytes_));
      plan.ignores_stop = shot.end == "never";
      plan.guard = set_.begin(shot, context, world.now());
      return plan;
    };
    external_ = std::make_unique<ExternalWorker>(std::move(request), handler);
    external_->connect(world.node(at));
    world.run_for(1s);
  }

  Set set_;
  std::size_t reply_bytes_ = 1;  ///< of the external worker
  std::unique_ptr<ExternalWorker> external_;
};

class AtAnyWorker : public SteeredJobs, public ::testing::WithParamInterface<const char*> {
 protected:
  void SetUp() override {
    SteeredJobs::SetUp();
    if (std::string_view{GetParam()} == "external") {
      hire();
    }
  }
};
INSTANTIATE_TEST_SUITE_P(SteeredJobs, AtAnyWorker,
                         ::testing::Values("pool", "rotating", "ranked", "plain", "external"),
                         [](const auto& each) { return std::string{each.param}; });

TEST_P(AtAnyWorker, ATimeLimitEndsEachAttemptAndFreesTheWorker) {
  shoot(GetParam(), {"hangs", 1000h}, {.attempts = 2, .timeout = 10s, .key = "k"});
  shoot(GetParam(), {"next", 1s}, {.timeout = 5s});
  EXPECT_EQ(end_after(9s, "next"), "");
  const int crews = set_.crews;
  EXPECT_EQ(end_after(3s, "next"), "replied") << "waiting does not count against its limit";
  EXPECT_EQ(end_after(12s, "hangs"), "timed_outk");
  EXPECT_EQ(set_.attempts, (Names{"k1", "1", "k2"}));
  EXPECT_TRUE(set_.contexts.at(0).stop_requested());
  EXPECT_FALSE(set_.contexts.at(1).stop_requested());
  EXPECT_EQ(set_.running, 0);
  EXPECT_EQ(set_.crews, crews) << "no worker has restarted";
}

TEST_P(AtAnyWorker, CancelEndsWhatRunsAndWhatWaits) {
  shoot_many(GetParam(), 600, 1000h, "a");
  shoot(GetParam(), {"other", 1s}, {.key = "b"});
  world.run_for(1s);
  cancel("a");
  EXPECT_EQ(end_after(8s, "other"), "replied");
  EXPECT_EQ(set_.begun, (Names{"a0", "other"}));
  EXPECT_TRUE(set_.contexts.at(0).stop_requested());
  EXPECT_EQ(std::ranges::count_if(set_.ends, [](auto& end) { return end.second == "cancelleda"; }),
            600);
}

TEST_P(AtAnyWorker, UrgentJobsAndOtherSendersPassALongQueue) {
  shoot_many(GetParam(), 1'500, 1s);
  world.run_for(2500ms);
  const auto before = static_cast<std::ptrdiff_t>(set_.begun.size());
  direct([&](Director& own) { own.deliver(own.find<Camera>(GetParam()), Retake{}); });
  shoot(GetParam(), {"urgent"}, {.priority = 9});
  direct([&](Director& own) { own.shoot(GetParam(), {"other"}); }, "director/2");
  world.run_for(4s);
  const Names after{set_.begun.begin() + before, set_.begun.end()};
  ASSERT_GE(after.size(), 4U);
  EXPECT_EQ(after[0] + " " + after[1] + " " + after[3], "urgent retake other");
}

TEST_P(AtAnyWorker, AnAskPassesALongQueueOfJobs) {
  shoot_many(GetParam(), 100, 1s);
  world.run_for(1s);
  EXPECT_TRUE(ask(GetParam(), Shot{"asked"}).ok());
  EXPECT_LE(set_.begun.size(), 5U);
}

TEST_P(AtAnyWorker, AnOutageOfTheStoreFailsNoJobAndAddsNoWorker) {
  shoot(GetParam(), {"long", 10s}, {.attempts = 1, .timeout = 13s});
  shoot(GetParam(), {"longer", 100s}, {.attempts = 1});
  shoot(GetParam(), {"short", 300ms}, {.attempts = 1, .timeout = 5s});
  world.run_for(1s);
  take_store_away_for(20s);
  EXPECT_EQ(end_after(10s, "long"), "replied");
  take_store_away_for(70s);
  EXPECT_EQ(end_after(40s, "short"), "replied");
  EXPECT_EQ(set_.ends["longer"], "replied");
  EXPECT_EQ(set_.begun, (Names{"long", "longer", "short"}));
  EXPECT_EQ(set_.running_max, 1);
}

TEST_P(AtAnyWorker, AJobThatRunsTooLongTimesOutAlthoughTheStoreWasAway) {
  shoot(GetParam(), {"hangs", 1000h}, {.attempts = 1, .timeout = 13s});
  world.run_for(1s);
  take_store_away_for(20s);
  EXPECT_EQ(end_after(15s, "hangs"), "timed_out");
  EXPECT_EQ(set_.running, 0);
}

TEST_P(AtAnyWorker, AnEventTellsOfJobsThatWaitBehindALongOne) {
  shoot_many(GetParam(), 2, 70s);
  world.run_for(55s);
  EXPECT_EQ(events_of(GetParam()), "");
  world.run_for(10s);
  EXPECT_NE(events_of(GetParam()).find("no worker has begun a job for a minute"),
            std::string::npos);
}

TEST_F(SteeredJobs, AResultWaitsForItsSenderThroughAnOutageOfHours) {
  shoot("pool", {"job", 30s}, {.attempts = 1});
  world.run_for(1s);
  take_store_away_for(65min);
  EXPECT_EQ(end_after(20s, "job"), "replied");
  EXPECT_EQ(set_.begun, Names{"job"});
}

TEST_F(SteeredJobs, AnErrorThatAHandlerPassesOnUsesAnAttempt) {
  for (const std::string to : {"pool", "archive"}) {
    shoot(to, {to, 0s, "pass on"}, {.attempts = 2});
    EXPECT_EQ(end_after(10s, to), "attempts_used");
  }
  EXPECT_EQ(actors::CodedReason::in(ask("pool", Shot{"asked", 0s, "pass on"}).error().reason).delay,
            1s);
}

TEST_F(SteeredJobs, AHandlerSteersNothingByTheTextOfItsRefusal) {
  shoot("archive", {"job", 0s, "quote"}, {.attempts = 1});
  EXPECT_EQ(end_after(2s, "job"), "refused refused");
}

TEST_F(SteeredJobs, TheRateOutlivesTheOnlyExternalWorker) {
  hire({.jobs_per_second = 0.1});
  shoot_many("external", 10, 0s);
  for (int life = 0; life < 15; ++life) {
    world.run_for(1s);
    external_->kill();
    world.run_for(100ms);
    external_->connect(world.node("n2"));
  }
  EXPECT_EQ(set_.begun.size(), 2U);
}

TEST_F(SteeredJobs, AJobThatWasLostOnItsWayToAnExternalWorkerUsesNoAttempt) {
  hire();
  for (const bool name_moves : {false, true}) {
    const std::string shot = name_moves ? "moved" : "stayed";
    external_->lose_next_job();
    shoot("external", {shot}, {.attempts = 1});
    world.run_for(1s);
    const std::string holder = holder_of("external");
    if (name_moves) {
      ASSERT_TRUE(drain(holder));
    }
    external_->connect(world.node(holder == "n2" ? "n3" : "n2"));
    EXPECT_EQ(end_after(30s, shot), "replied");
  }
  EXPECT_EQ(set_.attempts, (Names{"1", "1"}));
}

TEST_F(SteeredJobs, AResultThatItsNodeHasNoRoomForWaitsAtItsExternalWorker) {
  reply_bytes_ = 100'000;
  hire();
  shoot("external", {"large", 20s}, {.attempts = 1});
  world.run_for(1s);
  const std::string holder = holder_of("external");
  std::vector<base::TransitBudget::Booking> full;
  for (const std::string& name : world.running()) {
    base::TransitBudget& budget = world.node(name).system().core().budget();
    full.push_back(budget.take(base::TransitBudget::Use::reports, budget.limit()));
  }
  ASSERT_TRUE(drain(holder));  // the next holder has not given the job out
  external_->connect(world.node(world.running().front()));
  EXPECT_EQ(end_after(1min, "large"), "");
  full.clear();
  EXPECT_EQ(end_after(2s, "large"), "replied");
  EXPECT_EQ(set_.begun, Names{"large"});
}

TEST_F(SteeredJobs, AnExternalWorkerThatHangsWhenItIsWokenStrandsNoJob) {
  hire();
  const actors::ActorRef<actors::Protocol<node::control::Work>> control{
      actors::AnyRef{world.node("n1").control()}};
  const auto hanging =
      world.follow(control.ask(node::control::Work{.name = "external", .place = 1}, 1min));
  world.run_for(1s);
  for (const char* shot : {"one", "other"}) {  // one of them wakes the place that never asks again
    shoot("external", {shot});
    EXPECT_EQ(end_after(1s, shot), "replied");
  }
  EXPECT_TRUE(hanging->result.has_value());
}

TEST_F(SteeredJobs, ARecalledHandlerKeepsItsWorkerSlotUntilItsTimeLimit) {
  hire();
  shoot("external", {"recalled", 1000h, "never"}, {.timeout = 30s});
  shoot("external", {"next"});
  world.run_for(1s);
  ASSERT_TRUE(ask(node::control::actor_name, node::control::Recall{"director/1", "external"}).ok());
  EXPECT_EQ(end_after(20s, "recalled"), "cancelled");
  EXPECT_TRUE(set_.contexts.at(0).stop_requested());
  EXPECT_EQ(set_.begun, Names{"recalled"});
  EXPECT_EQ(end_after(15s, "next"), "replied");

  shoot("external", {"cancelled", 1000h, "never"}, {.key = "k"});
  shoot("external", {"last"});
  world.run_for(1s);
  cancel("k");
  EXPECT_EQ(end_after(5s, "last"), "replied");
}

TEST_F(SteeredJobs, AnAskThatAnExternalWorkerHasBegunNeverEndsAsNotRun) {
  hire();
  const actors::ActorRef<Camera> to{world.node(holder_of("external")).find_any("external")};
  const auto asked = world.follow(to.ask(Shot{"asked", 1h}, 20s));
  world.run_for(1s);
  external_->kill();
  world.run_for(1s);
  // The only worker is now one that lacks the message.
  hire({.types = {actors::message_type<Retake>.id}});
  const actors::AskResult<base::Bytes> still_open{
      actors::AskError{actors::AskError::Kind::not_run}};
  EXPECT_EQ(asked->result.value_or(still_open).error().kind, actors::AskError::Kind::may_have_run);
}

TEST_F(SteeredJobs, AnEventTellsOfJobsThatNoWorkerBegins) {
  shoot_many("paced", 150, 0s);
  shoot_many("pool", 3, 70s);
  world.run_for(65s);
  EXPECT_NE(events_of("pool").find("no worker has begun a job for a minute"), std::string::npos);
  EXPECT_EQ(events_of("paced"), "");
}

TEST_F(SteeredJobs, ATimeLimitEndsOnlyItsOwnCoroutine) {
  shoot("rig", {"slow", 20s});
  shoot("rig", {"hangs", 1000h}, {.attempts = 1, .timeout = 5s});
  shoot("rig", {"slower", 25s});
  EXPECT_EQ(end_after(30s, "hangs"), "timed_out");
  EXPECT_EQ(set_.ends["slow"] + set_.ends["slower"], "repliedreplied");
  EXPECT_EQ(set_.begun.size(), 3U);
}

TEST_F(SteeredJobs, ATimeLimitEndsACoroutineWhateverItAwaits) {
  shoot("pool", {"hangs", 0s, "never"}, {.attempts = 1, .timeout = 1s});
  EXPECT_EQ(end_after(2s, "hangs"), "timed_out");
  EXPECT_EQ(set_.running, 0);
}

TEST_F(SteeredJobs, ATimeLimitHoldsWhileTheSenderIsAway) {
  direct([](Director& own) { own.shoot("pool", {"late", 15s}, {.attempts = 1, .timeout = 5s}); },
         "n3/a");
  world.run_for(1s);
  world.crash("n3");
  world.run_for(10s);
  EXPECT_EQ(set_.running, 0);
  world.start("n3");
  EXPECT_EQ(end_after(30s, "late"), "timed_out");
}

TEST_F(SteeredJobs, ACancelOutlivesTheDeathOfItsSender) {
  direct(
      [](Director& own) {
        own.shoot("pool", {"runs", 1000h}, {.key = "k"});
        own.shoot("pool", {"waits"}, {.key = "k"});
      },
      "n3/a");
  world.run_for(1s);
  world.network().partition(world.address("n3"), world.address("n2"),
                            transport::Direction::one_way);
  direct([](Director& own) { own.cancel<Shot>("k"); }, "n3/a");
  world.crash("n3");
  world.network().heal();
  world.start("n3");
  EXPECT_EQ(end_after(30s, "runs"), "cancelledk");
  EXPECT_EQ(set_.begun, Names{"runs"});
  EXPECT_EQ(set_.running, 0);
}

TEST_F(SteeredJobs, ACancelOfAHandlerThatThrowsHasNoEffect) {
  shoot("pool", {"job", 5s}, {.key = "k"});
  EXPECT_FALSE(direct([](Director& own) {
    own.cancel<Shot>("k");
    throw std::runtime_error{"a bug"};
  }));
  direct([](Director& own) { own.cancel<Retake>("k"); });
  EXPECT_EQ(end_after(10s, "job"), "replied");
}

TEST_F(SteeredJobs, ACancelSparesWhatItsHandlerDeliversAfterwards) {
  for (const std::string to : {"pool", "archive"}) {
    direct([&](Director& own) {
      own.shoot(to, {to + " old"}, {.key = "k"});
      own.cancel<Shot>("k");
      own.shoot(to, {to + " new"}, {.key = "k"});
    });
    EXPECT_EQ(end_after(2s, to + " old"), "cancelledk");
    EXPECT_EQ(set_.ends[to + " new"], "replied");
  }
  EXPECT_EQ(set_.begun, (Names{"pool new", "archive new"}));
}

TEST_F(SteeredJobs, ACancelEndsThePauseOfADeliveryThatFails) {
  shoot("archive", {"fails", 0s, "throw"}, {.backoff = 1h, .key = "k"});
  shoot("archive", {"behind"}, {.key = "j"});
  shoot("archive", {"last"});
  world.run_for(2s);
  cancel("j");
  cancel("k");
  EXPECT_EQ(end_after(2s, "last"), "replied");
  EXPECT_EQ(set_.ends["fails"] + " " + set_.ends["behind"], "cancelledk cancelledj");
}

TEST_F(SteeredJobs, UndeliveredHasAReasonThatAProgramCanTest) {
  for (const std::string to : {"pool", "archive"}) {
    shoot(to, {to + " refuses", 0s, "refuse"});
    shoot(to, {to + " throws", 0s, "throw"}, {.attempts = 2});
    EXPECT_EQ(end_after(5s, to + " refuses"), "refused not_found");
    EXPECT_EQ(set_.ends[to + " throws"], "attempts_used");
  }
  direct(
      [](Director& own) {
        own.deliver(own.find<Camera::Protocol>("nobody"), Shot{"lost"});
        own.shoot("pool", {"large", 0s, "large"});
      },
      "n1/a");
  EXPECT_EQ(end_after(20s, "lost"), "no_receiver");
  EXPECT_EQ(set_.ends["large"], "too_large");
  EXPECT_EQ(std::ranges::count(set_.begun, "large"), 1);
}

TEST_F(SteeredJobs, RetryAfterUsesNoAttemptAndRestartsNobody) {
  for (const std::string to : {"pool", "archive"}) {
    set_.times.clear();
    shoot(to, {to, 0s, "later"}, {.attempts = 1});
    world.run_for(1s);
    const int crews = set_.crews;
    EXPECT_EQ(end_after(61s, to), "replied");
    EXPECT_GE(set_.times.at(1) - set_.times.at(0), 30s);
    EXPECT_EQ(set_.crews, crews);
  }
  set_.times.clear();
  direct([](Director& own) { own.remind(1s, Remember{}); });
  world.run_for(63s);
  EXPECT_GE(set_.times.at(1) - set_.times.at(0), 1min);
  EXPECT_EQ(ask("pool", Shot{"asked", 0s, "later"}).error().reason,
            "it asks for a retry after 30s");
}

TEST_F(SteeredJobs, BadOptionsAreRefusedWithTheirReason) {
  const auto error_of = [&](const char* to, const actors::DeliveryOptions& options) {
    std::string text;
    direct([&](Director& own) {
      try {
        own.shoot(to, {}, options);
      } catch (const std::logic_error& error) {
        text = error.what();
      }
    });
    return text.substr(0, 34);
  };
  EXPECT_EQ(error_of("pool", {.timeout = -1s}), "the timeout of deliver() is from 0");
  EXPECT_EQ(error_of("pool", {.priority = 128}), "the priority of deliver() is from ");
  EXPECT_EQ(error_of("pool", {.key = std::string(1'025, 'k')}),
            "the key of deliver() may take 1024");
  EXPECT_EQ(error_of("archive", {.timeout = 1s}), "the timeout and the priority of de");
}

TEST_F(SteeredJobs, TheLimitOfRunningJobsHoldsWhileThePoolMoves) {
  shoot_many("limited", 12, 8s);
  world.run_for(1s);
  const std::string holder = holder_of("limited");
  world.leave(holder);
  ASSERT_TRUE(world.run_until([&] { return set_.ends.size() == 12; }, 45s));
  EXPECT_NE(holder_of("limited"), holder);
  EXPECT_EQ(set_.running_max, 3);
}

TEST_F(SteeredJobs, APoolThatHasMovedGivesNoJobToAWorkerThatStillHasOne) {
  shoot_many("everywhere", 3, 1h, "long");
  world.run_for(1s);
  world.start("n4");
  world.crash(holder_of("everywhere"));
  world.run_for(20s);
  world.start("n5");  // n4 has taken the job of the dead node
  world.run_for(5s);
  shoot_many("everywhere", 10, 0s, "short");
  world.run_for(5s);
  EXPECT_EQ(set_.ends.size(), 10U);
}

TEST_F(SteeredJobs, ANodeThatWasDeclaredDownStopsItsRuns) {
  shoot("pool", {"film", 1h}, {.key = "film"});
  world.run_for(1s);
  world.freeze("n2");
  world.run_for(20s);
  cancel("film");
  world.thaw("n2");
  world.run_for(10s);
  EXPECT_EQ(set_.running, 0);
  shoot("pool", {"next"});
  EXPECT_EQ(end_after(5s, "next"), "replied");
}

TEST_F(SteeredJobs, AJobThatWasPermittedEarlyWaitsBehindNoLongOneAndKeepsItsPosition) {
  direct([](Director& own) {
    for (const Shot& shot : {Shot{"short"}, {"long", 10s}, {"a"}, {"b"}, {"c"}}) {
      own.shoot("pool", shot, {.attempts = 2, .key = shot.name});
    }
  });
  world.run_for(2s);
  const auto rows = ask(node::control::actor_name, node::control::ListWork{}).value().rows;
  EXPECT_EQ(std::ranges::count(rows, "waiting", &node::control::WorkRow::state), 3);
  world.run_for(10s);
  EXPECT_EQ(set_.attempts, (Names{"short1", "long1", "a1", "b1", "c1"}));
}

TEST_F(SteeredJobs, AWorkerGoesFromOneShortJobToTheNextWithoutAPause) {
  direct([](Director& own) {
    for (int i = 0; i < 20; ++i) {
      own.shoot("pool", {std::to_string(i), 40ms}, {.attempts = 2});
    }
  });
  world.run_for(5s);
  ASSERT_EQ(set_.times.size(), 20U);
  EXPECT_LT(set_.times[19] - set_.times[4], 15 * 40ms + 2ms);
}

TEST_F(SteeredJobs, TheRateHoldsAndCancelledJobsUseNoneOfIt) {
  shoot_many("paced", 200, 0s, "a");
  shoot_many("paced", 10, 0s, "b");
  world.run_for(2s);
  cancel("a");
  EXPECT_EQ(end_after(8s, "b9"), "replied");
  for (std::size_t i = 1; i < set_.times.size(); ++i) {
    EXPECT_GE(set_.times[i] - set_.times[i - 1], 450ms) << i;
  }
}

TEST_F(SteeredJobs, JobsWaitForThePoolsFirstNodeAndAnEventSaysSo) {
  for (int i = 0; i < 20; ++i) {
    direct([i](Director& own) { own.shoot("late", {std::to_string(i)}, {.attempts = 1}); },
           "director/" + std::to_string(i));
  }
  world.run_for(3min);
  EXPECT_TRUE(set_.ends.empty());
  EXPECT_NE(events_of("late").find("no node hosts this name"), std::string::npos);
  world.start("n4");
  EXPECT_TRUE(world.run_until([&] { return set_.ends.size() == 20; }, 15s));
  EXPECT_EQ(set_.begun.size(), 20U);

  world.leave("n4");
  world.run_for(10s);
  shoot("late", {"after its last node"}, {.attempts = 1});
  EXPECT_EQ(end_after(3min, "after its last node"), "");
  world.start("n4");
  EXPECT_EQ(end_after(15s, "after its last node"), "replied");
}

TEST_F(SteeredJobs, TheirOrderHoldsAfterTheirOffersHaveExpired) {
  shoot("pool", {"long", 70min});
  world.run_for(1s);
  shoot("pool", {"low"}, {.priority = -1});
  shoot("pool", {"high"}, {.priority = 1});
  EXPECT_EQ(end_after(71min, "low"), "replied");
  EXPECT_EQ(set_.begun, (Names{"long", "high", "low"}));
  EXPECT_EQ(events_of("director/1"), "");
}

}  // namespace
}  // namespace troupe::harness::steered

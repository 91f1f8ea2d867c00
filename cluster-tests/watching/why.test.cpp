// `troupe why` of actors and pools whose mailboxes are empty, although all is not well.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>
#include <tuple>
#include <vector>

#include "cluster-tests/watching/studio.hpp"
#include "node/testing/cluster.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::studio::why {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
namespace control = node::control;

struct Await {
  std::string what{};
  TROUPE_MESSAGE(Await, what)
};
struct Keep {
  TROUPE_MESSAGE(Keep)
};

struct Waiter : Actor {
  using Protocol = troupe::Protocol<Await, Keep>;
  Task<> on(Await m) {
    if (m.what == "ask") {
      auto asking = find<Waiter>("waiter", "other").ask(Await{"delay"}, 1h);
      (void)co_await std::move(asking);
    } else if (m.what == "blocking") {
      auto calling = blocking([] {}, 1h);
      (void)co_await std::move(calling);
    } else if (m.what == "channel") {
      const Channel<int> silent{1, {.holds_drain = false}};
      (void)co_await silent.receive();
    } else if (m.what == "saved") {
      ++saves_;
      co_await saved();
    } else {
      co_await delay(1h);
    }
  }
  void on(const Keep& /*unused*/, ReplyTo<void> asker) { kept_.push_back(std::move(asker)); }

  std::vector<ReplyTo<void>> kept_;
  int saves_ = 0;
  TROUPE_STATE(saves_)
};

struct ReentrantWaiter : Actor {
  using Protocol = troupe::Protocol<Await>;
  static constexpr bool reentrant = true;
  Task<> on(Await /*unused*/) {
    auto asking = find<Waiter>("waiter", "other").ask(Await{"delay"}, 1h);
    (void)co_await std::move(asking);
  }
};

/// Takes one message for the name "outside", as a worker in Python does, and never ends it.
struct OutsideWorker : Actor {
  using Protocol = troupe::Protocol<>;
  explicit OutsideWorker(const AnyRef& service) : service_(service) {}
  void on_start() override {
    pipe(service_.ask(control::Work{.name = "outside"}, 1min), &OutsideWorker::take);
  }
  void take(const AskResult<control::Job>& job) {
    if (!job.ok() || job->number == 0) {
      on_start();
    }
  }

  ActorRef<troupe::Protocol<control::Work>> service_;
};

struct Unstartable : Actor {
  using Protocol = troupe::Protocol<Await>;
  explicit Unstartable(std::shared_ptr<bool> is_broken) : is_broken_(std::move(is_broken)) {}
  void on_start() override {
    if (*is_broken_) {
      throw std::runtime_error{"no licence"};
    }
  }
  void on(const Await& /*unused*/) {
    *is_broken_ = true;
    stop();
  }

 private:
  std::shared_ptr<bool> is_broken_;
};

class WhyOfQuietActors : public ::testing::Test {
 protected:
  static void prepare(Node& node) {
    studio::host(node);
    node.host<Waiter>("waiter/*");
    node.host<ReentrantWaiter>("reentrant");
    node.host<Renderer>("threads", {.own_thread = true, .workers = 2});
    node.host<Renderer>("processes", {.workers = 2, .own_process = true});
    node.host<Unstartable>("licensed", {.workers = 1}, std::make_shared<bool>());
  }
  Node& node() { return cluster.node("n1"); }
  template <class M>
  void send(const std::string& name, const M& message) {
    ActorRef<Protocol<M>>{node().find_any(name)}.ask(message, 1h).then([](const auto&) {});
    cluster.run_for(200ms);
  }
  control::WhyReply why(const std::string& name) {
    const ActorRef<Protocol<control::Why>> service{node().control()};
    return cluster.ask(service, control::Why{.name = name}).value();
  }
  control::ReceiverLoad load(const std::string& pool) {
    return why(pool).work.value_or(control::ReceiverLoad{});
  }
  AnyRef connect_worker() {
    const AnyRef worker =
        node().system().spawn<OutsideWorker>({}, AnyRef{node().control()}).value();
    cluster.run_for(1s);
    return worker;
  }

  testing::Cluster cluster{1, prepare};
};

TEST_F(WhyOfQuietActors, AnActorInACoroutineIsWaiting) {
  cluster.set_blocking_delays({.before = 30min});
  for (const auto& [what, text] :
       {std::pair{"delay", "its handler of Await waits at a co_await"},
        std::pair{"ask", "a reply of 'waiter/other'"}, std::pair{"blocking", "a blocking call"}}) {
    const std::string name = std::string{"waiter/"} + what;
    send(name, Await{what});
    EXPECT_EQ(why(name).state, "waiting") << what;
    EXPECT_THAT(why(name).verdict, HasSubstr(text));
  }
  send("waiter/channel", Await{"channel"});
  EXPECT_EQ(why("waiter/channel").state, "waiting") << "it holds no drain, but its asker waits";
  EXPECT_EQ(why("waiter/ask").chain.at(0).state, "waiting");
  send("waiter/delay", Await{});
  EXPECT_EQ(why("waiter/delay").state, "waiting") << "also with a message behind it";
}

TEST_F(WhyOfQuietActors, AnActorThatAwaitsItsSaveIsWaiting) {
  send("waiter/1", Await{"saved"});
  EXPECT_EQ(why("waiter/1").state, "idle");
  cluster.cut_store();
  send("waiter/1", Await{"saved"});
  EXPECT_THAT(why("waiter/1").state, ::testing::AnyOf("waiting", "unsaved"));
}

TEST_F(WhyOfQuietActors, AReentrantActorCountsItsOpenHandlers) {
  for (int i = 0; i < 3; ++i) {
    send("reentrant", Await{});
  }
  EXPECT_EQ(why("reentrant").state, "waiting");
  EXPECT_THAT(why("reentrant").verdict, HasSubstr("and so do 2 more"));
}

TEST_F(WhyOfQuietActors, AnIdleActorCountsTheRequestsThatItKeeps) {
  send("waiter/1", Keep{});
  EXPECT_EQ(why("waiter/1").verdict,
            "it has no messages to handle; requests that it keeps in a ReplyTo: 1");
}

TEST_F(WhyOfQuietActors, AnActorThatADeliveryKeepsCrashingIsFailing) {
  cluster.allow_exception("no critic");
  send("film/1", Send{"film/2", "bad"});
  cluster.run_for(2s);
  EXPECT_EQ(why("film/2").state, "failing");
  EXPECT_THAT(why("film/2").verdict, HasSubstr("in its handler of Review"));
  // Both sleep between the later attempts.
  for (int i = 0; i < 10; ++i) {
    const control::WhyReply reply = why("film/2");
    EXPECT_NE(reply.state, "idle");
    EXPECT_THAT(reply.verdict, HasSubstr("the delivery Review from 'film/1' has failed"));
    EXPECT_THAT(reply.verdict, HasSubstr("no critic"));
    cluster.run_for(13s);
  }
}

TEST_F(WhyOfQuietActors, WorkersWithAsksAreBusy) {
  (void)connect_worker();
  for (const auto& [pool, asks, workers] :
       {std::tuple{"renderers", 4U, 6U}, std::tuple{"threads", 4U, 6U},
        std::tuple{"processes", 4U, 6U}, std::tuple{"outside", 1U, 1U}}) {
    for (unsigned i = 0; i < asks; ++i) {
      send(pool, Render{"hang"});
    }
    const control::ReceiverLoad work = load(pool);
    EXPECT_EQ(std::tie(work.busy_workers, work.workers, work.health),
              std::tuple(asks, workers, "working"))
        << pool;
  }
}

TEST_F(WhyOfQuietActors, ASpawnedPoolCountsItsOwnWorkers) {
  ASSERT_TRUE(node().spawn<Renderer>({.name = "own", .workers = 2}).ok());
  send("own", Render{"hang"});
  EXPECT_EQ(why("own").state, "working");
  EXPECT_EQ(load("own").workers, 2U);
  EXPECT_EQ(load("own").busy_workers, 1U);
}

TEST_F(WhyOfQuietActors, APoolNamesTheFailedStartOfItsWorkers) {
  cluster.allow_exception("no licence");
  for (int i = 0; i < 6; ++i) {
    send("licensed", Await{});
  }
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "no licence", why("licensed").verdict);
  EXPECT_NE(why("licensed").state, "working");
  EXPECT_NE(load("licensed").health, "working");
}

TEST_F(WhyOfQuietActors, APoolWithWorkAndNoWorkerIsStalled) {
  node().system().stop(connect_worker());
  for (const char* pool : {"renderers", "threads", "processes"}) {
    send("film/1", Shoot{.to = pool});  // so one has ended lately
    send(pool, Resize{0});
  }
  cluster.run_for(1s);
  EXPECT_EQ(load("renderers").health, "idle");
  for (const char* pool : {"renderers", "threads", "processes", "outside"}) {
    send(pool, Render{});
    EXPECT_EQ(why(pool).state, "unserved") << pool;
    EXPECT_EQ(load(pool).health, "stalled") << pool;
    send("film/1", Shoot{.to = pool});
    EXPECT_EQ(load(pool).health, "stalled") << pool;
  }
  send("film/1", Shoot{.to = "unhosted"});
  EXPECT_EQ(load("unhosted").health, "stalled");
}

}  // namespace
}  // namespace troupe::studio::why

#include "actors/ask.hpp"

#include <gtest/gtest.h>

#include <future>
#include <optional>
#include <thread>

#include "actors/patterns/ask_future.hpp"
#include "actors/patterns/gather.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "actors/testing/stepped_test.hpp"
#include "actors/testing/test_actors.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace testing;

class AskTest : public testing::SteppedTest {};

class Silent : public Actor {
 public:
  using Protocol = actors::Protocol<Get>;
  void on(const Get&, ReplyTo<std::int64_t> reply) { kept_.push_back(std::move(reply)); }

 private:
  std::vector<ReplyTo<std::int64_t>> kept_;
};

using Gettable = Protocol<Get>;

TEST_F(AskTest, CancelledRequestIsDroppedBeforeItIsHandled) {
  auto counter = spawn<Counter>({});
  run();
  auto cancelled = counter.ask(Add{.by = 100});
  cancelled.cancel();
  { const auto dropped = counter.ask(Add{.by = 1000}); }
  run();
  EXPECT_EQ(cancelled.get().error().outcome, base::Outcome::cancelled);
  EXPECT_EQ(ask(counter, Get{}).value(), 0);
  EXPECT_EQ(dead(base::Outcome::cancelled), 2U);
}

/// Waits for a reply until the test cancels the ask.
class Impatient : public Actor {
 public:
  using Protocol = actors::Protocol<Text, Add>;
  static constexpr bool reentrant = true;
  explicit Impatient(ActorRef<Gettable> other) : other_(other) {}
  Task<std::string> on(Text) {
    Ask<std::int64_t>& asked = asked_.emplace(other_.ask(Get{}, 1h));
    const auto result = co_await asked;
    co_return result.error().text();
  }
  void on(const Add&) { asked_->cancel(); }

 private:
  ActorRef<Gettable> other_;
  std::optional<Ask<std::int64_t>> asked_;
};

TEST_F(AskTest, CancelWakesTheCoroutineThatWaits) {
  auto impatient = spawn<Impatient>({}, ActorRef<Gettable>{spawn<Silent>({})});
  auto text = impatient.ask(Text{}, 1min);
  run();
  EXPECT_TRUE(ask(impatient, Add{}).ok());
  ASSERT_TRUE(text.is_ready());
  EXPECT_EQ(text.get().value(), "may_have_run (cancelled): its asker gave it up");
}

TEST_F(AskTest, LateReplyDoesNotEndAnotherAsk) {
  PendingRequests& requests = system.requests();
  const base::ActorId over = requests.open(base::time_never);
  requests.close(over);
  const base::ActorId next = requests.open(base::time_never);
  ASSERT_EQ(static_cast<std::uint32_t>(next.value), static_cast<std::uint32_t>(over.value));
  requests.close(over);
  Envelope late = Envelope::of(BlockKind::reply, message_type<Done>, Done{});
  late->target = over;
  EXPECT_EQ(requests.deliver(std::move(late)), base::Outcome::no_such_actor);
  EXPECT_FALSE(requests.is_open(over));
  EXPECT_TRUE(requests.is_open(next));
  requests.close(next);
}

TEST_F(AskTest, RequestWithACallbackIsNotCancelled) {
  auto counter = spawn<Counter>({}, 3);
  std::int64_t got = 0;
  counter.ask(Get{}).then([&](const auto& result) { got = result.value(); });
  run();
  EXPECT_EQ(got, 3);
}

TEST_F(AskTest, MovedFromAskMayHaveRun) {
  const auto counter = spawn<Counter>({});
  auto moved = counter.ask(Get{});
  auto to = std::move(moved);
  EXPECT_EQ(moved.get().error().kind, AskError::Kind::may_have_run);  // NOLINT: that is the mistake
  to.then([](const auto&) {});
  EXPECT_EQ(to.get().error().kind, AskError::Kind::may_have_run);
}

TEST_F(AskTest, ExceptionsInCallbacksAreContained) {
  world.allow_exception("at the reply");
  world.allow_exception("not a std::exception");
  world.allow_exception("at the end");
  auto counter = spawn<Counter>({}, 3);
  auto silent = spawn<Silent>({});
  counter.ask(Get{}).then([](const auto&) { throw std::runtime_error{"at the reply"}; });
  run();
  silent.ask(Get{}, 1s).then([](const auto&) { throw 42; });
  advance(2s);  // on the thread of the timers
  silent.ask(Get{}, 1s).then([](const auto&) { throw std::runtime_error{"at the end"}; });
  system.stop(silent);
  run();
  (void)counter.tell(Add{.by = 1});
  EXPECT_EQ(ask(counter, Get{}).value(), 4);  // it has not restarted
}

TEST_F(AskTest, CallbackDoesNotRunAsTheReplyingActor) {
  auto counter = spawn<Counter>({}, 3);
  const ActorCell* inside = nullptr;
  counter.ask(Get{}).then([&](const auto&) { inside = ActorCell::current(); });
  run();
  EXPECT_EQ(inside, nullptr);
}

TEST_F(AskTest, FutureHasTheResult) {
  auto counter = spawn<Counter>({}, 4);
  auto value = counter.ask(Get{}).to_future();
  auto refused = counter.ask(Refuse{}).to_future();
  run();
  EXPECT_EQ(value.get().value(), 4);
  EXPECT_EQ(refused.get().error().reason, "no");
}

class Blocking : public Actor {
 public:
  using Protocol = actors::Protocol<Text, Get>;
  explicit Blocking(ActorRef<Gettable> other) : other_(other) {}
  std::string on(const Text&) {
    const auto own = self_as<Blocking>().ask(Get{}).get();
    const auto others = other_.ask(Get{}).get();
    return own.error().text() + "; " + others.error().text();
  }
  std::int64_t on(const Get&) { return 1; }

 private:
  ActorRef<Gettable> other_;
};

TEST_F(AskTest, BlockingInAHandlerFailsAtOnce) {
  auto blocking = spawn<Blocking>({.name = "stubborn"}, ActorRef<Gettable>{spawn<Silent>({})});
  EXPECT_EQ(ask(blocking, Text{}).value(),
            "not_run (refused): get() in a handler of 'stubborn' would block a worker: co_await "
            "instead, or spawn the actor with own_thread; may_have_run (refused): get() in a "
            "handler of 'stubborn' would block a worker: co_await instead, or spawn the actor with "
            "own_thread");
}

/// Asks itself, and blocks in a handler when the reply is on its way.
class Twofold : public Actor {
 public:
  using Protocol = actors::Protocol<Text, Get>;
  static constexpr bool reentrant = true;
  Task<std::string> on(Text) {
    auto own = self_as<Twofold>().ask(Get{}, 1h);
    auto pause = delay(1s);
    co_await pause;
    co_return own.get().error().text();
  }
  Task<std::int64_t> on(Get) {
    auto pause = delay(1min);
    co_await pause;
    co_return 1;
  }
};

TEST_F(AskTest, OwnRequestThatHasBegunMayHaveRun) {
  const std::string text = ask(spawn<Twofold>({}), Text{}, 5s).value();
  EXPECT_EQ(text.substr(0, 22), "may_have_run (refused)");
}

TEST_F(AskTest, ResultIsTakenOnce) {
  auto asked = spawn<Counter>({}, 3).ask(Get{});
  run();
  EXPECT_EQ(asked.get().value(), 3);
  EXPECT_EQ(asked.get().error().text(),
            "may_have_run (accepted): the result of this ask was taken before");
}

// Several asks.

struct Sum {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Sum)
};
struct Mixed {
  using Reply = std::string;
  TROUPE_MESSAGE(Mixed)
};
struct First {
  using Reply = std::string;
  TROUPE_MESSAGE(First)
};
struct Sweep {
  using Reply = std::int64_t;
  std::uint64_t at_once = 1;
  TROUPE_MESSAGE(Sweep, at_once)
};

class Gatherer : public Actor {
 public:
  using Protocol = actors::Protocol<Sum, Mixed, First, Sweep>;
  explicit Gatherer(std::vector<ActorRef<Gettable>> asked) : asked_(std::move(asked)) {}

  Task<std::int64_t> on(Sum) {
    auto asks = ask_each();
    const auto results = co_await gather(std::move(asks));
    co_return sum_of(results);
  }
  Task<std::string> on(Mixed) {
    const ActorRef<Counter> counter{asked_.front()};
    auto number = counter.ask(Get{}, 1s);
    auto text = counter.ask(Text{}, 1s);
    auto done = counter.ask(Add{}, 1s);
    auto all = gather(std::move(number), std::move(text), std::move(done));
    const auto [a, b, c] = co_await std::move(all);
    co_return std::to_string(a.value()) + b.value() + (c.ok() ? "!" : "?");
  }
  Task<std::string> on(First) {
    auto asks = ask_each();
    const auto first = co_await first_of(std::move(asks));
    co_return first.result.ok()
        ? std::to_string(first.result.value()) + " of " + std::to_string(first.index)
        : first.result.error().text();
  }
  Task<std::int64_t> on(Sweep m) {
    const Get question;
    const auto results =
        co_await ask_all(asked_, question, AskAllOptions{.timeout = 1s, .at_once_max = m.at_once});
    co_return sum_of(results);
  }

 private:
  static std::int64_t sum_of(const std::vector<AskResult<std::int64_t>>& results) {
    std::int64_t sum = 0;
    for (const auto& result : results) {
      sum = 10 * sum + (result.ok() ? result.value() : 0);
    }
    return sum;
  }
  std::vector<Ask<std::int64_t>> ask_each() {
    std::vector<Ask<std::int64_t>> asks;
    for (const auto& actor : asked_) {
      asks.push_back(actor.ask(Get{}, 1s));
    }
    return asks;
  }
  std::vector<ActorRef<Gettable>> asked_;
};

TEST_F(AskTest, GatherGivesAllResultsInOrder) {
  std::vector<ActorRef<Gettable>> asked{spawn<Counter>({}, 1), spawn<Silent>({}),
                                        spawn<Counter>({}, 3)};
  EXPECT_EQ(ask(spawn<Gatherer>({}, asked), Sum{}, 5s).value(), 103);
}

TEST_F(AskTest, GatherTakesDifferentReplies) {
  std::vector<ActorRef<Gettable>> asked{spawn<Counter>({}, 7)};
  EXPECT_EQ(ask(spawn<Gatherer>({}, asked), Mixed{}).value(), "77!");
}

TEST_F(AskTest, FirstReplyWinsAndTheOthersAreCancelled) {
  std::vector<ActorRef<Gettable>> asked{spawn<Silent>({}), spawn<Counter>({}, 5),
                                        spawn<Silent>({})};
  EXPECT_EQ(ask(spawn<Gatherer>({}, asked), First{}).value(), "5 of 1");
  EXPECT_EQ(system.requests().open_count(), 0U);
}

TEST_F(AskTest, FirstOfNothingFailsTheActor) {
  world.allow_exception("first_of() of no asks would wait for ever");
  std::vector<ActorRef<Gettable>> nobody;
  EXPECT_EQ(ask(spawn<Gatherer>({}, nobody), First{}).error().reason,
            "the actor crashed: first_of() of no asks would wait for ever");
}

TEST_F(AskTest, FirstReplyIgnoresFailedAsks) {
  auto gone = spawn<Counter>({});
  system.stop(gone);
  run();
  std::vector<ActorRef<Gettable>> asked{gone, spawn<Counter>({}, 6)};
  EXPECT_EQ(ask(spawn<Gatherer>({}, asked), First{}).value(), "6 of 1");
  std::vector<ActorRef<Gettable>> nobody{gone, gone};
  EXPECT_EQ(ask(spawn<Gatherer>({}, nobody), First{}).value(),
            "not_run (stopped): the message was not accepted");
}

TEST_F(AskTest, AskAllBoundsOpenAsksAndKeepsTheirOrder) {
  std::vector<ActorRef<Gettable>> asked;
  for (int i = 1; i <= 7; ++i) {
    asked.push_back(spawn<Counter>({}, i));
  }
  auto gatherer = spawn<Gatherer>({}, asked);
  for (std::uint64_t at_once = 1; at_once <= 9; ++at_once) {
    EXPECT_EQ(ask(gatherer, Sweep{at_once}).value(), 1'234'567) << at_once;
  }
}

TEST_F(AskTest, StoppingAnActorCancelsItsAsks) {
  std::vector<ActorRef<Gettable>> asked{spawn<Silent>({}), spawn<Silent>({})};
  auto gatherer = spawn<Gatherer>({}, asked);
  auto sum = gatherer.ask(Sum{}, 30s);
  run();
  system.stop(gatherer);
  run();
  EXPECT_EQ(sum.get().error().kind, AskError::Kind::may_have_run);
  EXPECT_EQ(system.requests().open_count(), 0U);
}

/// Asks once, and awaits the reply in every handler.
class Sharing : public Actor {
 public:
  using Protocol = actors::Protocol<Get>;
  static constexpr bool reentrant = true;
  explicit Sharing(ActorRef<Gettable> other) : other_(other) {}
  Task<std::int64_t> on(Get) {
    if (!shared_) {
      shared_.emplace(other_.ask(Get{}, 1min));
    }
    Ask<std::int64_t>& shared = *shared_;
    const auto result = co_await shared;
    co_return result.value();
  }

 private:
  ActorRef<Gettable> other_;
  std::optional<Ask<std::int64_t>> shared_;
};

TEST_F(AskTest, SecondCoroutineThatAwaitsAnAskFails) {
  world.allow_exception("this ask is awaited by another coroutine");
  auto sharing = spawn<Sharing>({}, ActorRef<Gettable>{spawn<Silent>({})});
  auto first = sharing.ask(Get{}, 1min);
  auto second = sharing.ask(Get{}, 1min);
  run();
  ASSERT_TRUE(first.is_ready() && second.is_ready());
  EXPECT_NE(second.get().error().reason.find("awaited by another coroutine"), std::string::npos);
}

TEST(AskOfPlainThread, EndsWithTheSystem) {
  const base::ManualClock clock;
  WorkerPool pool{{.workers = 1}};
  ActorSystem system{{}, clock, pool};
  pool.start();
  PendingRequests requests{system.core(), clock, system.timers()};
  for (int round = 0; round < 200; ++round) {
    Ask<std::int64_t> ask{&requests, {}, &requests, requests.open(base::time_never)};
    std::thread ending{[&] { requests.close_all(); }};
    EXPECT_EQ(ask.get().error().outcome, base::Outcome::stopped);
    ending.join();
  }
}

/// Passes on the result of another ask.
class Broker : public Actor {
 public:
  using Protocol = actors::Protocol<Get, Refuse>;
  explicit Broker(ActorRef<Protocol> to) : to_(to) {}
  Task<AskResult<std::int64_t>> on(Get m) {
    auto asking = to_.ask(m);
    co_return co_await asking;
  }
  Task<AskResult<std::int64_t>> on(Refuse m) {
    auto asking = to_.ask(m);
    co_return co_await asking;
  }

 private:
  ActorRef<Protocol> to_;
};

class Crasher : public Actor {
 public:
  using Protocol = actors::Protocol<Get, Refuse>;
  std::int64_t on(const Get&) { throw std::runtime_error{"power cut"}; }
  std::int64_t on(const Refuse&) { throw Refusal{"no"}; }
};

TEST_F(AskTest, ErrorThatIsPassedOnKeepsItsReasonButIsNeverNotRun) {
  world.allow_exception("power cut");
  using Gettables = Protocol<Get, Refuse>;
  const auto last = spawn<Crasher>({});
  const auto middle = spawn<Broker>({}, ActorRef<Gettables>{last});
  const auto first = spawn<Broker>({}, ActorRef<Gettables>{middle});
  const AskError refused = ask(first, Refuse{}).error();
  EXPECT_EQ(refused.kind, AskError::Kind::refusal);
  EXPECT_EQ(refused.reason, "no");
  EXPECT_EQ(ask(first, Get{}).error().text(),
            "may_have_run (stopped): the actor crashed: power cut");
  system.stop(last);
  run();
  EXPECT_EQ(ask(first, Get{}).error().text(),
            "may_have_run (stopped): the message was not accepted");
}

/// Forwards a Get, and fails an Add.
class Relay : public Actor {
 public:
  using Protocol = actors::Protocol<Get, Add>;
  explicit Relay(ActorRef<Gettable> next) : next_(next) {}
  void on(const Get& m, ReplyTo<std::int64_t> reply) { (void)reply.forward(next_, m); }
  void on(const Add&, ReplyTo<ReplyOf<Add>> reply) {
    reply.fail({AskError::Kind::not_run, base::Outcome::node_lost, "another node is lost"});
  }

 private:
  ActorRef<Gettable> next_;
};

TEST_F(AskTest, ErrorOfAReplyToIsNeitherNotRunNorRepeated) {
  const auto last = spawn<Counter>({});
  const auto relay = spawn<Relay>({}, ActorRef<Gettable>{last});
  EXPECT_EQ(ask(relay, Get{}).value(), 0);
  system.stop(last);
  run();
  for (const AskError& error : {ask(relay, Get{}).error(), ask(relay, Add{}).error()}) {
    EXPECT_EQ(error.kind, AskError::Kind::may_have_run) << error.text();
    EXPECT_TRUE(error.is_exception());
  }
}

TEST(AskOnThreads, CallsBackOnAWorker) {
  const base::SteadyClock clock;
  WorkerPool workers{{.workers = 2}};
  ActorSystem system{{}, clock, workers};
  workers.start();
  std::promise<ReplyTo<std::int64_t>> reply;
  std::promise<std::uint32_t> called_on;
  class Keeper : public Actor {
   public:
    using Protocol = actors::Protocol<Get>;
    explicit Keeper(std::promise<ReplyTo<std::int64_t>>* to) : to_(to) {}
    void on(const Get&, ReplyTo<std::int64_t> asker) { to_->set_value(std::move(asker)); }

   private:
    std::promise<ReplyTo<std::int64_t>>* to_;
  };
  const auto keeper = system.spawn<Keeper>({}, &reply).value();
  keeper.ask(Get{}).then([&](const auto&) { called_on.set_value(WorkerPool::current_worker()); });
  // This thread acts as the one that brings replies of other nodes.
  reply.get_future().get().send(1);
  EXPECT_NE(called_on.get_future().get(), WorkerPool::no_worker);
}

}  // namespace
}  // namespace troupe::actors

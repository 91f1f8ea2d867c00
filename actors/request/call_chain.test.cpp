#include "actors/request/call_chain.hpp"

#include <gtest/gtest.h>

#include "actors/patterns/gather.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "actors/testing/stepped_test.hpp"
#include "actors/testing/test_actors.hpp"

// Rings of asks: actors that would wait for each other forever.

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace testing;

class AskChainTest : public testing::SteppedTest {};

struct Pass {
  using Reply = std::string;
  std::vector<AnyRef> along;
  TROUPE_MESSAGE(Pass, along)
};

class Link : public Actor {
 public:
  using Protocol = actors::Protocol<Pass, Get>;
  Task<std::string> on(Pass m) {
    if (m.along.empty()) {
      co_return "the end";
    }
    const ActorRef<actors::Protocol<Pass>> next{m.along.front()};
    m.along.erase(m.along.begin());
    Pass message{m.along};
    auto asking = next.ask(std::move(message), 10s);
    const auto result = co_await asking;
    co_return result.ok() ? result.value() : result.error().text();
  }
  std::int64_t on(const Get&) { return ++handled_; }

 private:
  std::int64_t handled_ = 0;
};

using Passing = ActorRef<Protocol<Pass>>;

TEST_F(AskChainTest, ActorThatAsksItselfFailsAtOnce) {
  auto lonely = spawn<Link>({.name = "lonely"});
  auto told = lonely.ask(Pass{{lonely}});
  run();
  EXPECT_EQ(told.get().value(), "not_run (refused): ask cycle: lonely → lonely");
  EXPECT_EQ(ask(lonely, Get{}).value(), 1);
  EXPECT_EQ(dead(base::Outcome::cancelled), 1U);
}

TEST_F(AskChainTest, CycleOfAsksIsFoundAndNamed) {
  auto a = spawn<Link>({.name = "a"});
  auto b = spawn<Link>({.name = "b"});
  auto c = spawn<Link>({.name = "a-name-that-is-longer-than-the-thirty-two-bytes-that-are-kept"});
  auto told = a.ask(Pass{{b, c, a}});
  run();
  const std::string text = told.get().value();
  EXPECT_EQ(
      text,
      "not_run (refused): ask cycle: a-name-that-is-longer-than-the-thirty-two-bytes-that-are-kept "
      "→ a → b → a-name-that-is-longer-than-the-thirty-two-bytes-that-are-kept");
}

TEST_F(AskChainTest, SeparateAsksInBothDirectionsEndAtTheirDeadlines) {
  auto a = spawn<Link>({.name = "a"});
  auto b = spawn<Link>({.name = "b"});
  auto from_a = a.ask(Pass{{b}}, 1min);
  auto from_b = b.ask(Pass{{a}}, 1min);
  advance(11s);
  EXPECT_EQ(from_a.get().value(), "may_have_run (expired): no reply within the deadline");
  EXPECT_EQ(from_b.get().value(), "may_have_run (expired): no reply within the deadline");
}

TEST_F(AskChainTest, ChainWithoutACycleIsLeftAlone) {
  std::vector<AnyRef> along;
  for (int i = 0; i < 100; ++i) {
    along.push_back(spawn<Link>({}));
  }
  EXPECT_EQ(ask(spawn<Link>({}), Pass{along}).value(), "the end");
}

/// Answers when the test tells it to.
class Holder : public Actor {
 public:
  using Protocol = actors::Protocol<Pass, Get>;
  void on(const Pass&, ReplyTo<std::string> reply) { reply_ = std::move(reply); }
  std::int64_t on(const Get&) {
    reply_.send("held");
    return 0;
  }

 private:
  ReplyTo<std::string> reply_;
};

/// Forwards the request, and then asks its asker.
class Router : public Actor {
 public:
  using Protocol = actors::Protocol<Pass, Get>;
  explicit Router(Passing to) : to_(to) {}
  void on(const Pass& m, ReplyTo<std::string> reply) {
    asker_ = Passing{m.along.front()};
    (void)reply.forward(to_, Pass{});
  }
  Task<std::int64_t> on(Get) {
    const Pass message;
    const auto result = co_await asker_.ask(message, 1s);
    co_return result.ok() ? 1 : 0;
  }

 private:
  Passing to_;
  Passing asker_;
};

class Forwarder : public Actor {
 public:
  using Protocol = actors::Protocol<Pass>;
  void on(const Pass& m, ReplyTo<std::string> reply) {
    const std::vector<AnyRef> rest{m.along.begin() + 1, m.along.end()};
    outcome = reply.forward(Passing{m.along.front()}, Pass{rest});
  }
  static inline base::Outcome outcome = base::Outcome::stopped;
};

TEST_F(AskChainTest, CycleThroughAForwardedRequestIsFound) {
  auto a = spawn<Link>({.name = "a"});
  auto b = spawn<Forwarder>({.name = "b"});
  auto c = spawn<Link>({.name = "c"});
  auto asked = a.ask(Pass{{b, c, a}});  // b lets c answer, which asks a
  run();
  EXPECT_EQ(asked.get().value(), "not_run (refused): ask cycle: c → a → c");
}

TEST_F(AskChainTest, ForwardThatClosesACycleEndsTheRequest) {
  auto a = spawn<Link>({.name = "a"});
  auto b = spawn<Forwarder>({.name = "b"});
  auto asked = a.ask(Pass{{b, a}});  // b lets a answer itself
  run();
  EXPECT_EQ(asked.get().value(), "may_have_run (refused): ask cycle: a → a");
  EXPECT_EQ(Forwarder::outcome, base::Outcome::accepted);
  EXPECT_EQ(dead(base::Outcome::cancelled), 1U);
}

/// Asks several actors and takes the first reply.
class Hasty : public Actor {
 public:
  using Protocol = actors::Protocol<Pass>;
  Task<std::string> on(Pass m) {
    if (m.along.empty()) {
      co_return "the end";
    }
    std::vector<Ask<std::string>> asks;
    for (const AnyRef& next : m.along) {
      asks.push_back(Passing{next}.ask(Pass{{self()}}, 1s));
    }
    auto asking = first_of(std::move(asks));
    const auto first = co_await std::move(asking);
    co_return first.result.ok() ? first.result.value() : first.result.error().text();
  }
};

TEST_F(AskChainTest, CycleThroughAllOfSeveralAsksIsFound) {
  auto hasty = spawn<Hasty>({.name = "hasty"});
  auto asked = hasty.ask(Pass{{hasty, hasty}});
  run();
  EXPECT_EQ(asked.get().value(), "not_run (refused): ask cycle: hasty → hasty");
}

TEST_F(AskChainTest, WaitsIfOneOfSeveralAsksCanBeAnswered) {
  auto hasty = spawn<Hasty>({.name = "hasty"});
  auto holder = spawn<Holder>({.name = "holder"});
  auto asked = hasty.ask(Pass{{hasty, holder}});
  run();
  EXPECT_TRUE(ask(holder, Get{}).ok());
  run();
  EXPECT_EQ(asked.get().value(), "held");
}

TEST_F(AskChainTest, RequestThatWasPassedOnClosesNoCycle) {
  auto holder = spawn<Holder>({.name = "holder"});
  auto router = spawn<Router>({.name = "router"}, Passing{holder});
  auto link = spawn<Link>({.name = "link"});
  auto asked = link.ask(Pass{{router, link}});
  run();
  auto back = router.ask(Get{});
  run();
  EXPECT_TRUE(ask(holder, Get{}).ok());
  EXPECT_EQ(asked.get().value(), "held");
  EXPECT_EQ(back.get().value(), 1);
}

/// Does something else before it awaits the reply.
class Unhurried : public Actor {
 public:
  using Protocol = actors::Protocol<Pass>;
  Task<std::string> on(Pass m) {
    if (m.along.empty()) {
      co_return "the end";
    }
    auto asked = Passing{m.along.front()}.ask(Pass{{self()}}, 10s);
    auto pause = delay(1s);
    co_await pause;
    const auto result = co_await asked;
    co_return result.ok() ? result.value() : result.error().text();
  }
};

TEST_F(AskChainTest, CycleIsFoundWhenTheFirstActorBeginsToWait) {
  auto a = spawn<Unhurried>({.name = "a"});
  auto b = spawn<Link>({.name = "b"});
  auto asked = a.ask(Pass{{b}}, 10s);
  advance(2s);
  EXPECT_EQ(asked.get().value(), "not_run (refused): ask cycle: b → a → b");
}

/// Asks several actors and waits for all replies.
class Patient : public Actor {
 public:
  using Protocol = actors::Protocol<Pass, Get>;
  Task<std::string> on(Pass m) {
    std::vector<Ask<std::string>> asks;
    for (const AnyRef& next : m.along) {
      asks.push_back(Passing{next}.ask(Pass{{self()}}, 10s));
    }
    const auto answers = co_await gather(std::move(asks));
    std::string texts;
    for (const auto& answer : answers) {
      texts += answer.ok() ? answer.value() + ";" : answer.error().text() + ";";
    }
    co_return texts;
  }
  std::int64_t on(const Get&) { return 0; }
};

TEST_F(AskChainTest, EachCycleOfSeveralAsksIsFound) {
  auto patient = spawn<Patient>({.name = "patient"});
  auto asked = patient.ask(Pass{{spawn<Link>({.name = "a"}), spawn<Link>({.name = "b"})}});
  run();
  EXPECT_EQ(asked.get().value(),
            "not_run (refused): ask cycle: a → patient → a;"
            "not_run (refused): ask cycle: b → patient → b;");
}

/// Asks, and does not wait for the reply.
class Impatient : public Actor {
 public:
  using Protocol = actors::Protocol<Pass>;
  std::string on(const Pass& m) {
    if (!m.along.empty()) {
      Passing{m.along.front()}.ask(Pass{{self()}}, 10s).then([](const auto& result) {
        answer = result.ok() ? result.value() : result.error().text();
      });
    }
    return "at once";
  }
  static inline std::string answer;
};

TEST_F(AskChainTest, ActorThatDoesNotWaitClosesNoCycle) {
  auto impatient = spawn<Impatient>({});
  EXPECT_EQ(ask(impatient, Pass{{spawn<Link>({})}}).value(), "at once");
  run();
  EXPECT_EQ(Impatient::answer, "at once");
}

TEST(AskChainOnThreads, FindsEachCycleInAnyOrderOfWaiting) {
  const base::ManualClock clock;
  WorkerPool pool{{.workers = 2}};
  ActorSystem system{{}, clock, pool};
  const auto a = system.spawn<Link>({.name = "a"}).value();
  const auto b = system.spawn<Link>({.name = "b"}).value();
  pool.start();
  for (int i = 0; i < 2000; ++i) {
    ASSERT_EQ(a.ask(Pass{{b, a}}, 1h).get().value(), "not_run (refused): ask cycle: b → a → b");
  }
}

class Slow : public Actor {
 public:
  using Protocol = actors::Protocol<Pass>;
  Task<std::string> on(Pass) {
    auto pause = delay(1s);
    co_await pause;
    co_return "slowly";
  }
};

/// Passes on a message that its protocol lacks, and then asks its asker.
class Unopened : public Actor {
 public:
  using Protocol = actors::Protocol<Get>;
  Unopened(AnyRef to, Passing asker) : to_(to), asker_(asker) {}
  void on_unhandled(Envelope&& message) { (void)to_.pass_on(std::move(message)); }
  Task<std::int64_t> on(Get) {
    const Pass message;
    const auto result = co_await asker_.ask(message, 10s);
    co_return result.ok() ? 1 : 0;
  }

 private:
  AnyRef to_;
  Passing asker_;
};

TEST_F(AskChainTest, RequestThatWasPassedOnUnopenedClosesNoCycle) {
  auto link = spawn<Link>({.name = "link"});
  auto unopened = spawn<Unopened>({.name = "unopened"}, AnyRef{spawn<Slow>({})}, Passing{link});
  auto asked = link.ask(Pass{{unopened}}, 10s);
  run();
  auto back = unopened.ask(Get{}, 10s);
  advance(2s);
  EXPECT_EQ(asked.get().value(), "slowly");
  EXPECT_EQ(back.get().value(), 1);
}

}  // namespace
}  // namespace troupe::actors

#include "actors/cell/dispatch.hpp"

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>

#include "actors/behaviour.hpp"
#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Look {
  using Reply = std::string;
  std::string key;
  TROUPE_MESSAGE(Look, key)
};

class Shelf : public Actor {
 public:
  using Protocol = actors::Protocol<Look>;
  std::string on(const Look& m) { return "the " + m.key; }
};

/// Awaits something before it forwards the request.
class Librarian : public Actor {
 public:
  using Protocol = actors::Protocol<Look>;
  explicit Librarian(ActorRef<Shelf> shelf) : shelf_(shelf) {}
  Task<> on(Look m, ReplyTo<std::string> reply) {
    auto pause = delay(10ms);
    co_await pause;
    if (m.key == "atlas") {
      reply.send("here");
    } else if (m.key == "diary") {
      throw Refusal{"private"};
    } else if (m.key == "torch") {
      throw std::runtime_error{"fire"};
    } else if (m.key != "nothing") {
      EXPECT_EQ(reply.forward(shelf_, m), base::Outcome::accepted);
    }
  }

 private:
  ActorRef<Shelf> shelf_;
};

/// Does the same in a behaviour.
class Deputy : public Actor {
 public:
  using Protocol = actors::Protocol<Look>;
  struct Deputising : Behaviour<Deputy> {
    using Protocol = Deputy::Protocol;
    using Behaviour::Behaviour;
    Task<> on(Look m, ReplyTo<std::string> reply) {
      auto pause = Deputy::delay(10ms);
      co_await pause;
      if (m.key == "diary") {
        throw Refusal{"private"};
      }
      if (m.key == "torch") {
        throw std::runtime_error{"fire"};
      }
      reply.send("here");
    }
  };
  void on_start() override { become<Deputising>(*this); }
  std::string on(const Look&) { return "nobody is there"; }
  using Actor::delay;
};

class DispatchTest : public testing::SteppedTest {
 protected:
  std::string look(const std::string& key) {
    const auto result = ask(librarian, Look{key});
    return result.ok() ? result.value() : result.error().text();
  }
  ActorRef<Librarian> librarian = spawn<Librarian>({}, spawn<Shelf>({}));
};

TEST_F(DispatchTest, CoroutineMayForwardAfterAnAwait) {
  EXPECT_EQ(look("map"), "the map");
  EXPECT_EQ(look("atlas"), "here");
}

TEST_F(DispatchTest, ExceptionInACoroutineFailsTheAsk) {
  world.allow_exception("fire");
  EXPECT_EQ(look("diary"), "private");
  EXPECT_EQ(look("torch"), "may_have_run (stopped): the actor crashed: fire");
  EXPECT_EQ(look("nothing"),
            "may_have_run (stopped): the actor let go of the request without an answer");
}

TEST_F(DispatchTest, ExceptionInABehavioursCoroutineFailsTheAsk) {
  world.allow_exception("fire");
  const auto deputy = spawn<Deputy>({});
  EXPECT_EQ(ask(deputy, Look{"atlas"}).value(), "here");
  EXPECT_EQ(ask(deputy, Look{"diary"}).error().text(), "private");
  EXPECT_EQ(ask(deputy, Look{"torch"}).error().text(),
            "may_have_run (stopped): the actor crashed: fire");
}

/// Has no handler for its messages. It refuses them or passes them on.
class Porter : public Actor {
 public:
  using Protocol = actors::Protocol<>;
  explicit Porter(AnyRef shelf) : shelf_(shelf) {}
  void on_unhandled(Envelope&& message) {
    const std::string key = message->as<Look>().key;
    if (key == "diary") {
      throw Refusal{"private"};
    }
    if (key == "map") {
      (void)shelf_.pass_on(std::move(message));
    }
    throw std::runtime_error{"fire"};
  }

 private:
  AnyRef shelf_;
};

TEST_F(DispatchTest, ExceptionInOnUnhandledFailsTheAsk) {
  world.allow_exception("fire");
  const ActorRef<Shelf> porter{spawn<Porter>({}, spawn<Shelf>({}))};
  auto refused = porter.ask(Look{"diary"}, 1min);
  auto failed = porter.ask(Look{"torch"}, 1min);
  auto passed_on = porter.ask(Look{"map"}, 1min);
  advance(1s);
  ASSERT_TRUE(refused.is_ready() && failed.is_ready() && passed_on.is_ready());
  EXPECT_EQ(refused.get().error().text(), "private");
  EXPECT_EQ(failed.get().error().text(), "may_have_run (stopped): the actor crashed: fire");
  EXPECT_EQ(passed_on.get().value(), "the map");
}

}  // namespace
}  // namespace troupe::actors

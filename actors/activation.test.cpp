#include "actors/activation.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <stdexcept>
#include <utility>

#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

struct KeepAsker {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(KeepAsker)
};
struct StashNote {
  TROUPE_MESSAGE(StashNote)
};

class Hoarder : public Actor {
 public:
  using Protocol = actors::Protocol<KeepAsker, StashNote>;
  explicit Hoarder(bool fails) : fails_(fails) {}
  void on_start() override {
    if (fails_) {
      throw std::runtime_error{"no start"};
    }
  }
  void on(const KeepAsker& /*message*/, ReplyTo<std::int64_t> reply) { reply_ = std::move(reply); }
  void on(const StashNote& note) { (void)stash(note); }

 private:
  bool fails_;
  ReplyTo<std::int64_t> reply_;
};

class ActivationTest : public troupe::testing::SteppedTest {
 protected:
  /// As a node's hosting does.
  ActorRef<Hoarder> hoarder(bool fails = false) {
    return system.spawn<Hoarder>({.name = "hoarder", .epoch = 1}, fails).value();
  }
  void in_turn(const AnyRef& actor, const std::function<void(Activation)>& function) {
    bool has_run = false;
    system.run_in_turn(actor.id(), [&] {
      function(Activation::current());
      has_run = true;
    });
    run();
    EXPECT_TRUE(has_run);
  }
};

TEST_F(ActivationTest, LeadsToAnActorOnlyWhileItRuns) {
  EXPECT_FALSE(Activation::current());
  const auto actor = hoarder();
  EXPECT_EQ(actor.tell(StashNote{}), base::Outcome::accepted);
  const Activation running = system.activation_of(actor.id());
  EXPECT_EQ(running.mailbox().messages, 1U);
  in_turn(actor, [&](Activation own) { EXPECT_TRUE(own == running); });
  system.stop(actor);
  run();
  EXPECT_FALSE(system.activation_of(actor.id()));
  EXPECT_FALSE(running.id());
  EXPECT_EQ(running.identity().actor, actor.id());
}

TEST_F(ActivationTest, TellsWhyAStartHasFailed) {
  world.allow_exception("no start");
  in_turn(hoarder(true), [](Activation own) {
    const Activation::Status status = own.status();
    EXPECT_EQ(status.name, "hoarder");
    EXPECT_TRUE(status.is_alive && status.has_failed_start && !status.has_object);
    EXPECT_EQ(status.crash_text, "no start");
  });
}

TEST_F(ActivationTest, TellsWhatTheActorHasNotFinished) {
  const auto actor = hoarder();
  const auto asked = actor.ask(KeepAsker{});
  EXPECT_EQ(actor.tell(StashNote{}), base::Outcome::accepted);
  run();
  in_turn(actor, [](Activation own) {
    const Activation::Backlog backlog = own.backlog();
    EXPECT_EQ(backlog.kept_replies, 1U);
    EXPECT_EQ(backlog.stashed, 1U);
    EXPECT_EQ(backlog.oldest_stashed, "StashNote");
  });
}

}  // namespace
}  // namespace troupe::actors

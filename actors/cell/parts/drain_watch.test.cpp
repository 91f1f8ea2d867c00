#include "actors/cell/parts/drain_watch.hpp"

#include "actors/activation.hpp"
#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

/// Takes its time in the descendant that is so many levels below.
struct Labour {
  std::int64_t ms = 0;
  std::int64_t levels = 0;
  TROUPE_MESSAGE(Labour, ms, levels)
};

class Labourer : public Actor {
 public:
  using Protocol = actors::Protocol<Labour>;
  static constexpr bool reentrant = true;
  explicit Labourer(int* done) : done_(done) {}
  Task<> on(Labour m) {
    if (m.levels > 0) {
      (void)spawn<Labourer>({}, done_).value().tell(Labour{m.ms, m.levels - 1});
      co_return;
    }
    co_await delay(m.ms * 1ms);
    ++*done_;
  }

 private:
  int* done_;
};

class DrainWatchTest : public testing::SteppedTest {
 protected:
  void tell(Labour labour) {
    ASSERT_EQ(actor.tell(labour), base::Outcome::accepted);
    run();
  }
  void in_turn(const std::function<void(Activation)>& function) {
    system.run_in_turn(actor.id(), [&] { function(Activation::current()); });
    run();
  }
  /// Expires when the actor is quiet.
  std::weak_ptr<void> watch() {
    const auto token = std::make_shared<int>();
    in_turn([&](Activation self) { self.release_when_quiet({}, token); });
    return token;
  }

  int done = 0;
  ActorRef<Labourer> actor = spawn<Labourer>({}, &done);
};

TEST_F(DrainWatchTest, ReportsTheEndOfTheLastHandlerAndPollsForNone) {
  tell({1'000});
  const std::size_t timers = system.timers().size();
  const auto busy = watch();
  advance(999ms);
  EXPECT_FALSE(busy.expired());
  EXPECT_EQ(system.timers().size(), timers);
  advance(1ms);
  EXPECT_TRUE(busy.expired());
}

TEST_F(DrainWatchTest, WaitsForTheWorkOfAllDescendantsAndCountsIt) {
  tell({500, 1});
  tell({1'000, 3});
  const auto busy = watch();
  in_turn([](Activation self) { EXPECT_EQ(self.open_work({}).of_children, 2U); });
  advance(990ms);
  EXPECT_FALSE(busy.expired());
  advance(50ms);
  EXPECT_TRUE(busy.expired());
  EXPECT_EQ(done, 2);
}

TEST_F(DrainWatchTest, AsksItsChildrenAgainAfterAnAdmittedMessage) {
  tell({0, 1});
  in_turn([](Activation self) { self.hold([](const MessageBlock&, bool) { return true; }); });
  const auto before = watch();
  advance(100ms);
  ASSERT_TRUE(before.expired());
  tell({500, 1});
  const auto busy = watch();
  advance(490ms);
  EXPECT_FALSE(busy.expired());
}

TEST_F(DrainWatchTest, AdmitsAMessageThatArrivesOnlyWhileAHandlerMayNeedIt) {
  tell({1'000});
  in_turn([](Activation self) { self.hold([](const MessageBlock&, bool) { return true; }); });
  advance(100ms);
  tell({1});
  advance(100ms);
  EXPECT_EQ(done, 1);
  advance(1s);
  tell({1});
  advance(100ms);
  EXPECT_EQ(done, 2);
  in_turn([](Activation self) { self.admit([](const MessageBlock&) { return true; }); });
  advance(100ms);
  EXPECT_EQ(done, 3);
}

}  // namespace
}  // namespace troupe::actors

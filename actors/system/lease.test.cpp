#include "actors/system/lease.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "actors/system/system_core.hpp"
#include "actors/testing/stepped_test.hpp"
#include "actors/testing/test_actors.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace testing;

/// Logs what runs, and when it ends.
class Clerk : public Actor {
 public:
  using Protocol = actors::Protocol<Note, Wait>;
  explicit Clerk(std::string* log) : log_(log) {}
  void on_start() override { *log_ += "start "; }
  void on_stop(ExitReason) override { *log_ += "stop "; }
  void on(const Note&) { *log_ += "note "; }
  Task<> on(Wait) {
    co_await delay(1s);
    *log_ += "waited ";
  }

 private:
  std::string* log_;
};

/// Passes notes to a child.
class Chief : public Actor {
 public:
  using Protocol = actors::Protocol<Note>;
  explicit Chief(std::string* log) : clerk_(spawn<Clerk>({}, log).value()) {}
  void on(const Note& m) { EXPECT_EQ(clerk_.tell(m), base::Outcome::accepted); }

 private:
  ActorRef<Clerk> clerk_;
};

class LeaseTest : public SteppedTest {
 protected:
  LeaseTest() { lease().renew(now() + 3s); }
  base::TimePoint now() const { return world.now(); }
  Lease& lease() { return system.core().lease(); }
  /// As a node's hosting does, which has checked the name.
  ActorRef<Clerk> named_clerk() {
    return system.spawn<Clerk>({.name = "clerk", .epoch = 7}, &log).value();
  }
  std::string take_log() {
    run();
    return std::exchange(log, {});
  }
  std::string log;
};

TEST_F(LeaseTest, NamedActorsPauseWithoutItAndGoOnAfterwards) {
  const auto clerk = named_clerk();
  const auto other = spawn<Clerk>({}, &log);
  EXPECT_EQ(take_log(), "start start ");
  EXPECT_EQ(clerk.tell(Wait{}), base::Outcome::accepted);
  run();
  advance(3s);
  EXPECT_EQ(take_log(), "waited ");
  EXPECT_EQ(clerk.tell(Note{}), base::Outcome::accepted);
  EXPECT_EQ(clerk.tell(Wait{}), base::Outcome::accepted);
  EXPECT_EQ(take_log(), "");
  EXPECT_EQ(other.tell(Note{}), base::Outcome::accepted);
  EXPECT_EQ(take_log(), "note ");
  lease().renew(now() + 3s);
  EXPECT_EQ(take_log(), "note ");
  advance(1s);
  EXPECT_EQ(take_log(), "waited ");
}

TEST_F(LeaseTest, WaitingCoroutinesPauseToo) {
  const auto clerk = named_clerk();
  run();
  advance(2500ms);
  EXPECT_EQ(clerk.tell(Wait{}), base::Outcome::accepted);
  EXPECT_EQ(take_log(), "start ");
  advance(1s);
  EXPECT_EQ(take_log(), "");
  lease().renew(now() + 3s);
  EXPECT_EQ(take_log(), "waited ");
}

TEST_F(LeaseTest, ChildrenActUnderTheNameOfTheirParent) {
  const auto chief = spawn<Chief>({.name = "chief", .epoch = 7}, &log);
  EXPECT_EQ(chief.tell(Note{}), base::Outcome::accepted);
  EXPECT_EQ(take_log(), "start note ");
  advance(3s);
  EXPECT_EQ(chief.tell(Note{}), base::Outcome::accepted);
  EXPECT_EQ(take_log(), "");
  lease().end_life();
  EXPECT_EQ(take_log(), "");
  EXPECT_EQ(chief.tell(Note{}), base::Outcome::stopped);
}

TEST_F(LeaseTest, ActorsThatLostTheirNameEndWithoutAnotherWord) {
  const auto idle = named_clerk();
  const auto paused = named_clerk();
  run();
  advance(3s);
  EXPECT_EQ(paused.tell(Note{}), base::Outcome::accepted);
  EXPECT_EQ(take_log(), "start start ");
  lease().end_life();
  system.stop(idle);
  const auto next = named_clerk();
  EXPECT_EQ(take_log(), "");
  EXPECT_EQ(idle.tell(Note{}), base::Outcome::stopped);
  EXPECT_EQ(paused.tell(Note{}), base::Outcome::stopped);
  EXPECT_EQ(next.tell(Note{}), base::Outcome::accepted);
  lease().renew(now() + 3s);
  EXPECT_EQ(take_log(), "start note ");
}

TEST_F(LeaseTest, SystemStopsWithoutIt) {
  const auto clerk = named_clerk();
  run();
  advance(3s);
  EXPECT_EQ(clerk.tell(Note{}), base::Outcome::accepted);
  EXPECT_EQ(take_log(), "start ");
  bool has_stopped = false;
  system.stop_all([&] { has_stopped = true; });
  EXPECT_EQ(take_log(), "");
  EXPECT_TRUE(has_stopped);
}

}  // namespace
}  // namespace troupe::actors

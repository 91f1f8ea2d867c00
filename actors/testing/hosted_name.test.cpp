#include "actors/testing/hosted_name.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

#include "actors/testing/test_system.hpp"

namespace troupe::testing::hosted {
namespace {

using namespace std::chrono_literals;

struct Put {
  using Reply = int;
  int digit = 0;
  TROUPE_MESSAGE(Put, digit)
};
struct Close {
  TROUPE_MESSAGE(Close)
};
struct Credit {
  TROUPE_MESSAGE(Credit)
};
/// Delivers to another till, and stops before that has arrived.
struct PayAndClose {
  TROUPE_MESSAGE(PayAndClose)
};

class Till : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Put, Close, Credit, PayAndClose>;
  explicit Till(int* starts) {
    ++*starts;
    if (key() == "broken") {
      throw std::runtime_error{"no power"};
    }
  }
  int on(const Put& m) { return number_ = 10 * number_ + m.digit; }
  void on(const Close&) { stop(); }
  void on(const Credit&) { ++number_; }
  void on(const PayAndClose&) {
    deliver(find<Till>("till", 2), Credit{});
    stop();
  }
  void on(const actors::Undelivered&) { ADD_FAILURE(); }

 private:
  int number_ = 0;
  TROUPE_STATE(number_)
};

class HostedNameTest : public ::testing::Test {
 protected:
  HostedNameTest() { system.host<Till>("till/*", {}, &starts); }
  int starts = 0;
  TestSystem system;
};

TEST_F(HostedNameTest, KeepsStateMessagesAndReferencesThroughStopAndSleep) {
  const auto till = system.find<Till>("till", 1);
  (void)till.tell(Put{1});
  (void)till.tell(Close{});
  (void)till.tell(Put{2});
  EXPECT_EQ(system.ask(till, Put{3}).value(), 123);
  system.stop(till);
  EXPECT_EQ(system.ask(till, Put{4}).value(), 1234);
  system.advance(11min);
  EXPECT_EQ(system.ask(till, Put{5}).value(), 12345);
  EXPECT_EQ(starts, 4);
}

TEST_F(HostedNameTest, RunsAStartedNameAgainUntilItIsStopped) {
  actors::Names& names = *system.system().core().names();
  (void)names.start<Till>("till", 1).tell(Close{});
  system.advance(1s);
  EXPECT_EQ(starts, 2);
  names.stop("till/1");
  system.advance(1min);
  EXPECT_EQ(starts, 2);
}

TEST_F(HostedNameTest, DeliversOnceAlthoughTheSenderStops) {
  for (int i = 0; i < 3; ++i) {
    (void)system.find<Till>("till", 1).tell(PayAndClose{});
  }
  system.advance(1s);
  EXPECT_EQ(system.ask(system.find<Till>("till", 2), Put{0}).value(), 30);
}

TEST_F(HostedNameTest, TellsOfAFailedStartAndGivesUpInTheEnd) {
  system.allow_exception("no power");
  const auto till = system.find<Till>("till", "broken");
  (void)till.tell(Close{});
  EXPECT_EQ(system.ask(till, Put{}).error().reason, "'till/broken' could not start: no power");
  system.advance(1h);
  EXPECT_EQ(starts, 7 * 4);
}

}  // namespace
}  // namespace troupe::testing::hosted

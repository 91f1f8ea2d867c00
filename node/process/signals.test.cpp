#include "node/process/signals.hpp"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <thread>

namespace troupe::node {
namespace {

TEST(SignalWait, ReturnsTheSignal) {
  for (const int number : {SIGTERM, SIGINT, SIGHUP}) {
    SignalWait signals;
    ::kill(::getpid(), number);
    EXPECT_EQ(signals.wait(), number);
  }
}

TEST(SignalWait, ReturnsZeroWhenWokenByAnotherThread) {
  SignalWait signals;
  std::thread other{[&] { signals.wake(); }};
  EXPECT_EQ(signals.wait(), 0);
  other.join();
}

TEST(SignalWait, ReturnsAtOnceAfterAnEarlierWakeUp) {
  SignalWait signals;
  signals.wake();
  EXPECT_EQ(signals.wait(), 0);
  EXPECT_EQ(signals.wait(), 0);
}

TEST(SignalWait, EndsAllWaitsWithOneSignal) {
  SignalWait first;
  SignalWait second;
  ::kill(::getpid(), SIGTERM);
  EXPECT_EQ(first.wait(), SIGTERM);
  EXPECT_EQ(second.wait(), SIGTERM);
}

TEST(SignalWait, LeavesTheSignalsOfAChildToTheChild) {
  // The second way runs no handler of fork(), as if the signal had come before those.
  for (const bool is_forked : {true, false}) {
    for (const int number : {SIGTERM, SIGINT, SIGHUP}) {
      SignalWait signals;
      const auto child =
          is_forked ? ::fork() : static_cast<pid_t>(::syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0));
      if (child == 0) {
        struct sigaction present {};
        ::sigaction(number, nullptr, &present);
        if (!is_forked || present.sa_handler == SIG_DFL) {
          ::kill(::getpid(), number);
        }
        ::_exit(0);
      }
      int status = 0;
      ASSERT_EQ(::waitpid(child, &status, 0), child);
      EXPECT_TRUE(::testing::KilledBySignal(number)(status)) << number << ": " << status;
    }
  }
}

TEST(SignalWaitDeathTest, ASecondSignalEndsTheProgramAtOnce) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        SignalWait signals;
        ::raise(SIGTERM);
        (void)signals.wait();
        ::raise(SIGINT);
      },
      ::testing::ExitedWithCode(130), "");
}

TEST(SignalWaitDeathTest, ToleratesSeveralHangUps) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        SignalWait signals;
        ::raise(SIGHUP);
        ::raise(SIGHUP);
        ::_exit(signals.wait());
      },
      ::testing::ExitedWithCode(SIGHUP), "");
}

TEST(SignalWaitDeathTest, KeepsIgnoringHangUpsUnderNohup) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        ::signal(SIGHUP, SIG_IGN);
        SignalWait signals;
        ::raise(SIGHUP);
        ::raise(SIGINT);
        ::_exit(signals.wait());
      },
      ::testing::ExitedWithCode(SIGINT), "");
}

TEST(SignalWaitDeathTest, RestoresTheSignalHandlers) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  for (const int number : {SIGTERM, SIGINT, SIGHUP}) {
    EXPECT_EXIT(
        {
          { SignalWait signals; }
          ::raise(number);
        },
        ::testing::KilledBySignal(number), "");
  }
}

}  // namespace
}  // namespace troupe::node

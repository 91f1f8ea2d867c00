#include "actors/scheduler/blocking_threads.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <latch>
#include <memory>
#include <thread>

namespace troupe::actors {
namespace {

TEST(BlockingThreads, RunsAllWorkAtOnce) {
  std::latch all_run{3};
  std::latch all_done{3};
  BlockingThreads threads;
  EXPECT_EQ(threads.thread_count(), 0U);
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(threads.start(
        {.call = [&] { all_run.arrive_and_wait(); }, .done = [&] { all_done.count_down(); }}));
  }
  all_done.wait();
  EXPECT_EQ(threads.thread_count(), 3U);
}

TEST(BlockingThreads, WorkThatFollowsOtherWorkTakesItsThread) {
  std::latch ended{1};
  BlockingThreads threads;
  const auto start_next = [&] {
    EXPECT_TRUE(threads.start({.call = [] {}, .done = [&] { ended.count_down(); }}));
  };
  ASSERT_TRUE(threads.start({.call = [] {}, .done = start_next}));
  ended.wait();
  EXPECT_EQ(threads.thread_count(), 1U);
}

TEST(BlockingThreads, AnIdleThreadEndsAndAnotherTakesLaterWork) {
  std::atomic<int> done{0};
  BlockingThreads threads{std::chrono::milliseconds{1}};
  for (int round = 1; round <= 2; ++round) {
    ASSERT_TRUE(threads.start({.call = [] {}, .done = [&] { ++done; }}));
    while (threads.thread_count() > 0) {
      std::this_thread::yield();
    }
    EXPECT_EQ(done, round);
  }
}

TEST(BlockingThreads, LeavesACallThatHangsBehindAndNeverReportsItsEnd) {
  const auto gate = std::make_shared<std::latch>(2);
  const auto release = std::make_shared<std::latch>(1);
  auto done = std::make_shared<std::promise<void>>();
  std::future<void> end = done->get_future();
  {
    BlockingThreads threads;
    const auto hang = [gate, release] {
      gate->count_down();
      release->wait();
    };
    ASSERT_TRUE(
        threads.start({.call = hang, .done = [done = std::move(done)] { done->set_value(); }}));
    gate->arrive_and_wait();
    threads.close();
    EXPECT_FALSE(threads.start({.call = [] {}, .done = [] {}}));
  }
  release->count_down();
  EXPECT_THROW(end.get(), std::future_error);  // the work was destroyed without done()
}

}  // namespace
}  // namespace troupe::actors

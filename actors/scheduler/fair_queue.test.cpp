#include "actors/scheduler/fair_queue.hpp"

#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <map>

#include "actors/testing/calls.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct FairQueues : ::testing::Test {
  using Class = Turn::Class;

  Runnable* add(Class work, base::Duration left = base::Duration::max()) {
    Runnable& runnable = all.emplace_back([] { return Runnable::After::idle; });
    queue.push({.runnable = &runnable, .work = {work, base::later(now, left)}});
    return &runnable;
  }
  FairQueue::Entry run(base::Duration time = 1ms) {
    const FairQueue::Taken taken = queue.pop(now).value_or(FairQueue::Taken{});
    queue.finish(taken, time);
    return taken.entry;
  }
  void give_control_message(const Runnable* to) {
    for (FairQueue::Entry entry : queue.take_from(Class::control)) {
      entry.update(entry.runnable == to ? Runnable::NextWork{Class::control} : entry.work);
      queue.push(entry);
    }
  }
  void again(FairQueue::Entry entry, Class next) {
    entry.follow_turn({next});
    queue.push(entry);
  }

  std::deque<testing::Calls> all;
  FairQueue queue{1};
  base::TimePoint now{1h};
};

TEST_F(FairQueues, AClassIsFirstInFirstOut) {
  const std::array added{add(Class::asks), add(Class::asks), add(Class::asks)};
  for (int turn = 0; turn < 9; ++turn) {
    const FairQueue::Entry entry = run();
    EXPECT_EQ(entry.runnable, added.at(static_cast<std::size_t>(turn % 3)));
    again(entry, Class::asks);
  }
}

TEST_F(FairQueues, ClassesShareTheTimeWhateverTheirNumbersAndTurns) {
  const std::map<Class, base::Duration> turns{
      {Class::control, 100us}, {Class::tells, 50ms}, {Class::asks, 1ms}};
  add(Class::control);
  add(Class::asks);
  for (int i = 0; i < 300; ++i) {
    add(Class::tells);
  }
  std::map<Class, base::Duration> served;
  while (served[Class::tells] < 5s) {
    const FairQueue::Taken taken = queue.pop(now).value_or(FairQueue::Taken{});
    const Class work = taken.entry.work.work_class;
    queue.finish(taken, turns.at(work));
    served[work] += turns.at(work);
    again(taken.entry, work);
  }
  EXPECT_GE(served[Class::control], 4900ms);
  EXPECT_GE(served[Class::asks], 4900ms);
  EXPECT_LE(served[Class::asks], 5100ms);
}

TEST_F(FairQueues, AnIdleClassSavesNoTimeUp) {
  add(Class::asks);
  for (int turn = 0; turn < 1000; ++turn) {
    again(run(), Class::asks);
  }
  add(Class::tells);
  int tells = 0;
  for (int turn = 0; turn < 10; ++turn) {
    const FairQueue::Entry entry = run();
    tells += entry.work.work_class == Class::tells ? 1 : 0;
    again(entry, entry.work.work_class);
  }
  EXPECT_NEAR(tells, 5, 1);
}

TEST_F(FairQueues, AHandlerThatHangsDoesNotLockItsClassOut) {
  add(Class::timers);
  add(Class::asks);
  again(run(1h), Class::timers);
  int turns = 0;
  for (FairQueue::Entry entry = run(50ms); entry.work.work_class == Class::asks && turns < 100;
       entry = run(50ms)) {
    again(entry, Class::asks);
    ++turns;
  }
  EXPECT_EQ(turns, 5);
}

TEST_F(FairQueues, AControlMessagePassesAndTheAskKeepsItsPosition) {
  const std::array added{add(Class::asks), add(Class::asks), add(Class::asks)};
  for (int round = 0; round < 3; ++round) {
    give_control_message(added[1]);
    const FairQueue::Entry entry = run(0ms);
    ASSERT_EQ(entry.runnable, added[1]);
    again(entry, Class::asks);
  }
  for (const Runnable* const next : added) {
    EXPECT_EQ(run().runnable, next);
  }
}

TEST_F(FairQueues, EndlessControlMessagesStarveNoOthers) {
  const Runnable* const busy = add(Class::asks);
  const Runnable* const other = add(Class::control);
  give_control_message(busy);
  for (int round = 0; round < 3; ++round) {
    for (const Runnable* const next : {other, busy}) {
      const FairQueue::Entry entry = run();
      EXPECT_EQ(entry.runnable, next);
      again(entry, Class::control);
    }
  }
}

TEST_F(FairQueues, NoAskBeginsWhileBegunWorkHasAnEarlierDeadline) {
  for (int i = 0; i < 5; ++i) {
    add(Class::continued, 1s);
  }
  const Runnable* const ask = add(Class::asks, 2s);
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(run(50ms).work.work_class, Class::continued);
  }
  EXPECT_EQ(run().runnable, ask);
}

TEST_F(FairQueues, AsksKeepTheirShareBesideBegunWorkThatIsLaterOrOverdue) {
  for (const base::Duration left : {base::Duration{10min}, base::Duration{-1s}}) {
    queue = FairQueue{1};
    for (int i = 0; i < 5; ++i) {
      add(Class::continued, left);
    }
    const Runnable* const ask = add(Class::asks, 2s);
    EXPECT_EQ(run(50ms).work.work_class, Class::continued);
    EXPECT_EQ(run().runnable, ask);
  }
}

TEST_F(FairQueues, LongAsksThatHaveBegunKeepNoLaterOnesOut) {
  for (int i = 0; i < 8; ++i) {
    add(Class::continued, 9min);
  }
  for (int i = 0; i < 100; ++i) {
    add(Class::asks, 10min);
  }
  const base::TimePoint began = now;
  while (queue.size() > 8 && now < began + 1s) {
    const FairQueue::Taken taken = queue.pop(now).value_or(FairQueue::Taken{});
    const bool is_ask = taken.entry.work.work_class == Class::asks;
    const base::Duration time = is_ask ? base::Duration{100us} : base::Duration{10ms};
    queue.finish(taken, time);
    now += time;
    if (!is_ask) {
      add(Class::continued, began + 9min - now);
    }
  }
  EXPECT_LT(now - began, 100ms);
}

TEST_F(FairQueues, QuickAsksWithSlowSequelsBeginAtThePaceOfThose) {
  const auto begin_all_that_may = [this] {
    int begun = 0;
    for (auto taken = queue.pop(now); taken; taken = queue.pop(now), ++begun) {
      queue.finish(*taken, 10us);
    }
    return begun;
  };
  for (int i = 0; i < 10; ++i) {
    add(Class::asks, 5s);
    run(10us);
    add(Class::continued, 5s);
    run(50ms);
    now += 50ms;
  }
  for (int i = 0; i < 100; ++i) {
    add(Class::asks, 5s);
  }
  const int at_once = begin_all_that_may();
  EXPECT_GE(at_once, 2);
  EXPECT_LE(at_once, 5);
  const Runnable* const tell = add(Class::tells);
  EXPECT_EQ(run().runnable, tell);
  now += 3s;
  EXPECT_EQ(begin_all_that_may(), 100 - at_once) << "no sequel has come any more";
}

TEST_F(FairQueues, SequelsThatAreOverdueDoNotPileUp) {
  for (int i = 0; i < 1000; ++i) {
    add(Class::asks, 1h);
  }
  int waiting = 0;
  for (const base::TimePoint end = now + 20s; now < end;) {
    const std::optional<FairQueue::Taken> taken = queue.pop(now);
    const bool is_ask = taken && taken->entry.work.work_class == Class::asks;
    const base::Duration time = taken && !is_ask ? base::Duration{50ms} : base::Duration{10ms};
    if (taken) {
      queue.finish(*taken, time);
      waiting += is_ask ? 1 : -1;
    }
    if (is_ask) {
      add(Class::continued, -1ms);
    }
    now += time;
  }
  EXPECT_LT(waiting, 10);
}

}  // namespace
}  // namespace troupe::actors

#include "actors/rules/supervision.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "base/backoff.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using Action = RestartTracker::Action;

constexpr base::TimePoint start{base::Duration{1000}};

TEST(ExitReason, NamesEveryReason) {
  EXPECT_EQ(to_string(ExitReason::stopped), "stopped");
  EXPECT_EQ(to_string(ExitReason::crashed), "crashed");
  EXPECT_EQ(to_string(ExitReason::killed), "killed");
  EXPECT_EQ(to_string(ExitReason::node_lost), "node_lost");
  EXPECT_EQ(to_string(ExitReason::no_such_actor), "no_such_actor");
}

TEST(RestartTracker, FollowsThePolicyForEachExit) {
  const struct {
    Restart restart;
    ExitReason reason;
    Action action;
  } table[] = {
      {Restart::permanent, ExitReason::stopped, Action::restart},
      {Restart::permanent, ExitReason::crashed, Action::restart},
      {Restart::permanent, ExitReason::killed, Action::restart},
      {Restart::permanent, ExitReason::node_lost, Action::restart},
      {Restart::permanent, ExitReason::no_such_actor, Action::restart},
      {Restart::transient, ExitReason::stopped, Action::stop},
      {Restart::transient, ExitReason::crashed, Action::restart},
      {Restart::transient, ExitReason::killed, Action::restart},
      {Restart::transient, ExitReason::node_lost, Action::restart},
      {Restart::transient, ExitReason::no_such_actor, Action::restart},
      {Restart::temporary, ExitReason::stopped, Action::stop},
      {Restart::temporary, ExitReason::crashed, Action::stop},
      {Restart::temporary, ExitReason::killed, Action::stop},
      {Restart::temporary, ExitReason::node_lost, Action::stop},
      {Restart::temporary, ExitReason::no_such_actor, Action::stop},
  };
  for (const auto& row : table) {
    base::Random random{1};
    RestartTracker tracker{{.restart = row.restart}, start};
    EXPECT_EQ(tracker.on_exit(row.reason, start + 1s, random).action, row.action)
        << static_cast<int>(row.restart) << " " << to_string(row.reason);
  }
}

TEST(RestartTracker, EscalatesOnceTheBudgetIsSpent) {
  base::Random random{1};
  RestartTracker tracker{{.restarts_max = 3, .window = 5s, .jitter = 0.0}, start};
  base::TimePoint now = start;
  for (const base::Duration delay : {100ms, 200ms, 400ms}) {
    const auto decision = tracker.on_exit(ExitReason::crashed, now, random);
    EXPECT_EQ(decision.action, Action::restart);
    EXPECT_EQ(decision.delay, delay);
    now += delay + 10ms;
  }
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, now, random).action, Action::escalate);
}

TEST(RestartTracker, ForgetsRestartsThatLeftTheWindow) {
  base::Random random{1};
  RestartTracker tracker{{.restarts_max = 1, .window = 5s}, start};
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start, random).action, Action::restart);
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start + 5s, random).action, Action::restart);
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start + 9s, random).action, Action::escalate);
}

TEST(RestartTracker, EscalatesAtOnceWithoutABudget) {
  base::Random random{1};
  RestartTracker tracker{{.restarts_max = 0}, start};
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start, random).action, Action::escalate);
}

TEST(RestartTracker, NeverEscalatesWithAnUnlimitedBudget) {
  base::Random random{1};
  RestartTracker tracker{
      {.restarts_max = RestartPolicy::restarts_unlimited, .backoff_max = 1s, .jitter = 0.0}, start};
  for (int i = 0; i < 1000; ++i) {
    EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start, random).action, Action::restart);
  }
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start, random).delay, 1s);
}

TEST(RestartTracker, ResetsTheBackoffAfterAStableTime) {
  base::Random random{1};
  RestartTracker tracker{{.restarts_max = 10, .jitter = 0.0, .stable_after = 10s}, start};
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start, random).delay, 100ms);
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start + 200ms, random).delay, 200ms);
  // The child restarted at 400 ms, so it is stable from 10,400 ms on.
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start + 10'399ms, random).delay, 400ms);
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start + 20'799ms, random).delay, 100ms);
}

TEST(RestartTracker, DoesNotCountTheLossOfANode) {
  base::Random random{1};
  RestartTracker tracker{{.restarts_max = 1, .jitter = 0.0}, start};
  for (int i = 0; i < 20; ++i) {
    const auto decision = tracker.on_exit(ExitReason::node_lost, start, random);
    EXPECT_EQ(decision.action, Action::restart);
    EXPECT_EQ(decision.delay, 0s);
  }
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start, random).delay, 100ms);
}

TEST(RestartTracker, BacksOffOnlyForTheFailuresOfTheActorItself) {
  base::Random random{1};
  RestartTracker tracker{{.jitter = 0.0}, start};
  base::TimePoint now = start;
  const auto wait_after = [&](FailureCause cause) {
    return tracker.on_exit(ExitReason::crashed, now += 3s, random, cause).delay;
  };
  for (const base::Duration own : {100ms, 200ms, 400ms, 800ms}) {
    EXPECT_EQ(wait_after(FailureCause::caller), 100ms);
    EXPECT_EQ(wait_after(FailureCause::caller_in_a_queue), 0ms);
    EXPECT_EQ(wait_after(FailureCause::itself), own);
  }
}

/// The rule of release 0.3.0 with the defaults: each failure has its full backoff.
struct FullBackoff {
  RestartTracker::Decision on_exit(ExitReason, base::TimePoint now, base::Random& random,
                                   FailureCause) {
    if (std::ranges::count_if(restarts, [&](auto time) { return now - time < 5s; }) >= 3) {
      return {Action::escalate};
    }
    restarts.push_back(now);
    in_a_row = now - alive_since >= 10s ? 1 : in_a_row + 1;
    alive_since = now + base::Backoff{}.delay(in_a_row, random);
    return {Action::restart, alive_since - now};
  }

  std::vector<base::TimePoint> restarts;
  base::TimePoint alive_since = start;
  std::uint32_t in_a_row = 0;
};

/// Bad messages come by the clock, or a while after the last one has failed. Some starts fail.
template <class Rule>
int failures_survived(Rule rule, std::uint64_t seed) {
  base::Random callers{seed};
  base::Random jitter{seed + 1};
  const bool waits_for_answers = callers.chance(0.5);
  const std::uint64_t gap_ms_max = 500U << callers.below(7);
  base::TimePoint sent = start;
  base::TimePoint failed = start;
  base::TimePoint restarted = start;
  int failures = 0;
  for (; failures < 60; ++failures) {
    const auto cause = static_cast<FailureCause>(callers.chance(0.1) ? 0 : 1 + callers.below(2));
    if (cause != FailureCause::itself) {
      const std::chrono::milliseconds gap{callers.chance(0.3) ? 0 : callers.below(gap_ms_max)};
      sent = (waits_for_answers ? failed : sent) + gap;
    }
    failed = std::max(sent, restarted);
    const auto decision = rule.on_exit(ExitReason::crashed, failed, jitter, cause);
    if (decision.action == Action::escalate) {
      break;
    }
    restarted = failed + decision.delay;
  }
  return failures;
}

TEST(RestartTracker, NeverEscalatesSoonerThanWithTheFullBackoff) {
  int escalations = 0;
  for (std::uint64_t seed = 1; seed <= 5'000; ++seed) {
    const int survived = failures_survived(RestartTracker{{}, start}, seed);
    ASSERT_GE(survived, failures_survived(FullBackoff{}, seed)) << "seed " << seed;
    escalations += survived < 60 ? 1 : 0;
  }
  EXPECT_GT(escalations, 1'000) << "the limit of restarts still holds";
}

TEST(WorkerRestarts, KeepTheirDefaultsForTheFieldsThatAPolicyLeavesOut) {
  RestartPolicy expected = worker_restarts({});
  EXPECT_EQ(expected.restart, Restart::permanent);
  EXPECT_EQ(expected.restarts_max, RestartPolicy::restarts_unlimited);
  expected.backoff_max = 5s;
  EXPECT_EQ(worker_restarts({.backoff_max = 5s}), expected);
  const RestartPolicy as_others{
      .restart = Restart::permanent, .restarts_max = 3, .backoff_min = 100ms, .backoff_max = 10s};
  EXPECT_EQ(worker_restarts(as_others), as_others);
  EXPECT_EQ(worker_restarts({.backoff_min = 2s}).backoff_max, 2s);
}

TEST(RestartTracker, TheDefaultOfTheLongestWaitDoesNotCutTheFirstOne) {
  base::Random random{3};
  RestartTracker tracker{{.backoff_min = 30s, .jitter = 0.0}, start};
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start, random).delay, 30s);
}

TEST(RestartTracker, AShortLongestWaitCutsTheDefaultOfTheFirstOne) {
  base::Random random{3};
  RestartTracker tracker{{.backoff_max = 10ms, .jitter = 0.0}, start};
  EXPECT_EQ(tracker.on_exit(ExitReason::crashed, start, random).delay, 10ms);
}

TEST(RestartTracker, WaitsVaryAtRandom) {
  base::Random random{3};
  RestartTracker one{{}, start};
  RestartTracker other{{}, start};
  const base::Duration first = one.on_exit(ExitReason::crashed, start, random).delay;
  const base::Duration second = other.on_exit(ExitReason::crashed, start, random).delay;
  EXPECT_NE(first, second);
  EXPECT_GE(first, 80ms);
  EXPECT_LE(first, 120ms);
}

}  // namespace
}  // namespace troupe::actors

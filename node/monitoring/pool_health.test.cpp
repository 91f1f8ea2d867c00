#include "node/monitoring/pool_health.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

TEST(PoolHealth, IsTheWorstOfItsCauses) {
  struct Row {
    const char* health;
    control::ReceiverLoad load;
    std::vector<control::RunningJob> runs{};
    bool is_partial = false;
  };
  const control::RunningJob quiet{.quiet_ms = 90'000};
  const control::PoolRule pause{.paused_since = base::WallTime{}};
  for (Row row : std::vector<Row>{
           {"idle", {.scheduled = 3, .blocked = 1}},
           {"working", {.waiting = 1, .oldest_ms = 99'000, .oldest_waiting_ms = 500}},
           {"stalled", {.waiting = 1, .failed = 1, .oldest_waiting_ms = 11'000}},
           {"unknown", {.waiting = 1, .oldest_waiting_ms = 11'000}, {}, true},
           {"backlog", {.waiting = 1, .oldest_waiting_ms = 400'000, .has_recent_end = true}},
           {"paused", {.waiting = 1, .rule = pause, .oldest_waiting_ms = 400'000}},
           {"paused", {.paused = 1}},
           {"working", {.running = 1, .paused = 1}},
           {"stalled", {.waiting = 1, .running = 2}, {quiet, {}}},
           {"no progress", {.waiting = 1, .running = 3}, {quiet, {}, {}}},
           {"working", {.waiting = 1, .running = 1, .typical_ms = 80'000}, {quiet}},
           {"no progress", {}, {{.quiet_ms = 11'000, .is_stopping = true}}},
           {"stuck", {.behind_failure = 1, .failed = 1}},
           {"failed", {.failing = 1, .failed = 1}},
           {"quarantine", {.failing = 1, .quarantined = {"n2"}}},
           {"failing", {.running = 1, .has_recent_failure = true}}}) {
    row.load.is_pool = true;
    judge_health(row.load, row.runs, row.is_partial);
    EXPECT_EQ(row.load.health, row.health);
  }
}

}  // namespace
}  // namespace troupe::node

#include "node/control/conditions.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

constexpr base::TimePoint judged_at = base::TimePoint{} + 1h;

actors::BusyActor stuck_for(base::Duration time) {
  return {.type = "Miner", .duration = time};
}

TEST(Conditions, FollowFromTheSymptoms) {
  using enum ConditionCode;
  const std::vector<std::pair<Symptoms, std::string>> cases{
      {{}, "live ready"},
      {{.texts = {{joining, "not joined yet"}}}, "live joining"},
      {{.texts = {{names_down, "'app/db'"}}}, "live ready names_down"},
      {{.shortage = "no pipe"}, "live ready process_shortage"},
      {{.texts = {{old_member, "n2 runs a release before 0.6.0"}}}, "live ready old_member"},
      {{.texts = {{store_distant, "2400 ms"}}}, "live ready store_distant"},
      {{.texts = {{unsteady, "twice"}}}, "live unsteady"},
      {{.texts = {{starts_failing, "actors fail to start"}}}, "live ready starts_failing"},
      {{.texts = {{crashing, "actors keep crashing"}}}, "live ready crashing"},
      {{.texts = {{commits_lost, "went back"}}}, "live ready commits_lost"},
      {{.texts = {{keys_ignored, "the old keys stay"}}}, "live ready keys_ignored"},
      {{.texts = {{link_breaking, "to n2 5 times"}}}, "live ready link_breaking"},
      {{.texts = {{work_unreadable, "a reminder"}}}, "live ready work_unreadable"},
      {{.left_threads = 31}, "live ready jobs_stuck"},
      {{.quarantined = {{"renderers", {"n2"}}}}, "live ready quarantine"},
      {{.left_threads = 32}, " hanging jobs_stuck"},
      {{.is_leaving = true, .pause = "away"}, "live leaving paused"},
      {{.store = {.oldest_since = judged_at - 900ms}}, "live ready"},
      {{.store = {.oldest_since = judged_at - 3s}}, "live ready store_slow"},
      {{.store = {.oldest_since = judged_at - 30min}}, "live store_failing"},
      {{.store = {.problem = "full", .failing_since = judged_at}}, "live ready store_failing"},
      {{.store = {.problem = "full", .failing_since = judged_at - 1s}}, "live store_failing"},
      {{.store = {.old_snapshot = "a report"}}, "live ready old_snapshot"},
      {{.store = {.damaged = 1, .damage = "wrong checksum"}}, "live ready store_damaged"},
      {{.busy = {stuck_for(5min)}, .workers = 2}, "live ready workers_stuck"},
      {{.busy = {stuck_for(5min), stuck_for(10s)}, .workers = 2}, "live workers_stuck"},
      {{.busy = {stuck_for(5min), stuck_for(1min)}, .workers = 2}, " hanging workers_stuck"},
      {{.busy = {{.kind = actors::BusyActor::Kind::blocked, .duration = 5min}}, .workers = 1},
       "live ready"},
      {{.overload = "by memory", .stuck_since = judged_at - 29s}, "live ready overloaded"},
      {{.overload = "by memory", .stuck_since = judged_at - 30s}, "live overloaded"},
      {{.heartbeat = judged_at - 9s}, "live ready"},
      {{.heartbeat = judged_at - 10s}, " hanging"},
  };
  for (const auto& [symptoms, expected] : cases) {
    const control::HealthReply health = Conditions{symptoms, judged_at, {}}.health();
    std::string seen = std::string{health.live ? "live" : ""} + (health.ready ? " ready" : "");
    for (const control::Condition& condition : health.conditions) {
      seen += " " + condition.code;
    }
    EXPECT_EQ(seen, expected);
  }
}

TEST(Conditions, TellTheSpanOfALossForADay) {
  const registry::LostCommits lost{base::WallTime{1500ms}, base::WallTime{8500ms}, 1};
  EXPECT_NE(lost_commits_text(lost, base::WallTime{24h})
                .find("between 1970-01-01T00:00:01Z and 1970-01-01T00:00:09Z"),
            std::string::npos);
  EXPECT_EQ(lost_commits_text(lost, base::WallTime{24h + 9s}), "");
}

TEST(Conditions, KeepTheirBeginningWhileTheyLast) {
  const Conditions first{{.store = {.oldest_since = judged_at - 2s}}, judged_at, {}};
  const Conditions second{{.store = {.oldest_since = judged_at + 1s}}, judged_at + 3s, first};
  EXPECT_EQ(second.health().conditions.at(0).since_ms, 5'000);
}

}  // namespace
}  // namespace troupe::node

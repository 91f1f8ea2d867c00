#include "jobs/batch/batch_gate.hpp"

#include <gtest/gtest.h>

#include "jobs/batch/batch_fields.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using State = BatchStanding::State;

constexpr base::WallTime submitted{1'000h};

TEST(BatchGate, OpensWhenItsTimeHasComeAndAllBeforeItHaveSucceeded) {
  BatchGate gate = BatchGate::of({.delay = 1h, .start_within = 5s, .after = {"a", "b"}}, submitted);
  EXPECT_FALSE(gate.note({"a", {.state = State::succeeded, .round = 2}}, false, submitted));
  EXPECT_FALSE(gate.note({"c", {.state = State::succeeded, .round = 2}}, false, submitted));
  gate.open_if_due(submitted + 2h);
  EXPECT_EQ(std::tuple(gate.state(), gate.deadline()), std::tuple("blocked", base::WallTime{}));
  EXPECT_FALSE(gate.note({"b", {.state = State::succeeded, .round = 2}}, false, submitted + 1min));
  gate.open_if_due(submitted + 59min);
  EXPECT_EQ(gate.state(), "scheduled");
  gate.open_if_due(submitted + 3h);
  EXPECT_EQ(std::tuple(gate.state(), gate.deadline()), std::tuple("started", submitted + 1h + 5s));
}

TEST(BatchGate, HeedsNoClockWithoutADelay) {
  BatchGate gate = BatchGate::of({.start_within = 5s, .after = {"a"}}, submitted + 2h);
  EXPECT_FALSE(gate.note({"a", {.state = State::succeeded, .round = 2}}, false, submitted));
  gate.open_if_due(submitted);
  EXPECT_EQ(std::tuple(gate.state(), gate.deadline()), std::tuple("started", submitted + 5s));
}

TEST(BatchGate, IgnoresOldNewsAndTakesEachCancelOnce) {
  BatchGate gate = BatchGate::of({.after = {"a"}}, submitted);
  const auto note = [&](State state, std::uint64_t round, std::uint64_t cancelled_in = 0) {
    return gate.note({"a", {.state = state, .round = round, .cancelled_in = cancelled_in}}, false,
                     submitted);
  };
  EXPECT_FALSE(note(State::working, 5));
  EXPECT_FALSE(note(State::cancelled, 4, 4));
  EXPECT_EQ(gate.obstacle(), "");
  EXPECT_TRUE(note(State::cancelled, 6, 6));
  EXPECT_FALSE(note(State::cancelled, 7, 6));
  EXPECT_TRUE(note(State::cancelled, 10, 9)) << "it has missed the retry between the two";
  EXPECT_EQ(gate.start().awaited.at(0).state, "cancelled");
}

TEST(BatchGate, RevealsTheInputsThatWereStoredAsHidden) {
  BatchFields batch{.status = {.size = 3},
                    .inputs = {.begin = 3, .end = 3},
                    .gate = BatchGate{.hides_inputs = true}};
  EXPECT_EQ(std::tuple(batch.first_input(), batch.paged_jobs()), std::tuple(0U, 3U));
  batch.reveal_inputs();
  EXPECT_EQ(std::tuple(batch.inputs.begin, batch.paged_jobs()), std::tuple(0U, 3U));
}

}  // namespace
}  // namespace troupe::node

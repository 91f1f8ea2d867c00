#include "node/migration/pinned_slots.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

class PinnedSlotsTest : public ::testing::Test {
 protected:
  using Answer = PinnedSlots::Answer;
  using Names = std::vector<std::string>;
  static constexpr Answer at_rest{};
  static constexpr Answer at_work{actors::Tie::work};
  static constexpr Answer stalled{actors::Tie::work, true};
  static constexpr Answer with_timer{actors::Tie::timer};

  Pins inspect(const PinnedSlots::Answers& answers) {
    return pinned.note_inspection("s", answers, now);
  }
  void attempt(const std::string& slot, const PinnedSlots::Answers& answers) {
    pinned.note_attempt(slot, pinned.note_inspection(slot, answers, now), now);
  }
  void fail_for_work_of_a() {
    attempt("s", {{"a", at_work}});
    pinned.note_unfinished("s", {{"a", base::ActorId{1}}}, now);
  }
  [[nodiscard]] std::string report() const {
    const Pins* pins = pinned.report_of("s");
    return pins != nullptr ? pins->first : "";
  }

  PinnedSlots pinned;
  base::TimePoint now{};
};

TEST_F(PinnedSlotsTest, CountsWorkThatHasOutlastedTwoAttemptsUntilItEnds) {
  fail_for_work_of_a();
  EXPECT_EQ(report(), "");
  fail_for_work_of_a();
  EXPECT_EQ(report(), "'a' is at work");
  EXPECT_FALSE(inspect({{"a", at_work}}).forbids_attempt());
  EXPECT_EQ(inspect({{"a", at_rest}, {"b", at_work}}).first, "");
  EXPECT_EQ(report(), "");
  fail_for_work_of_a();
  EXPECT_EQ(report(), "") << "this is new work";
}

TEST_F(PinnedSlotsTest, DoubtsOnlyLastingWorkAfterAWhile) {
  fail_for_work_of_a();
  fail_for_work_of_a();
  EXPECT_FALSE(inspect({{"a", at_work}}).may_move());
  now += PinnedSlots::lasting_trusted;
  EXPECT_TRUE(inspect({{"a", at_work}}).may_move());
  EXPECT_EQ(report(), "'a' is at work");
  EXPECT_FALSE(inspect({{"a", at_work}, {"b", stalled}}).may_move());
}

TEST_F(PinnedSlotsTest, LetsNoWorkHideALoss) {
  const Pins pins = inspect({{"a", stalled}, {"b", with_timer}, {"c", std::nullopt}});
  EXPECT_EQ(pins.first, "'b' has a timer");
  EXPECT_TRUE(pins.forbids_attempt());
  EXPECT_EQ(pins.running, 2U);
  EXPECT_TRUE(pinned.is_empty()) << "nobody has tried to move it";
}

TEST_F(PinnedSlotsTest, AsksForTheOldestInspectionsWithinABudgetAndOnlyOnce) {
  for (const char* slot : {"z", "y", "x"}) {
    attempt(slot, {{"a", with_timer}, {"b", at_rest}});
    now += 1s;
  }
  EXPECT_EQ(pinned.take_outdated(100, now), Names{});
  now += PinnedSlots::report_age_max;
  EXPECT_EQ(pinned.take_outdated(1, now), Names{"z"});
  now += 1h;
  EXPECT_EQ(pinned.take_outdated(100, now), (Names{"y", "x"}));
  pinned.keep_reports({});
  EXPECT_TRUE(pinned.is_empty());
}

}  // namespace
}  // namespace troupe::node

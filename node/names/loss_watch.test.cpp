#include "node/names/loss_watch.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <map>

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

class LossWatchTest : public ::testing::Test {
 protected:
  LossWatchTest() {
    names_.reboot(1);
    renew(other_);
    renew(own_);
  }

  void renew(const base::NodeId& incarnation, std::vector<registry::Ending> endings = {}) {
    names_.apply(
        incarnation,
        {.number = ++requests_[incarnation], .boot = names_.boot(), .endings = std::move(endings)});
    now_ += incarnation == own_ ? 1s : 0s;
    read();
  }
  void read() {
    while (const auto report = watch_.on_read(names_, own_, now_)) {
      registry::apply_log_entry(names_, base::to_wire(*report));
      watch_.on_reported();
    }
  }
  registry::LostCommits lost() const {
    return names_.answer(own_, {.number = 1}).lost.value_or(registry::LostCommits{});
  }

  const base::NodeId own_{"n1", 1};
  const base::NodeId other_{"n2", 2};
  std::map<base::NodeId, std::uint64_t> requests_;
  registry::StoreState names_;
  base::WallTime now_{1000h};
  LossWatch watch_;
};

TEST_F(LossWatchTest, WaitsUntilEachOtherIncarnationHasRenewedOnTheNewServer) {
  watch_.on_other_history(7, false);
  renew(own_);
  EXPECT_FALSE(watch_.is_settled());
  renew(other_);
  EXPECT_TRUE(watch_.is_settled());
  EXPECT_EQ(lost().losses, 0U);
}

TEST_F(LossWatchTest, CountsTheCommitsOfAnIncarnationAsLostThatEndsBeforeItsCheck) {
  watch_.on_other_history(7, false);
  read();
  renew(own_, {{.life = other_}});
  EXPECT_TRUE(watch_.is_settled());
  EXPECT_EQ(lost().losses, 1U);
}

TEST_F(LossWatchTest, WaitsAlsoIfALossIsUnlikelyButThenADeathIsNone) {
  watch_.on_other_history(7, true);
  renew(own_);
  EXPECT_FALSE(watch_.is_settled());
  renew(own_, {{.life = other_}});
  EXPECT_TRUE(watch_.is_settled());
  EXPECT_EQ(lost().losses, 0U);
}

TEST_F(LossWatchTest, BelievesACheckOfThisServerThatCameBeforeItsFirstRead) {
  watch_.on_check(other_, 6);
  watch_.on_other_history(6, false);
  read();
  EXPECT_TRUE(watch_.is_settled());
  watch_.on_other_history(7, false);
  read();
  EXPECT_FALSE(watch_.is_settled());
  watch_.on_check(other_, 7);
  renew(own_, {{.life = other_}});
  EXPECT_EQ(lost().losses, 0U);
}

TEST_F(LossWatchTest, WaitsForNobodyOnceAnotherNodeHasReportedTheLoss) {
  watch_.on_other_history(7, false);
  watch_.on_commits_lost();
  const registry::LogEntry report{other_, {.boot = names_.boot(), .epoch_min = 5}, true};
  registry::apply_log_entry(names_, base::to_wire(report));
  read();
  EXPECT_TRUE(watch_.is_settled());
  EXPECT_EQ(lost().losses, 1U) << "two reports of one loss count once";
}

TEST_F(LossWatchTest, TellsASpanThatHasAllLostCommitsAlsoAfterHours) {
  for (const int seconds : {3, 20'000}) {
    renew(own_);
    const base::Bytes backup = names_.snapshot();
    const base::WallTime backup_at = now_;
    for (int i = 0; i < seconds; ++i) {
      renew(own_);
    }
    ASSERT_TRUE(names_.restore(backup));
    watch_.on_commits_lost();
    const auto report = watch_.on_read(names_, own_, now_).value_or(registry::LogEntry{});
    const auto span = report.span.value_or(registry::LostCommits{});
    EXPECT_LE(span.after, backup_at);
    EXPECT_GE(span.after, backup_at - (seconds == 3 ? 1s : 10s));
    EXPECT_EQ(span.before, now_);
    watch_.on_reported();  // the incarnation goes on here, for the next round
  }
}

}  // namespace
}  // namespace troupe::node

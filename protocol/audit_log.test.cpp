#include "protocol/audit_log.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "base/log_hook.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {
namespace {

using ::testing::ElementsAre;
using ::testing::StartsWith;
using transport::RefusalBudget;

class AuditLogTest : public ::testing::Test {
 protected:
  std::vector<std::string> take_lines() {
    base::LogHook::flush_all();
    const base::MutexLock lock{mutex_};
    return std::exchange(lines_, {});
  }
  void refuse(std::string_view key) {
    audit_.note_refused({key, "cli-1"}, [] { return Operation{"Drain", "n2"}; }, "no");
  }

  base::ManualClock clock_;
  AuditLog audit_{clock_};

 private:
  base::Mutex mutex_;
  std::vector<std::string> lines_ TROUPE_GUARDED_BY(mutex_);
  const base::LogHook hook_{[this](const base::LogLine& line) {
    const base::MutexLock lock{mutex_};
    lines_.push_back(line.text);
  }};
};

TEST_F(AuditLogTest, HasALineForAChangeButNotForADryRunOrARead) {
  const auto admit = [](const auto& message) {
    AuditLog::note_admitted({"*", "job-1"}, control::actor_name,
                            base::fnv1a(message.troupe_message_name()), base::to_wire(message));
  };
  admit(control::CancelWork{.all = true, .is_dry_run = true});
  admit(control::ReadState{"till/7"});
  admit(control::EraseState{"till/7"});
  EXPECT_THAT(
      take_lines(),
      ElementsAre(
          R"(allowed key="cluster" operation="EraseState" target="till/7" client="job-1")"));
}

TEST_F(AuditLogTest, CountsAFloodOfOneKeyAndHidesNoOther) {
  for (std::uint32_t i = 0; i < RefusalBudget::lines_max + 500; ++i) {
    refuse("shop");
  }
  audit_.sum_up();
  EXPECT_EQ(take_lines().size(), RefusalBudget::lines_max);
  refuse("ada");
  EXPECT_THAT(take_lines(), ElementsAre(R"(refused key="ada" operation="Drain" target="n2" )"
                                        R"(client="cli-1" why="no")"));
  clock_.advance(RefusalBudget::period);
  audit_.sum_up();
  refuse("shop");
  EXPECT_THAT(take_lines(), ElementsAre(R"(refused 500 more requests key="shop")",
                                        StartsWith(R"(refused key="shop")")));
}

}  // namespace
}  // namespace troupe::node

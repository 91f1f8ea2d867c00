#include "actors/state/state_changes.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace troupe::actors {
namespace {

bool suspects_a_rename(const char* unknown, const char* missing, const char* taken = "") {
  StateChanges changes;
  changes.add({unknown, FieldChange::Kind::unknown});
  changes.add({missing, FieldChange::Kind::missing});
  changes.note_taken(taken);
  changes.find_renames();
  return std::ranges::any_of(changes.all(), &FieldChange::is_risky);
}

TEST(StateChanges, SuspectARenameInOneStructAndAMoveToAnother) {
  EXPECT_TRUE(suspects_a_rename("/cents", "/amount"));
  EXPECT_TRUE(suspects_a_rename("/city", "/address/city"));
  EXPECT_FALSE(suspects_a_rename("/cents", "/address/city"));
}

TEST(StateChanges, TrustWhatAnUpgradeHasTaken) {
  EXPECT_FALSE(suspects_a_rename("/money/cents", "/money/amount", "money"));
  EXPECT_TRUE(suspects_a_rename("/money/cents", "/money/amount", "mon"));
}

}  // namespace
}  // namespace troupe::actors

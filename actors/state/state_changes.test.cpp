#include "actors/state/state_changes.hpp"

#include <gtest/gtest.h>

#include <array>

#include "base/wire/message.hpp"

namespace troupe::actors {
namespace {

/// For a struct at "/money" that has the number 5 as `cents`, and whose type has `amount` instead.
std::string doubts_about(const char* kind_of_amount, const char* taken = "") {
  const base::Bytes five = base::to_wire(5);
  const base::detail::FieldKind kind{.name = kind_of_amount};
  const std::array unknown{UnmatchedFields::Unknown{"cents", five}};
  const std::array missing{UnmatchedFields::Missing{"amount", &kind}};
  StateChanges changes;
  changes.find_renames({"/money", "Money", unknown, missing});
  changes.note_taken(taken);
  return changes.doubts();
}

bool suspects_a_move(const char* unknown, const char* missing) {
  StateChanges changes;
  changes.add({unknown, FieldChange::Kind::unknown});
  changes.add({missing, FieldChange::Kind::missing});
  changes.find_moves();
  return !changes.doubts().empty();
}

TEST(StateChanges, SuspectARenameOfOneKind) {
  EXPECT_NE(doubts_about("int").find(R"(.name = "cents", .now = "amount")"), std::string::npos);
  EXPECT_EQ(doubts_about("string"), "");
}

TEST(StateChanges, SuspectAMoveToAnotherStruct) {
  EXPECT_TRUE(suspects_a_move("/city", "/address/city"));
  EXPECT_FALSE(suspects_a_move("/cents", "/address/city"));
}

TEST(StateChanges, SuspectAMoveIntoAStructThatHasNoValueYet) {
  const base::Bytes street = base::to_wire(std::string{"Main Street"});
  const std::array<std::string_view, 1> inner{"street"};
  base::detail::FieldKind kind{.name = "list"};
  kind.inner = inner.data();
  kind.inner_count = inner.size();
  const std::array unknown{UnmatchedFields::Unknown{"street", street}};
  const std::array missing{UnmatchedFields::Missing{"addresses", &kind}};
  StateChanges changes;
  changes.find_renames({"", "", unknown, missing});
  EXPECT_NE(changes.doubts().find("If it has moved"), std::string::npos);
}

TEST(StateChanges, TrustWhatAnUpgradeHasTaken) {
  EXPECT_EQ(doubts_about("int", "money"), "");
  EXPECT_NE(doubts_about("int", "mon"), "");
}

TEST(StateChanges, KeepADoubtBehindAnyNumberOfOtherChanges) {
  StateChanges changes;
  for (std::size_t i = 0; i < 4 * StateChanges::count_max; ++i) {
    changes.add({"/" + std::to_string(i), FieldChange::Kind::unknown_inside});
  }
  changes.add({"/price", FieldChange::Kind::rounded});
  EXPECT_NE(changes.doubts(), "");
}

}  // namespace
}  // namespace troupe::actors

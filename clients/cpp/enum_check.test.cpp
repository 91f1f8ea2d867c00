#include "clients/cpp/enum_check.hpp"

#include <gtest/gtest.h>

#include "protocol/control_protocol.hpp"

namespace troupe::clients {
namespace {

class EnumChecks : public ::testing::Test {
 protected:
  void answer(base::EnumRecord record) {
    ASSERT_TRUE(check.take_question(now));
    check.take_answer({.body = base::to_wire_by_name(node::control::EnumsReply{std::move(record)})},
                      now);
  }

  const base::EnumUses own{{"Step", {"Pay.step"}, {{"open", 0}, {"paid", 1}}}};
  const base::EnumUses swapped{{"v2::Step", {"Pay.step"}, {{"paid", 0}, {"open", 1}}}};
  const Request request{.target = "order/big/1", .enums = &own};
  base::TimePoint now{std::chrono::seconds{1}};
  EnumCheck check;
};

TEST_F(EnumChecks, AskNothingForARequestWithoutEnums) {
  check.note({.target = "order/1"}, now);
  check.note_new_link();
  EXPECT_FALSE(check.wants_record());
}

TEST_F(EnumChecks, CompareWithTheLongestPatternOfTheReceiver) {
  check.note(request, now);
  answer({{"order/*", own}, {"order/big/*", swapped}});
  EXPECT_NE(check.why_refused(request).find("paid was 0 and is 1"), std::string::npos);
  EXPECT_EQ(check.why_refused({.target = "order/1", .enums = &own}), "");
}

TEST_F(EnumChecks, AskAgainSoonUnlessTheRecordAgrees) {
  check.note(request, now);
  answer({});
  now += 2 * EnumCheck::open_age_max;
  check.note(request, now);
  answer({{"order/*", own}});
  now += 2 * EnumCheck::open_age_max;
  check.note(request, now);
  EXPECT_FALSE(check.wants_record());
  check.note_new_link();
  EXPECT_TRUE(check.wants_record());
}

TEST_F(EnumChecks, WaitForANodeThatJoinsButNotForOneWithoutARecord) {
  using Fate = actors::AskError::Kind;
  check.note(request, now);
  ASSERT_TRUE(check.take_question(now));
  check.take_answer({.error = actors::AskError{Fate::refusal, base::Outcome::accepted, "",
                                               base::Errc::unavailable}},
                    now);
  EXPECT_TRUE(check.wants_record());
  ASSERT_TRUE(check.take_question(now + EnumCheck::open_age_max));
  check.take_answer({.error = actors::AskError{Fate::not_run, base::Outcome::undecodable, ""}},
                    now);
  EXPECT_FALSE(check.wants_record());
  EXPECT_EQ(check.why_refused(request), "");
}

}  // namespace
}  // namespace troupe::clients

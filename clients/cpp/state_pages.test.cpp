#include "clients/cpp/state_pages.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <map>
#include <optional>

#include "base/wire/message.hpp"

namespace troupe::clients {
namespace {

using ::testing::HasSubstr;

template <class T>
struct ScannedBalance {
  T balance{};
  TROUPE_MESSAGE(ScannedBalance, balance)
};
struct RenamedBalance : ScannedBalance<int> {
  static constexpr std::array former_fields{base::FormerField{.name = "cents", .now = "balance"}};
};

template <class State>
std::string problem_of(State& state, const std::map<std::string, int>& fields,
                       int hosted_version = 0) {
  return StatePages::read(
      {.name = "a", .fields = base::to_wire(fields), .hosted_version = hosted_version},
      [&](base::WireReader& in) { return base::wire_decode(in, state); },
      [&](base::WireWriter& out) { base::wire_encode(out, state); });
}

TEST(StatePages, ReadAPartOfAStateAndDefaultAnAddedField) {
  ScannedBalance<int> state;
  EXPECT_EQ(problem_of(state, {{"$version", 2}}, 2), "");
  EXPECT_EQ(problem_of(state, {{"balance", 7}, {"limit", 9}}, 2), "");
  EXPECT_EQ(state.balance, 7);
}

TEST(StatePages, ReportAFieldThatMayHaveAnotherName) {
  ScannedBalance<int> state;
  EXPECT_THAT(problem_of(state, {{"cents", 7}}), HasSubstr(R"("cents", .now = "balance")"));
  RenamedBalance renamed;
  EXPECT_EQ(problem_of(renamed, {{"cents", 7}}, 2), "");
  EXPECT_EQ(renamed.balance, 7);
}

TEST(StatePages, ReportAFieldThatAnUnconvertedRowLacks) {
  ScannedBalance<std::string> state;
  EXPECT_THAT(problem_of(state, {{"cents", 7}}, 2), HasSubstr("lacks the field 'balance'"));
  ScannedBalance<std::optional<std::string>> optional;
  EXPECT_EQ(problem_of(optional, {{"cents", 7}}, 2), "");
}

TEST(StatePages, ReportAValueThatWouldChange) {
  ScannedBalance<float> rounded;
  EXPECT_THAT(problem_of(rounded, {{"balance", 16'777'217}}), HasSubstr("would be rounded"));
  ScannedBalance<base::Duration> duration;
  EXPECT_THAT(problem_of(duration, {{"balance", 30}}), HasSubstr("without a unit"));
}

}  // namespace
}  // namespace troupe::clients

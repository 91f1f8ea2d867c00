#include "base/wire/former_fields.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <vector>

#include "base/wire/message.hpp"

namespace troupe::base {
namespace {

template <class T>
struct Before {
  T cents{};
  TROUPE_MESSAGE(Credit, cents)
};
template <class T>
struct After {
  T amount{};
  TROUPE_MESSAGE(Credit, amount)
};
struct Renamed {
  int amount = 0;
  static constexpr FormerField former_fields[] = {{.name = "cents", .now = "amount"}};
  TROUPE_MESSAGE(Credit, amount)
};
struct Dropped {
  int amount = 0;
  static constexpr std::array former_fields{FormerField{.name = "cents"}};
  TROUPE_MESSAGE(Credit, amount)
};
struct Both {
  int amount = 0;
  int cents = 0;
  TROUPE_MESSAGE(Credit, amount, cents)
};

template <class New, class Old>
Result<New> reread(const Old& old) {
  return from_stored<New>(to_wire_by_name(old));
}
template <class New, class Old>
bool waits(Old value = {}) {
  const auto read = reread<After<New>>(Before<Old>{std::move(value)});
  return !read.ok() && read.error().code == Errc::version_mismatch;
}

TEST(FormerFields, AnUndeclaredRenameIsAnErrorThatNamesBothFields) {
  EXPECT_EQ(reread<After<int>>(Before<int>{7}).error().context,
            "/amount: expected this field, got the unknown field 'cents' of the same type. If that "
            "was renamed or dropped, list it in former_fields of Credit");
}

TEST(FormerFields, OnlyAFieldOfTheSameTypeIsSuspected) {
  using std::chrono::seconds;
  EXPECT_TRUE((waits<std::int64_t, std::uint8_t>()));
  EXPECT_TRUE((waits<double, float>()));
  EXPECT_TRUE((waits<double, double>(0.5)));
  EXPECT_TRUE((waits<std::string, std::string>()));
  EXPECT_TRUE((waits<seconds, seconds>()));
  EXPECT_TRUE((waits<WallTime, WallTime>()));
  EXPECT_TRUE((waits<std::optional<int>, int>()));
  EXPECT_TRUE((waits<std::optional<int>, std::optional<int>>()));
  EXPECT_TRUE((waits<std::vector<int>, std::vector<int>>()));
  EXPECT_TRUE((waits<Both, Both>()));
  EXPECT_FALSE((waits<int, std::string>()));
  EXPECT_FALSE((waits<bool, int>()));
  EXPECT_FALSE((waits<seconds, std::string>("tea")));
  EXPECT_FALSE((waits<std::optional<int>, std::string>()));
}

TEST(FormerFields, ARenameIsFoundAtAnyDepth) {
  const auto read =
      reread<Before<std::vector<After<int>>>>(Before<std::vector<Before<int>>>{{{7}}});
  EXPECT_TRUE(read.error().context.starts_with("/cents/0/amount:")) << read.error().context;
}

TEST(FormerFields, AddedAndRemovedFieldsAloneAreRead) {
  EXPECT_EQ(reread<Both>(Before<int>{7})->cents, 7);
  EXPECT_EQ(reread<Before<int>>(Both{1, 7})->cents, 7);
}

TEST(FormerFields, ADeclaredFieldIsReadOrSkipped) {
  EXPECT_EQ(reread<Renamed>(Before<int>{7})->amount, 7);
  EXPECT_EQ(reread<Renamed>(Both{1, 7})->amount, 1) << "the present name counts";
  EXPECT_EQ(reread<Dropped>(Before<int>{7})->amount, 0);
}

TEST(FormerFields, AMessageThatIsNotStoredIsReadAsBefore) {
  EXPECT_EQ(from_wire<After<int>>(to_wire_by_name(Before<int>{7}))->amount, 0);
  EXPECT_EQ(from_wire<Renamed>(to_wire_by_name(Before<int>{7}))->amount, 7);
}

}  // namespace
}  // namespace troupe::base

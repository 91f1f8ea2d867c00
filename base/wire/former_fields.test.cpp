#include "base/wire/former_fields.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/wire/message.hpp"

namespace troupe::base {
namespace {

template <class T>
struct Before {
  T cents{};
  bool is_urgent = false;
  TROUPE_MESSAGE(Credit, cents, is_urgent)
};
template <class T>
struct After {
  T amount{};
  bool is_urgent = false;
  TROUPE_MESSAGE(Credit, amount, is_urgent)
};
struct Renamed {
  int amount = 0;
  static constexpr FormerField former_fields[] = {{.name = "cents", .now = "amount"}};
  TROUPE_MESSAGE(Credit, amount)
};
struct Dropped {
  int amount = 0;
  bool is_urgent = false;
  static constexpr std::array former_fields{FormerField{.name = "cents"}};
  TROUPE_MESSAGE(Credit, amount, is_urgent)
};
struct Both {
  int amount = 0;
  int cents = 0;
  TROUPE_MESSAGE(Credit, amount, cents)
};

template <class New, class Old>
Result<New> reread(const Old& old) {
  return from_any_version<New>(to_wire_by_name(old));
}
template <class New, class Old>
bool waits(Old value = {}) {
  const auto read = reread<After<New>>(Before<Old>{.cents = std::move(value)});
  return !read.ok() && read.error().code == Errc::version_mismatch;
}

TEST(FormerFields, AnUndeclaredRenameIsAnErrorThatNamesBothFields) {
  EXPECT_EQ(
      reread<After<int>>(Before<int>{7}).error().context,
      "/amount: expected this field, got the unknown field 'cents' of the same type. Send "
      "'amount', or add to former_fields of Credit: {.name = \"cents\", .now = \"amount\"} if "
      "it was renamed, or {.name = \"cents\"} if it was dropped");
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
  EXPECT_TRUE((waits<int, double>(2.5)));
  EXPECT_TRUE((waits<seconds, int>(30)));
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

template <class Price>
struct Priced {
  Price price{};
  bool is_urgent = false;
  TROUPE_MESSAGE(Credit, price, is_urgent)
};
struct Bare {
  bool is_urgent = false;
  TROUPE_MESSAGE(Credit, is_urgent)
};
struct Outside {
  Bare price;
  bool is_urgent = false;
  int cents = 0;
  TROUPE_MESSAGE(Credit, price, is_urgent, cents)
};

TEST(FormerFields, AFieldThatHasMovedToAnotherStructIsRefused) {
  using Inside = Priced<Before<int>>;
  const auto is_moved = [](const auto& read) {
    return !read.ok() && read.error().context.find("'cents' in another one") != std::string::npos;
  };
  EXPECT_TRUE(is_moved(reread<Inside>(Before<int>{7})));
  EXPECT_TRUE(is_moved(reread<Priced<std::optional<Before<int>>>>(Before<int>{7})));
  EXPECT_TRUE(is_moved(reread<Priced<std::vector<Before<int>>>>(Before<int>{7})));
  EXPECT_TRUE(is_moved(reread<Before<int>>(Inside{{7}})));
  EXPECT_TRUE(is_moved(reread<Outside>(Inside{{7}})));
  EXPECT_TRUE(is_moved(reread<Inside>(Outside{{}, false, 7})));
  EXPECT_TRUE(reread<Priced<Bare>>(Before<int>{7}).ok()) << "dropped, and another one added";
}

TEST(FormerFields, AddedAndRemovedFieldsAloneAreRead) {
  EXPECT_EQ(reread<Both>(Before<int>{7})->cents, 7);
  EXPECT_EQ(reread<Before<int>>(Both{1, 7})->cents, 7);
}

TEST(FormerFields, ADeclaredFieldIsReadOrSkipped) {
  EXPECT_EQ(reread<Renamed>(Before<int>{7})->amount, 7);
  EXPECT_EQ(reread<Renamed>(Both{7, 7})->amount, 7);
  EXPECT_EQ(reread<Dropped>(Before<int>{7})->amount, 0);
}

TEST(FormerFields, TwoValuesForARenamedFieldAreRefused) {
  EXPECT_TRUE(reread<Renamed>(Both{1, 7}).error().context.starts_with("/amount: expected one"));
}

TEST(FormerFields, AListThatAStructWouldCutIsRefused) {
  EXPECT_TRUE(reread<Priced<Both>>(Priced<std::vector<int>>{{4, 5}}).ok());
  EXPECT_FALSE(reread<Priced<Both>>(Priced<std::vector<int>>{{4, 5, 6}}).ok());
}

TEST(FormerFields, AStructWithoutAKnownFieldIsRefused) {
  const std::map<std::string, std::string> user{{"name", "ada"}};
  EXPECT_NE(reread<Both>(user).error().context.find("'name' and no known one"), std::string::npos);
  EXPECT_TRUE(reread<Both>(std::map<std::string, int>{}).ok());
  EXPECT_TRUE(reread<Both>(std::map<std::string, int>{{"$body", 7}}).ok()) << "it is no field";
}

TEST(FormerFields, AWriterNamesItsDroppedFieldsForAnOlderReader) {
  EXPECT_FALSE(reread<Before<int>>(Dropped{7}).ok());
  std::size_t added = 0;
  WireWriter out;
  out.by_name = true;
  out.former_names = &added;
  wire_encode(out, Dropped{7});
  EXPECT_EQ(added, 1U);
  EXPECT_EQ(from_any_version<Before<int>>(out.written()).value().cents, 0);
}

TEST(SetFields, RefuseDuplicates) {
  EXPECT_FALSE(reread<std::set<int>>(std::vector{1, 1, 2}).ok());
  EXPECT_EQ(reread<std::set<int>>(std::vector{2, 1}).value().size(), 2U);
}

TEST(FloatFields, RefuseAWholeNumberThatTheyWouldChange) {
  EXPECT_FALSE(reread<float>(16'777'217).ok());
  EXPECT_FALSE(reread<float>(16'777'217.0).ok());
  EXPECT_FALSE(reread<double>((std::int64_t{1} << 53) + 1).ok());
  EXPECT_EQ(reread<double>(std::int64_t{1} << 60).value(), 0x1p60);
  EXPECT_EQ(reread<float>(1e11).value(), 1e11F);
  EXPECT_EQ(reread<float>(0.1).value(), 0.1F);
}

}  // namespace
}  // namespace troupe::base

#include "base/wire/enum_record.hpp"

#include <gtest/gtest.h>

// Outside of the namespace troupe, whose enums are not recorded.
namespace recorded_shop {
enum class Step { open, paid };
enum class Unit : std::uint8_t { piece, box };
struct Item {
  std::optional<Unit> unit;
  std::vector<Item> parts;
  TROUPE_MESSAGE(Item, unit, parts)
};
struct Order {
  Step step{};
  std::map<Step, std::vector<std::map<Unit, Item>>> items;
  std::pair<int, Step> last;
  troupe::base::Errc code{};
  TROUPE_MESSAGE(Order, step, items, last, code)
};
}  // namespace recorded_shop

namespace troupe::base {
namespace {

EnumUse counted(const std::vector<std::string>& names, std::string type = "Step",
                std::string place = "state.step") {
  EnumUse use{std::move(type), {std::move(place)}, {}};
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (!names[i].empty()) {
      add_enumerator(use.enumerators, names[i], static_cast<std::int64_t>(i));
    }
  }
  return use;
}

/// Empty if there is no conflict.
std::string cure_for(const EnumUses& recorded, const EnumUses& own) {
  const EnumConflicts conflicts = conflicts_with_owner({{"order/*", recorded}}, "order/*", own);
  return conflicts.empty() ? "" : conflicts.front().cure();
}

TEST(EnumRecord, FindsThePathsOfAllEnumsButThoseOfTroupe) {
  EnumUses uses;
  add_enum_uses(uses, "Order", &SchemaBuilder::add<recorded_shop::Order>);
  EXPECT_EQ(uses, (EnumUses{{"recorded_shop::Step",
                             {"Order.items (key)", "Order.last.1", "Order.step"},
                             {{"open", 0}, {"paid", 1}}},
                            {"recorded_shop::Unit",
                             {"Order.items (key 2)", "Order.items.unit"},
                             {{"piece", 0}, {"box", 1}}}}));
}

TEST(EnumRecord, NamesTheCureForEachChangeThatGivesANumberAnotherMeaning) {
  const EnumUses recorded{counted({"open", "paid", "sent"})};
  EXPECT_EQ(cure_for(recorded, {counted({"open", "paid", "sent", "lost"})}), "");
  EXPECT_EQ(cure_for(recorded, {counted({"open", "", "sent"})}), "");
  EXPECT_EQ(cure_for(recorded, {counted({"open", "lost", "paid", "sent"})}),
            "in Step, write `lost = 3, paid = 1, sent = 2`");
  EXPECT_EQ(cure_for(recorded, {counted({"open", "sent"})}), "in Step, write `sent = 2`");
  EXPECT_EQ(cure_for(recorded, {counted({"paid", "open", "sent"})}),
            "in Step, write `paid = 1, open = 0, sent = 2`");
  EXPECT_EQ(cure_for(recorded, {counted({"open", "paid", "lost"})}),
            "in Step, write `lost = 3`, or after a rename "
            "`TROUPE_ENUMERATORS(Step, {\"sent\", Step::lost})`");
}

TEST(EnumRecord, GivesANewFlagTheNextBit) {
  EXPECT_EQ(cure_for({counted({"", "read", "write", "", "run"})},
                     {counted({"", "read", "write", "", "list"})})
                .substr(0, 25),
            "in Step, write `list = 8`");
}

TEST(EnumRecord, KeepsTheNumberOfARemovedEnumerator) {
  EnumUses recorded{counted({"open", "paid"})};
  merge_enum_uses(recorded, {counted({"open"})});
  EXPECT_NE(cure_for(recorded, {counted({"open", "lost"})}), "");
}

TEST(EnumRecord, AdmitsBothProgramsAfterADeclaredRename) {
  EnumUses recorded{counted({"open", "paid"})};
  EnumUse renamed = counted({"open", "settled"});
  add_enumerator(renamed.enumerators, "paid", 1);
  EXPECT_EQ(cure_for(recorded, {renamed}), "");
  merge_enum_uses(recorded, {renamed});
  EXPECT_EQ(cure_for(recorded, {counted({"open", "paid"})}), "");
  EXPECT_EQ(cure_for(recorded, {counted({"open", "settled"})}), "");
}

TEST(EnumRecord, SeesAReorderingBehindANewNameOfTheEnumOrOfItsField) {
  const EnumUses recorded{counted({"open", "paid"})};
  EXPECT_NE(cure_for(recorded, {counted({"paid", "open"}, "shop::Phase")}), "");
  EXPECT_NE(cure_for(recorded, {counted({"paid", "open"}, "Step", "state.phase")}), "");
}

TEST(EnumRecord, SeesAnInsertionBehindNewNamesOfBothTheEnumAndItsField) {
  EXPECT_NE(cure_for({counted({"open", "paid"})},
                     {counted({"open", "lost", "paid"}, "shop::Step", "state.stage")}),
            "");
}

TEST(EnumRecord, SeesAFieldGetAnotherEnumWhileTheFormerOneStays) {
  const EnumUse order = counted({"open", "sent", "paid"}, "Status", "state.order");
  EnumUse both = order;
  both.places.emplace_back("state.payment");
  EXPECT_NE(
      cure_for({both}, {order, counted({"due", "paid", "refunded"}, "Payment", "state.payment")}),
      "");
}

TEST(EnumRecord, DoesNotTakeAStrangerAtAnotherPathForTheSameEnum) {
  EXPECT_EQ(cure_for({counted({"open", "closed"}, "State", "Door.state")},
                     {counted({"off", "on"}, "State", "Pump.state")}),
            "");
}

TEST(EnumRecord, DoesNotConfuseNamesakes) {
  const EnumUses both{counted({"on", "off"}, "Mode", "state.lamp"),
                      counted({"off", "on"}, "Mode", "state.pump")};
  EXPECT_EQ(cure_for(both, both), "");
  const EnumUses at_one_place{counted({"on", "off"}, "a::Mode"), counted({"off", "on"}, "b::Mode")};
  EXPECT_EQ(cure_for(at_one_place, at_one_place), "");
  EXPECT_TRUE(conflicts_with_owner({{"lamp/*", {counted({"on", "off"})}}}, "pump/*",
                                   {counted({"off", "on"})})
                  .empty());
}

TEST(EnumRecord, TellsApartTwoEnumsAtOnePath) {
  const EnumUse import = counted({"fetch", "write"}, "Import");
  const EnumUse other = counted({"fetch", "write"}, "Export");
  EXPECT_NE(cure_for({import, other}, {counted({"fetch", "check", "write"}, "Import"), other}), "");
  EXPECT_EQ(cure_for({import, counted({"empty", "full"}, "Cart")}, {import}), "");
}

TEST(EnumRecord, KnowsAnEnumOfAFormerOwnerByItsNameOrItsEnumerators) {
  const EnumRecord former{{"order/1", {counted({"open", "paid", "sent"})}}};
  EXPECT_FALSE(conflicts_with_former(former, {counted({"open", "lost", "paid"})}).empty());
  EXPECT_FALSE(
      conflicts_with_former(former, {counted({"open", "lost", "paid", "sent"}, "shop::Step")})
          .empty());
  EXPECT_TRUE(conflicts_with_former(former, {counted({"shut", "open"}, "Door")}).empty());
}

TEST(EnumRecord, HasEachPathOfAStruct) {
  using recorded_shop::Item;
  EnumUses uses;
  add_enum_uses(uses, "trip", &SchemaBuilder::add<std::pair<Item, Item>>);
  EXPECT_EQ(uses.at(0).places, (std::vector<std::string>{"trip.0.unit", "trip.1.unit"}));
}

TEST(EnumRecord, WithoutAnOwnerOnlyRefusesAnotherVersionOfTheSameEnum) {
  EnumRecord record{{"order/*", {counted({"open", "paid"})}}};
  EXPECT_EQ(conflicts_with_any(record, {counted({"open", "lost", "paid"})}).size(), 1U);
  EXPECT_TRUE(conflicts_with_any(record, {counted({"shut", "open"})}).empty());
  EXPECT_TRUE(conflicts_with_any(record, {counted({"paid", "open"}, "bank::Step")}).empty());
  record["bill/*"] = {counted({"open", "lost", "paid"})};
  EXPECT_TRUE(conflicts_with_any(record, {counted({"open", "lost", "paid"})}).empty());
}

}  // namespace
}  // namespace troupe::base

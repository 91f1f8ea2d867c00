// A changed class reads each stored value as it was meant, or refuses it and names the cure.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <unordered_set>
#include <vector>

#include "actors/testing/memory_store.hpp"
#include "actors/testing/test_system.hpp"

// NOLINTBEGIN(bugprone-derived-method-shadowing-base-method)
namespace troupe::actors::changed {
namespace {

using base::FormerField;
using ::testing::HasSubstr;

struct Use {
  TROUPE_MESSAGE(Use)
};

template <class Fields>
struct Host : Actor, Fields {
  using Protocol = actors::Protocol<Use>;
  explicit Host(std::function<void(Fields&)> function) : use(std::move(function)) {}
  void on(const Use& /*unused*/) { use(*this); }
  std::function<void(Fields&)> use;
};

class ChangedClasses : public ::testing::Test {
 protected:
  void allow_exception(std::string text) { allowed_.push_back(std::move(text)); }
  /// One life of the actor. Returns the error of its handler or its start.
  template <class Fields>
  std::string with(const std::function<void(Fields&)>& use) {
    troupe::testing::TestSystem system;
    for (const std::string& text : allowed_) {
      system.allow_exception(text);
    }
    system.host<Host<Fields>>("a", {.store = &store_}, use);
    const auto result = system.ask(system.find<Host<Fields>>("a"), Use{});
    return result.ok() ? "" : result.error().reason;
  }
  template <class Fields>
  void change(const std::function<void(Fields&)>& use) {
    EXPECT_EQ(with<Fields>(use), "");
  }
  template <class Fields>
  Fields read() {
    Fields copy;
    change<Fields>([&](Fields& fields) { copy = fields; });
    return copy;
  }
  /// Also expects that the store stays as it is.
  template <class Fields>
  std::string refusal() {
    const base::StateStore::State before = stored();
    std::string reason = with<Fields>([](Fields&) { ADD_FAILURE() << "it has started"; });
    EXPECT_TRUE(stored().fields == before.fields && stored().entries == before.entries);
    return reason;
  }
  base::StateStore::State stored() {
    base::StateStore::State state;
    store_.open("a", 1, [&](auto opened) { state = opened.value(); });
    return state;
  }

  troupe::testing::MemoryStore store_;
  std::vector<std::string> allowed_;
};

template <class T = int>
struct Cents {
  T cents_{};
  TROUPE_STATE(cents_)
};
template <class T = int>
struct Balance {
  T balance_{};
  TROUPE_STATE(balance_)
};
template <class T = int>
struct Renamed : Balance<T> {
  static constexpr std::array former_fields{FormerField{.name = "cents", .now = "balance"}};
};
struct Replaced : Balance<> {
  static constexpr std::array former_fields{FormerField{.name = "cents_"}};
};
using Ledger = StoredMap<int, int>;

TEST_F(ChangedClasses, RefuseARenameAndNameItsLine) {
  allow_exception("its stored state could be read wrongly");
  change<Cents<>>([](auto& old) { old.cents_ = 500; });
  EXPECT_THAT(refusal<Balance<>>(), HasSubstr(R"({{.name = "cents", .now = "balance"}};)"));
  EXPECT_THAT(refusal<Balance<double>>(), HasSubstr("/cents is stored but unknown"));
  EXPECT_EQ(read<Balance<std::string>>().balance_, "") << "a text is no renamed number";
}

TEST_F(ChangedClasses, FollowARenameInBothDirections) {
  change<Renamed<>>([](auto& now) { now.balance_ = 500; });
  change<Cents<>>([](auto& old) { old.cents_ += 100; });
  change<Renamed<>>([](auto& now) { now.balance_ += 10; });
  EXPECT_EQ(read<Cents<>>().cents_, 610);
  EXPECT_EQ(read<Renamed<>>().balance_, 610);
}

class Wallet {
  static constexpr std::array former_fields{FormerField{.name = "cents_", .now = "balance_"}};

 public:
  int balance_ = 0;
  TROUPE_STATE(balance_)
};
struct Shop : Wallet {
  static constexpr std::array former_fields{FormerField{.name = "gone"}};
  int visits = 0;
  TROUPE_STATE(visits)
};

TEST_F(ChangedClasses, FollowTheRenameOfABase) {
  change<Cents<>>([](auto& old) { old.cents_ = 500; });
  change<Shop>([](Shop& shop) { shop.balance_ += ++shop.visits; });
  EXPECT_EQ(read<Cents<>>().cents_, 501);
}

TEST_F(ChangedClasses, FollowOrRefuseTheRenameOfAStoredMap) {
  allow_exception("its stored state could be read wrongly");
  change<Cents<Ledger>>([](auto& old) { old.cents_[1] = 500; });
  EXPECT_THAT(refusal<Balance<Ledger>>(), HasSubstr(R"(.name = "cents", .now = "balance")"));
  change<Renamed<Ledger>>([](auto& now) { now.balance_[2] = now.balance_[1]++; });
  EXPECT_TRUE((read<Cents<Ledger>>().cents_ == Ledger{{1, 501}, {2, 500}}));
}

struct Upgraded : Renamed<Ledger> {
  static constexpr int state_version = 2;
  void on_upgrade(const OldState& old) {
    for (const auto& [key, text] : old.get<std::map<int, std::string>>("cents")) {
      balance_[key] = std::stoi(text);
    }
  }
};

TEST_F(ChangedClasses, RenameAndRetypeAtOnce) {
  change<Cents<StoredMap<int, std::string>>>([](auto& old) { old.cents_[1] = "7"; });
  change<Upgraded>([](Upgraded& now) { ++now.balance_[1]; });
  EXPECT_EQ(read<Upgraded>().balance_.at(1), 8);
}

TEST_F(ChangedClasses, DropAFieldAndAddOneOfItsKindInBothDirections) {
  change<Replaced>([](Replaced& now) { now.balance_ = 7; });
  change<Cents<>>([](auto& old) { EXPECT_EQ(std::exchange(old.cents_, 500), 0); });
  EXPECT_EQ(read<Replaced>().balance_, 7);
}

struct Both : Cents<>, Balance<> {
  TROUPE_STATE()
};

TEST_F(ChangedClasses, RefuseAFieldThatIsStoredUnderBothNames) {
  allow_exception("its stored state could be read wrongly");
  change<Both>([](Both& both) { both.cents_ = ++both.balance_; });
  EXPECT_THAT(refusal<Renamed<>>(), HasSubstr("/cents is stored under the name 'balance' too"));
  EXPECT_EQ(read<Replaced>().balance_, 1);
}

struct TwoMaps : Cents<Ledger>, Balance<Ledger> {
  TROUPE_STATE()
};

TEST_F(ChangedClasses, DoNotTakeAnAddedMapForAnEmptyOneThatWasRenamed) {
  change<TwoMaps>([](TwoMaps& now) { now.balance_[1] = 5; });
  change<Cents<Ledger>>([](auto& old) { old.cents_[1] = 6; });
  change<Cents<Ledger>>([](auto& old) { old.cents_.clear(); });
  EXPECT_TRUE(read<Cents<Ledger>>().cents_.empty());
  EXPECT_EQ(read<TwoMaps>().balance_.at(1), 5);
}

struct MapAndRates : Cents<Ledger>, Balance<std::map<int, int>> {
  TROUPE_STATE()
};

TEST_F(ChangedClasses, StartAgainWhenTheMapBesideARemovedOneHasBecomeEmpty) {
  change<MapAndRates>([](MapAndRates& old) { old.cents_[1] = 5; });
  change<Cents<Ledger>>([](auto& now) { now.cents_.clear(); });
  EXPECT_TRUE(read<Cents<Ledger>>().cents_.empty());
}

template <class Old, class New>
struct Converted : Cents<New> {
  static constexpr int state_version = 2;
  void on_upgrade(const OldState& old) { this->cents_ = static_cast<New>(old.get<Old>("cents")); }
};
template <class New>
struct Dropping : Cents<New> {
  static constexpr int state_version = 2;
  static void on_upgrade(const OldState& old) { old.drop("cents"); }
};

TEST_F(ChangedClasses, RoundOnlyInAnUpgrade) {
  allow_exception("its stored state could be read wrongly");
  allow_exception("on_upgrade() cannot read the field");
  change<Cents<double>>([](auto& old) { old.cents_ = 16'777'217; });
  EXPECT_THAT(refusal<Cents<float>>(), HasSubstr("/cents would be rounded"));
  EXPECT_THAT(refusal<Dropping<float>>(), HasSubstr("/cents would be rounded"));
  EXPECT_THAT((refusal<Converted<float, float>>()), HasSubstr("Read it with its old type"));
  EXPECT_EQ((read<Converted<double, float>>().cents_), 16'777'216.0F);
}

TEST_F(ChangedClasses, RefuseToLoseDuplicates) {
  allow_exception("its stored state could be read wrongly");
  change<Cents<std::vector<int>>>([](auto& old) { old.cents_ = {2, 1}; });
  EXPECT_EQ(read<Cents<std::set<int>>>().cents_.size(), 2U);
  change<Cents<std::vector<int>>>([](auto& old) { old.cents_ = {1, 1, 2}; });
  EXPECT_THAT(refusal<Cents<std::set<int>>>(), HasSubstr("/cents would lose its duplicates"));
}

struct LatitudeFirst {
  double lat = 0;
  double lon = 0;
  TROUPE_MESSAGE(LatitudeFirst, lat, lon)
};

TEST_F(ChangedClasses, RefuseToReadAPairAsAStruct) {
  allow_exception("got a list");
  change<Cents<std::pair<double, double>>>([](auto& old) { old.cents_ = {13.4, 52.5}; });
  EXPECT_THAT(refusal<Cents<LatitudeFirst>>(), HasSubstr("expected a struct, got a list"));
}

TEST_F(ChangedClasses, RefuseToCutATimeInAnUpgrade) {
  allow_exception("on_upgrade() cannot read the field");
  using std::chrono::seconds;
  change<Cents<base::Duration>>([](auto& old) { old.cents_ = std::chrono::milliseconds{1'500}; });
  EXPECT_THAT((refusal<Converted<seconds, seconds>>()), HasSubstr("Read it with its old type"));
}

struct Order {
  int id = 0;
  TROUPE_MESSAGE(Order, id)
};
struct PaidOrder {
  int id = 0;
  bool paid = false;
  bool operator==(const PaidOrder&) const = default;
  TROUPE_MESSAGE(Order, id, paid)
};
struct SentOrder {
  int id = 0;
  bool sent = false;
  TROUPE_MESSAGE(Order, id, sent)
};
struct SentNotPaid : SentOrder {
  static constexpr std::array former_fields{FormerField{.name = "paid"}};
};

TEST_F(ChangedClasses, RefuseARenameInsideAStruct) {
  allow_exception("its stored state could be read wrongly");
  change<Cents<StoredMap<int, PaidOrder>>>([](auto& old) { old.cents_[1] = {1, true}; });
  EXPECT_THAT((refusal<Cents<StoredMap<int, SentOrder>>>()),
              ::testing::ContainsRegex(R"(write in Order: .*name = "paid", .now = "sent")"));
}

struct LooseId {
  int id = 0;
  TROUPE_STATE(id)
};

TEST_F(ChangedClasses, RefuseAFieldThatHasMovedIntoAStruct) {
  allow_exception("its stored state could be read wrongly");
  change<LooseId>([](LooseId& old) { old.id = 7; });
  EXPECT_THAT(refusal<Cents<Order>>(), HasSubstr("If it has moved"));
}

TEST_F(ChangedClasses, RefuseAFieldThatHasMovedOutOfAStruct) {
  allow_exception("its stored state could be read wrongly");
  change<Cents<Order>>([](auto& old) { old.cents_.id = 7; });
  EXPECT_THAT(refusal<LooseId>(), HasSubstr("If it has moved"));
}

TEST_F(ChangedClasses, HandNoUnknownFieldOnToAReplacedStruct) {
  allow_exception("a stored field that this program does not know");
  change<Cents<PaidOrder>>([](auto& now) { now.cents_ = {1, true}; });
  EXPECT_EQ(read<Cents<Order>>().cents_.id, 1);
  EXPECT_THAT(with<Cents<Order>>([](auto& old) { old.cents_ = Order{2}; }),
              HasSubstr("/cents/paid is a stored field that this program does not know"));
  EXPECT_EQ(read<Cents<PaidOrder>>().cents_, (PaidOrder{1, true}));
}

TEST_F(ChangedClasses, HandNoUnknownFieldOnToAReplacedItemOfAMap) {
  allow_exception("a stored field that this program does not know");
  using Old = Cents<StoredMap<int, Order>>;
  change<Cents<StoredMap<int, PaidOrder>>>([](auto& now) { now.cents_[1] = {1, true}; });
  EXPECT_THAT(with<Old>([](Old& old) { old.cents_[1] = Order{2}; }), HasSubstr("/cents/1/paid"));
  change<Old>([](Old& old) { old.cents_[2] = old.cents_[1]; });
}

TEST_F(ChangedClasses, DiscardADroppedFieldWhenItsStructChanges) {
  using Old = Cents<std::map<int, PaidOrder>>;
  change<Old>([](Old& old) { old.cents_ = {{1, {1, true}}, {2, {2, true}}}; });
  change<Cents<std::map<int, SentNotPaid>>>([](auto& now) { now.cents_[2].id = 3; });
  EXPECT_TRUE((read<Old>().cents_ == std::map<int, PaidOrder>{{1, {1, true}}, {2, {3, false}}}));
}

TEST_F(ChangedClasses, LetAHandlerChangeAnItemOfAListWithADroppedField) {
  using Old = Cents<std::vector<PaidOrder>>;
  change<Old>([](Old& old) { old.cents_ = {{1, true}, {2, true}, {4, true}, {4, false}}; });
  change<Cents<std::vector<SentNotPaid>>>([](auto& now) {
    now.cents_[1].id = 3;
    now.cents_.erase(now.cents_.begin() + 2);
  });
  EXPECT_TRUE((read<Old>().cents_ == std::vector<PaidOrder>{{1, true}, {3, false}, {4, false}}));
}

struct Tags {
  std::unordered_set<int> tags;
  TROUPE_MESSAGE(Tags, tags)
};
struct OwnedTags : Tags {
  int owner = 1;
  TROUPE_MESSAGE(Tags, owner)
};

TEST_F(ChangedClasses, TakeNoUndoneChangeForOne) {
  change<Cents<OwnedTags>>([](auto& now) { now.cents_.tags = {1, 2, 3, 4}; });
  troupe::testing::TestSystem system;
  int uses = 0;
  system.host<Host<Cents<Tags>>>("a", {.store = &store_}, [&](Cents<Tags>& old) {
    if (++uses == 1) {
      old.cents_.tags.insert(5);
      throw Refusal{"no"};
    }
  });
  const auto actor = system.find<Host<Cents<Tags>>>("a");
  EXPECT_EQ(system.ask(actor, Use{}).error().reason, "no");
  EXPECT_TRUE(system.ask(actor, Use{}).ok());
}

}  // namespace
}  // namespace troupe::actors::changed
// NOLINTEND(bugprone-derived-method-shadowing-base-method)

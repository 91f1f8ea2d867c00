// Cluster::roll() has both versions in one process, and must still act as two programs do.
// cluster-tests/versions has the same changes on real nodes.

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <string>

#include "node/testing/cluster.hpp"

namespace troupe::rolls {
namespace {

using namespace std::chrono_literals;
using actors::Protocol;

struct Priced {
  int price = 0;
  TROUPE_MESSAGE(Priced, price)
};
struct WithAddedField {
  int price = 0;
  std::string category{};
  TROUPE_MESSAGE(Priced, price, category)
};
struct WithRenamedField {
  int cents = 0;
  static constexpr std::array former_fields{base::FormerField{.name = "price", .now = "cents"}};
  TROUPE_MESSAGE(Priced, cents)
};
struct WithUndeclaredField {
  int amount = 0;
  TROUPE_MESSAGE(Priced, amount)
};
struct WithNewName {
  int price = 0;
  std::string category{};
  static constexpr std::array former_names{"Priced"};
  TROUPE_MESSAGE(Valued, price, category)
};

template <class Price>
struct GetPrice {
  using Reply = Price;
  TROUPE_MESSAGE(GetPrice)
};

template <class Price>
int value_of(const Price& price) {
  return price.troupe_fields()([](int first, const auto&... /*others*/) { return first; });
}

template <class Price>
class Item : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Price, GetPrice<Price>>;
  void on(const Price& price) { price_ = value_of(price); }
  [[nodiscard]] Price on(const GetPrice<Price>& /*unused*/) const { return {price_}; }

 private:
  int price_ = 0;
  TROUPE_STATE(price_)
};

template <class Price>
void host_items(node::Node& node) {
  node.host<Item<Price>>("item/*");
}

/// Sets and reads prices through each node, and returns the errors. No price may be wrong.
template <class Price>
std::string errors_with(testing::Cluster& cluster) {
  std::string errors;
  int price = 0;
  for (const std::string& node : cluster.nodes()) {
    for (int key = 0; key < 6; ++key) {
      const auto item = cluster.node(node).find<Protocol<Price, GetPrice<Price>>>("item", key);
      const auto set = item.ask(Price{++price}, 1min).get();
      const auto got = item.ask(GetPrice<Price>{}, 1min).get();
      errors += (set.ok() ? "" : set.error().text()) + (got.ok() ? "" : got.error().text());
      EXPECT_TRUE(!set.ok() || !got.ok() || value_of(got.value()) == price);
    }
  }
  return errors;
}

template <class Next>
void expect_no_error_in_a_roll() {
  testing::Cluster cluster{1, host_items<Priced>};
  cluster.roll(host_items<Next>, [&] {
    EXPECT_EQ(errors_with<Priced>(cluster), "");
    EXPECT_EQ(errors_with<Next>(cluster), "");
  });
}

TEST(RollInTheKit, ReadsAnAddedFieldInBothDirections) {
  expect_no_error_in_a_roll<WithAddedField>();
}

TEST(RollInTheKit, FollowsARenamedFieldInBothDirections) {
  expect_no_error_in_a_roll<WithRenamedField>();
}

TEST(RollInTheKit, ReadsARenamedMessageWithOtherFields) {
  testing::Cluster cluster{1, host_items<Priced>};
  cluster.roll(host_items<WithNewName>, [&] { EXPECT_EQ(errors_with<Priced>(cluster), ""); });
  EXPECT_EQ(errors_with<WithNewName>(cluster), "");
}

TEST(RollInTheKit, RefusesARenameThatIsNotDeclared) {
  testing::Cluster cluster{1, host_items<Priced>};
  cluster.roll(host_items<WithUndeclaredField>);
  EXPECT_NE(errors_with<Priced>(cluster).find("former_fields"), std::string::npos);
}

}  // namespace
}  // namespace troupe::rolls

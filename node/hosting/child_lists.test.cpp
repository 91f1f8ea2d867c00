#include "node/hosting/child_lists.hpp"

#include <stdexcept>

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class ListingParent : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Quit>;
  explicit ListingParent(const std::vector<std::string>* children) : children_(children) {}
  void on_start() override {
    for (const std::string& child : *children_) {
      start<Adder>("solo", child);
    }
  }
  void on(const Quit& /*unused*/) { throw std::runtime_error{"a bug"}; }

 private:
  const std::vector<std::string>* children_;
};

/// Gives the calls of start() to the Hosting.
class OrderingNames final : public actors::Names {
 public:
  OrderingNames(Hosting& hosting, NameDirectory& names) : hosting_(hosting), names_(names) {}
  void start_any(const std::string& name) override {
    hosting_.give_command(Order::start, name, {});
  }
  void stop(const std::string& name) override { hosting_.give_command(Order::stop, name, {}); }
  actors::AnyRef find_any(const std::string& name) override { return names_.ref(name); }
  [[nodiscard]] std::vector<actors::Member> members() const override { return {}; }
  base::Outcome publish_any(const std::string&, actors::Envelope&&) override {
    return base::Outcome::refused;
  }
  void subscribe_any(const std::string&, actors::Subscription) override {}
  [[nodiscard]] std::string key_of(const std::string&) const override { return {}; }

 private:
  Hosting& hosting_;
  NameDirectory& names_;
};

class ChildListsTest : public WithHosting {
 protected:
  /// "?" marks a child that is left over.
  [[nodiscard]] std::string stored() const {
    std::string text;
    for (const registry::TreeName& each : hosting.trees().tree_of("solo")->names) {
      text += each.name + (each.origin == registry::TreeOrigin::left_over ? "? " : " ");
    }
    return text;
  }

  OrderingNames ordering{hosting, names};
  std::vector<std::string> children{"a", "b", "c"};
};

TEST_F(ChildListsTest, FollowAParentThatRestartsAloneAndRestartNoChild) {
  system.core().set_names(&ordering);
  kinds.let_all_give_way();
  kinds.host<ListingParent>("solo", {}, &children).value();
  give(Order::start, "solo");
  run_for(1s);
  EXPECT_EQ(stored(), "solo solo/a solo/b solo/c ");
  children = {"c", "a"};
  EXPECT_EQ(find("solo").tell(Quit{}), base::Outcome::accepted);
  run_for(1s);
  EXPECT_EQ(stored(), "solo solo/c solo/a solo/b? ");
  EXPECT_EQ(starts, (std::map<std::string, int>{{"solo/a", 1}, {"solo/b", 1}, {"solo/c", 1}}));
}

}  // namespace
}  // namespace troupe::node::lone

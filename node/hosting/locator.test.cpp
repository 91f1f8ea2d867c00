#include "node/hosting/locator.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class LocatorTest : public WithCatalog {
 protected:
  void on_event(const registry::Event& event) override {
    claims_done += std::holds_alternative<registry::ClaimDone>(event) ? 1 : 0;
    WithCatalog::on_event(event);
  }

  int claims_done = 0;
};

TEST_F(LocatorTest, SaysWhetherAMessageMayStartAName) {
  EXPECT_EQ(locator.check_start("job/Ada Lovelace"), base::Outcome::accepted);
  EXPECT_EQ(locator.check_start("job/"), base::Outcome::no_such_actor);
  tree.next = Supervision::Permit::never;
  EXPECT_EQ(locator.check_start("job/1"), base::Outcome::stopped);
}

TEST_F(LocatorTest, ClaimsAgainUntilANodeHostsTheName) {
  carry_out(cluster.set_hosts({}, clock.now()));
  ASSERT_EQ(find("job/1").tell(Add{}), base::Outcome::accepted);
  run_for(2s);
  EXPECT_TRUE(starts.empty());
  carry_out(cluster.set_hosts({"job/*"}, clock.now()));
  run_for(500ms);
  EXPECT_EQ(starts["job/1"], 1);
}

TEST_F(LocatorTest, ClaimsOnceForAllNamesOfASlotThatWait) {
  carry_out(cluster.set_hosts({}, clock.now()));
  std::vector<std::string> waiting;
  for (int key = 0; waiting.size() < 20; ++key) {
    const std::string name = "job/" + std::to_string(key);
    if (locator.slot_of(name) == locator.slot_of("job/0")) {
      waiting.push_back(name);
    }
  }
  for (const std::string& name : waiting) {
    ASSERT_EQ(find(name).tell(Add{}), base::Outcome::accepted);
    run_for(5ms);
  }
  claims_done = 0;
  run_for(3s);
  EXPECT_LE(claims_done, 10);
  carry_out(cluster.set_hosts({"job/*"}, clock.now()));
  run_for(500ms);
  EXPECT_EQ(starts.size(), waiting.size());
}

TEST_F(LocatorTest, TellsAskersWhyNoNodeCouldMakeTheActor) {
  carry_out(cluster.set_hosts({"lacking"}, clock.now()));
  hosted.add({cluster.self()});
  auto asked = find("lacking").ask(Add{});
  run_for(50ms);
  EXPECT_TRUE(asked.get().error().reason.ends_with("n1 does not host 'lacking'"));
}

}  // namespace
}  // namespace troupe::node::lone

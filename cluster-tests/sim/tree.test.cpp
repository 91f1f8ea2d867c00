// Started names below started names: their order outlives every node.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"

namespace troupe::harness {
namespace {

using actors::Strategy;
using std::chrono::milliseconds;
using std::chrono::seconds;
namespace control = node::control;

struct Fail {
  TROUPE_MESSAGE(Fail)
};
struct Ping {
  using Reply = std::string;  ///< the node
  TROUPE_MESSAGE(Ping)
};

/// What ran where, in the order of events: "+NAME" and "-NAME".
struct Diary {
  std::vector<std::string> lines;
  std::map<std::string, int> lives;
  std::vector<std::string> notices;

  [[nodiscard]] std::string text_since(std::size_t line) const {
    std::string text;
    for (; line < lines.size(); ++line) {
      text += (text.empty() ? "" : " ") + lines[line];
    }
    return text;
  }
};

class Machine : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Fail, Ping>;
  explicit Machine(Diary& diary) : diary_(diary) {}
  void on_start() override {
    diary_.lines.push_back("+" + name());
    ++diary_.lives[name()];
  }
  void on_stop(actors::ExitReason) override { diary_.lines.push_back("-" + name()); }
  void on(const Fail&) { throw std::runtime_error{"broken"}; }
  std::string on(const Ping&) { return system().node().name; }

 protected:
  Diary& diary_;
};

/// Starts a, b and c below itself.
class Plant : public Machine {
 public:
  using Machine::Machine;
  void on_start() override {
    Machine::on_start();
    for (const char* each : {"a", "b", "c"}) {
      start<Machine>(name(), each);
    }
  }
};
class WatchfulPlant : public Plant {
 public:
  using Plant::Plant;
  void on(const actors::Terminated& notice) {
    diary_.notices.push_back(notice.name + ": " + notice.text);
  }
  using Machine::on;
};

class Trees : public WorldTest {
 protected:
  void SetUp() override {
    world.prepare = [this, before = world.prepare](node::Node& node) {
      before(node);
      const actors::SpawnOptions fragile{
          .restart = {.restarts_max = 1, .backoff_min = milliseconds{10}}};
      node.host<Plant>("plant", {}, std::ref(diary));
      node.host<Machine>("plant/*", fragile, std::ref(diary));
      node.host<WatchfulPlant>("watchful", {}, std::ref(diary));
      node.host<Machine>("watchful/a", fragile, std::ref(diary));
      node.host<Machine>("watchful/*", fragile, std::ref(diary));
      node.host<Plant>("rest", {.strategy = Strategy::rest_for_one}, std::ref(diary));
      node.host<Machine>("rest/b", {}, std::ref(diary));
      node.host<Machine>("rest/*", {}, std::ref(diary));
      node.host<Plant>("all", {.strategy = Strategy::one_for_all}, std::ref(diary));
      node.host<Machine>("all/*", {}, std::ref(diary));
      node.host<Machine>("press", {}, std::ref(diary));
      node.host<Machine>("press/*", {}, std::ref(diary));
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }

  /// Where a name runs.
  std::string home(const std::string& name, const std::string& from = "n1") {
    return world.finish(world.node(from).find<Machine>(name).ask(Ping{})).value_or("nowhere");
  }
  bool run_until_lives(const std::map<std::string, int>& lives) {
    const bool is_so = world.run_until([&] { return diary.lives == lives; }, seconds{20});
    world.run_for(milliseconds{500});
    EXPECT_EQ(diary.lives, lives);
    return is_so;
  }
  void fail(const std::string& name) {
    EXPECT_EQ(world.node("n1").find<Machine>(name).tell(Fail{}), base::Outcome::accepted);
  }

  Diary diary;
};

TEST_F(Trees, OutliveTheNodeOfTheirTop) {
  world.node("n1").start<Plant>("plant");
  ASSERT_TRUE(run_until_lives({{"plant", 1}, {"plant/a", 1}, {"plant/b", 1}, {"plant/c", 1}}));
  const std::string top = home("plant");
  int with_it = 0;
  std::map<std::string, int> expected{{"plant", 2}};
  const std::string other = top == "n1" ? "n2" : "n1";
  for (const char* each : {"plant/a", "plant/b", "plant/c"}) {
    expected[each] = home(each) == top ? 2 : 1;
    with_it += expected[each] - 1;
  }
  EXPECT_LT(with_it, 3);
  world.crash(top);
  EXPECT_TRUE(run_until_lives(expected)) << "the children go on running";
}

TEST_F(Trees, StopInOrderAndRestUntilTheNextStart) {
  world.node("n1").start<Plant>("plant");
  ASSERT_TRUE(run_until_lives({{"plant", 1}, {"plant/a", 1}, {"plant/b", 1}, {"plant/c", 1}}));
  EXPECT_NE(home("plant/x"), "nowhere") << "started by a message";
  const std::size_t before = diary.lines.size();
  world.node("n3").stop("plant");
  world.run_for(seconds{2});
  EXPECT_EQ(std::erase(diary.lines, "-plant/x"), 1U);
  EXPECT_EQ(diary.text_since(before), "-plant/c -plant/b -plant/a -plant");
  for (const char* each : {"plant", "plant/a", "plant/x"}) {
    for (const char* from : {"n1", "n2", "n3"}) {
      const auto asked = world.finish(world.node(from).find<Machine>(each).ask(Ping{}));
      ASSERT_FALSE(asked.ok()) << each;
      EXPECT_EQ(asked.error().outcome, base::Outcome::stopped) << each << " from " << from;
    }
  }
  world.node("n2").start<Machine>("plant", "b");
  world.run_for(seconds{1});
  EXPECT_EQ(diary.lives["plant/b"], 1) << "nothing runs below a stopped name";
  world.node("n2").start<Plant>("plant");
  EXPECT_TRUE(run_until_lives(
      {{"plant", 2}, {"plant/a", 2}, {"plant/b", 2}, {"plant/c", 2}, {"plant/x", 1}}));
}

TEST_F(Trees, DoNotBeginWithANameThatWasStopped) {
  world.node("n1").start<Machine>("press");
  ASSERT_TRUE(run_until_lives({{"press", 1}}));
  world.node("n1").stop("press");
  world.run_for(seconds{1});
  world.node("n1").start<Machine>("press", "a");
  EXPECT_TRUE(run_until_lives({{"press", 1}, {"press/a", 1}}));
}

TEST_F(Trees, AFailureClimbsWhenTheBudgetIsSpent) {
  world.node("n1").start<Plant>("plant");
  ASSERT_TRUE(run_until_lives({{"plant", 1}, {"plant/a", 1}, {"plant/b", 1}, {"plant/c", 1}}));
  fail("plant/a");
  ASSERT_TRUE(run_until_lives({{"plant", 1}, {"plant/a", 2}, {"plant/b", 1}, {"plant/c", 1}}));
  fail("plant/a");
  ASSERT_TRUE(run_until_lives({{"plant", 2}, {"plant/a", 3}, {"plant/b", 1}, {"plant/c", 1}}))
      << "the plant failed, too, and started it again";
}

TEST_F(Trees, AParentCanHearOfAnEndInsteadOfFailing) {
  world.node("n1").start<Plant>("watchful");
  const std::map<std::string, int> lives{
      {"watchful", 1}, {"watchful/a", 2}, {"watchful/b", 1}, {"watchful/c", 1}};
  ASSERT_TRUE(world.run_until([&] { return diary.lives.size() == 4; }, seconds{5}));
  for (int i = 0; i < 2; ++i) {
    fail("watchful/a");
    world.run_for(milliseconds{500});
  }
  EXPECT_TRUE(run_until_lives(lives));
  EXPECT_EQ(diary.notices, std::vector<std::string>{"watchful/a: broken"});
  EXPECT_EQ(home("watchful/a"), "nowhere") << "it rests until the next start";
  world.node("n2").start<Machine>("watchful", "a");
  EXPECT_TRUE(world.run_until([&] { return diary.lives["watchful/a"] == 3; }, seconds{5}));
}

TEST_F(Trees, LaterOnesRestartWithTheOneThatTheyBuildOn) {
  world.node("n1").start<Plant>("rest");
  ASSERT_TRUE(run_until_lives({{"rest", 1}, {"rest/a", 1}, {"rest/b", 1}, {"rest/c", 1}}));
  EXPECT_EQ(diary.text_since(0), "+rest +rest/a +rest/b +rest/c");
  fail("rest/b");
  ASSERT_TRUE(run_until_lives({{"rest", 1}, {"rest/a", 1}, {"rest/b", 2}, {"rest/c", 2}}));
  EXPECT_EQ(diary.text_since(4), "-rest/c +rest/b +rest/c");
}

TEST_F(Trees, AllRestartTogether) {
  world.node("n1").start<Plant>("all");
  ASSERT_TRUE(run_until_lives({{"all", 1}, {"all/a", 1}, {"all/b", 1}, {"all/c", 1}}));
  world.crash(home("all/b"));
  ASSERT_TRUE(world.run_until([&] { return diary.lives["all/c"] == 2; }, seconds{20}));
  world.run_for(seconds{1});
  for (const char* each : {"all/a", "all/b", "all/c"}) {
    EXPECT_EQ(diary.lives[each], 2) << each;
  }
}

}  // namespace
}  // namespace troupe::harness

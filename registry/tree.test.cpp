#include "registry/tree.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

namespace troupe::registry {
namespace {

using Kind = TreeEvent::Kind;

class TreeTest : public ::testing::Test {
 protected:
  bool start(const std::string& name, std::vector<std::string> above = {}) {
    return apply(tree_, {.kind = Kind::start, .name = name, .above = std::move(above)});
  }
  void stop(const std::string& name) { apply(tree_, {.kind = Kind::stop, .name = name}); }
  /// Carries out the order of a name on node 1.
  void obey(const std::string& name) {
    const TreeName& own = *tree_.find(name);
    apply(tree_, {.kind = own.want == Want::run && own.epoch == 1 ? Kind::begins : Kind::ended,
                  .name = name,
                  .order = own.order,
                  .epoch = 1});
  }
  void fail(const std::string& name) {
    apply(tree_, {.kind = Kind::ended, .name = name, .order = tree_.find(name)->order, .epoch = 1});
  }
  /// Each name of the tree: "+" runs or has to, "-" halts, "x" ends.
  [[nodiscard]] std::string text() const {
    std::string text;
    for (const TreeName& each : tree_.names) {
      text += each.name + (each.want == Want::run ? "+ " : each.want == Want::halt ? "- " : "x ");
    }
    return text;
  }
  /// Obeys until nothing changes.
  void settle() {
    for (std::uint64_t before = 0; before != tree_.orders;) {
      before = tree_.orders;
      for (const TreeName& each : std::vector<TreeName>{tree_.names}) {
        if (tree_.is_ordered(each) && tree_.find(each.name)->obeyed != each.order) {
          obey(each.name);
        }
      }
    }
  }

  Tree tree_;
};

TEST_F(TreeTest, TheNearestNameAboveIsTheParent) {
  start("plant/north/a", {"plant"});
  EXPECT_EQ(tree_.parent_of("plant/north/a")->name, "plant");
  start("plant/north");
  EXPECT_EQ(tree_.parent_of("plant/north/a")->name, "plant/north");
  EXPECT_EQ(tree_.parent_of("plant"), nullptr);
  EXPECT_FALSE(start("plant/north")) << "it was started before";
  EXPECT_EQ(tree_of("plant/north/a"), "plant/**");
}

TEST_F(TreeTest, AFullTreeTakesNoFurtherName) {
  Tree full;
  for (std::size_t i = 0; i < Tree::names_max; ++i) {
    full.names.push_back({.name = "p/" + std::to_string(i)});
  }
  EXPECT_FALSE(apply(full, {.kind = TreeEvent::Kind::start, .name = "p/new"}));
  EXPECT_EQ(full.names.size(), Tree::names_max);
}

TEST_F(TreeTest, StopEndsTheLastOneFirst) {
  start("p/a", {"p"});
  start("p/b");
  start("p/b/x");
  stop("p");
  EXPECT_EQ(text(), "p+ p/a+ p/b+ p/b/xx ");
  fail("p/b/x");
  EXPECT_EQ(text(), "p+ p/a+ p/bx ");
  fail("p/b");
  fail("p/a");
  EXPECT_EQ(text(), "px ");
  fail("p");
  EXPECT_FALSE(start("p/a")) << "nothing runs below a stopped name";
  EXPECT_TRUE(start("p"));
  EXPECT_TRUE(start("p/a"));
  EXPECT_EQ(text(), "p+ p/a+ ");
}

TEST_F(TreeTest, AStartDuringTheStopBeginsAnewAfterIt) {
  start("p/a", {"p"});
  stop("p");
  start("p");
  EXPECT_EQ(text(), "p+ p/ax ");
  fail("p/a");
  EXPECT_EQ(text(), "px ");
  fail("p");
  EXPECT_EQ(text(), "p+ ");
  EXPECT_FALSE(tree_.is_stopped("p"));
}

TEST_F(TreeTest, LaterOnesBeginAnewWithTheOneThatTheyBuildOn) {
  start("p");
  apply(tree_, {.kind = Kind::strategy, .name = "p", .strategy = TreeStrategy::rest_for_one});
  for (const char* name : {"p/a", "p/b", "p/c"}) {
    start(name);
  }
  settle();
  ASSERT_EQ(text(), "p+ p/a+ p/b+ p/c+ ");
  fail("p/b");
  EXPECT_EQ(text(), "p+ p/a+ p/b+ p/c- ");
  const std::uint64_t before = tree_.find("p/b")->order;
  obey("p/c");
  EXPECT_GT(tree_.find("p/b")->order, before) << "now it begins anew";
  EXPECT_EQ(text(), "p+ p/a+ p/b+ p/c- ");
  obey("p/b");
  EXPECT_EQ(text(), "p+ p/a+ p/b+ p/c+ ");
}

TEST_F(TreeTest, AllBeginAnewAlsoAnEarlierOneThatHasBegunLater) {
  const std::vector<std::function<void()>> changes{
      [this] {
        stop("p/a");
        settle();
        start("p/a");
      },
      [this] {
        apply(tree_, {.kind = Kind::declare, .name = "p", .names = {"p/c", "p/a", "p/b"}});
      },
      [this] {
        start("p/new");
        apply(tree_, {.kind = Kind::declare, .name = "p", .names = {"p/new", "p/a", "p/b", "p/c"}});
      }};
  for (const auto& change : changes) {
    tree_ = {};
    start("p");
    apply(tree_, {.kind = Kind::strategy, .name = "p", .strategy = TreeStrategy::one_for_all});
    for (const char* name : {"p/a", "p/b", "p/c"}) {
      start(name);
    }
    settle();
    change();
    settle();
    const std::uint64_t before = tree_.orders;
    fail("p/b");
    settle();
    for (const TreeName* const child : tree_.below("p")) {
      EXPECT_TRUE(child->is_up() && child->order > before) << child->name << " of " << text();
    }
  }
}

TEST_F(TreeTest, OneThatIsGivenUpRestsUntilTheNextStart) {
  start("p/a", {"p"});
  apply(tree_, {.kind = Kind::given_up,
                .name = "p/a",
                .order = tree_.find("p/a")->order,
                .epoch = 1,
                .text = "no disk"});
  EXPECT_EQ(tree_.find("p/a")->failure, "no disk");
  const TreeHold hold{.epoch = 2};
  EXPECT_EQ(duty_of(tree_, *tree_.find("p/a"), hold).step, TreeStep::none);
  start("p/a");
  EXPECT_EQ(duty_of(tree_, *tree_.find("p/a"), hold).step, TreeStep::begin);
}

class ChangedTreeTest : public TreeTest {
 protected:
  ChangedTreeTest() {
    start("p");
    apply(tree_, {.kind = Kind::strategy, .name = "p", .strategy = TreeStrategy::rest_for_one});
    for (const char* name : {"p/a", "p/b", "p/c"}) {
      start(name);
    }
    settle();
  }
  bool declare(std::vector<std::string> names, std::uint64_t epoch = 1) {
    return apply(tree_,
                 {.kind = Kind::declare, .name = "p", .epoch = epoch, .names = std::move(names)});
  }
  bool forget(const std::string& name) {
    return apply(tree_, {.kind = Kind::forget, .name = name, .names = {name}});
  }
};

TEST_F(ChangedTreeTest, TakesTheDeclaredOrderAndKeepsOthersBehindTheirElders) {
  start("p/new");
  settle();
  const std::uint64_t orders = tree_.orders;
  EXPECT_TRUE(declare({"p/new", "p/b"}));
  EXPECT_EQ(text(), "p+ p/a+ p/new+ p/b+ p/c+ ");
  EXPECT_EQ(tree_.orders, orders) << "nothing restarts";
  EXPECT_FALSE(declare({"p/new", "p/b"}));
}

TEST_F(ChangedTreeTest, IgnoresTheDeclarationOfAFormerHolder) {
  declare({"p/a", "p/b", "p/c"}, 2);
  EXPECT_FALSE(declare({"p/c", "p/a"}, 1));
}

TEST_F(ChangedTreeTest, ForgetsOnlyWhatAnEarlierStartHasDeclaredAndNobodyHasStartedSince) {
  declare({"p/a", "p/b"});
  declare({});
  start("p/a");
  EXPECT_FALSE(forget("p/a"));
  EXPECT_FALSE(forget("p/c"));
  EXPECT_TRUE(forget("p/b"));
  EXPECT_EQ(text(), "p+ p/a+ p/c+ ");
}

TEST_F(ChangedTreeTest, ARetryUndoesNoStop) {
  const TreeEvent retry{.kind = Kind::retry, .name = "p", .order = tree_.find("p")->order};
  EXPECT_FALSE(apply(tree_, retry));
  apply(tree_, {.kind = Kind::given_up, .name = "p", .order = retry.order, .text = "a bug"});
  Tree other = tree_;
  EXPECT_TRUE(apply(other, retry));
  EXPECT_EQ(other.find("p")->failure, "");
  stop("p");
  EXPECT_FALSE(apply(tree_, retry));
}

/// TreeName and Tree of the release 0.5.0.
struct TreeNameOf05 {
  std::string name{};
  Want want{};
  std::uint64_t order = 0;
  TreeStrategy strategy{};
  bool is_stopped = false;
  bool starts_again = false;
  std::string failure{};
  std::uint64_t obeyed = 0;
  bool runs = false;
  std::uint64_t epoch = 0;
  bool restarts_subtree = false;
  bool is_left_out = false;
  bool halts_with_parent = false;
  TROUPE_MESSAGE(TreeNameOf05, name, want, order, strategy, is_stopped, starts_again, failure,
                 obeyed, runs, epoch, restarts_subtree, is_left_out, halts_with_parent)
};
struct TreeOf05 {
  std::uint64_t orders = 0;
  std::vector<TreeNameOf05> names{};
  TROUPE_MESSAGE(TreeOf05, orders, names)
};

TEST_F(ChangedTreeTest, RestartsNobodyWhenAnOldNodeForgetsWhoIsPassedOver) {
  declare({"p/a", "p/c"});
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(apply(tree_, {.kind = Kind::pass_over, .name = "p/b"}));
    EXPECT_EQ(text(), "p+ p/a+ p/b- p/c+ ");
    const auto released = base::from_wire<TreeOf05>(base::to_wire(tree_));
    tree_ = base::from_wire<Tree>(base::to_wire(released.value())).value();
    EXPECT_TRUE(declare({"p/a", "p/c"}));
    EXPECT_EQ(text(), "p+ p/a+ p/b+ p/c+ ");
  }
}

/// TreeName and Tree of the release 0.3.0.
struct ReleasedTreeName {
  std::string name{};
  Want want{};
  std::uint64_t order = 0;
  TreeStrategy strategy{};
  bool is_stopped = false;
  bool starts_again = false;
  std::string failure{};
  std::uint64_t obeyed = 0;
  bool runs = false;
  std::uint64_t epoch = 0;
  TROUPE_MESSAGE(ReleasedTreeName, name, want, order, strategy, is_stopped, starts_again, failure,
                 obeyed, runs, epoch)
};
struct ReleasedTree {
  std::uint64_t orders = 0;
  std::vector<ReleasedTreeName> names{};
  TROUPE_MESSAGE(ReleasedTree, orders, names)
};

TEST_F(TreeTest, ResumesASubtreeThatAnOldNodeHasWrittenDuringItsRestart) {
  apply(tree_, {.kind = Kind::start, .name = "p/a", .above = {"p"}, .restarts_subtree = true});
  settle();
  fail("p");
  ASSERT_EQ(text(), "p+ p/a- ");
  EXPECT_FALSE(apply(tree_, {.kind = Kind::resume, .name = "p/a"}));
  const auto released = base::from_wire<ReleasedTree>(base::to_wire(tree_));
  tree_ = base::from_wire<Tree>(base::to_wire(released.value())).value();
  EXPECT_TRUE(apply(tree_, {.kind = Kind::resume, .name = "p/a"}));
  EXPECT_EQ(text(), "p+ p/a+ ");
}

}  // namespace
}  // namespace troupe::registry

#include "registry/tree_order.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::registry {
namespace {

TreeName up(std::string name) {
  return {.name = std::move(name), .order = 1, .obeyed = 1, .runs = true};
}

/// p has a, b and c. b has x, which was started last.
Tree running_tree(TreeStrategy strategy, bool restarts_subtree) {
  Tree tree{.orders = 1, .names = {up("p"), up("p/a"), up("p/b"), up("p/c"), up("p/b/x")}};
  tree.names[0].strategy = strategy;
  tree.names[0].restarts_subtree = restarts_subtree;
  return tree;
}

std::string predecessors(const Tree& tree, const std::string& name) {
  std::string text;
  EXPECT_EQ(find_predecessor(tree, *tree.find(name),
                             [&text](const TreeName& each) {
                               text += each.name + " ";
                               return false;
                             }),
            nullptr);
  return text;
}

TEST(TreeOrder, StartsEachSubtreeBeforeTheNextSibling) {
  const Tree tree = running_tree(TreeStrategy::one_for_one, true);
  std::string text;
  for (const TreeName* each : start_sequence(tree)) {
    text += each->name + " ";
  }
  EXPECT_EQ(text, "p p/a p/b p/b/x p/c ");
}

TEST(TreeOrder, GivesPredecessorsOnlyInGroupsAndSubtrees) {
  EXPECT_EQ(predecessors(running_tree(TreeStrategy::one_for_one, false), "p/c"), "");
  EXPECT_EQ(predecessors(running_tree(TreeStrategy::rest_for_one, false), "p/c"), "p/b p/a ");
  Tree tree = running_tree(TreeStrategy::one_for_one, true);
  EXPECT_EQ(predecessors(tree, "p/c"), "p/b p/a p/b/x p ");
  EXPECT_EQ(predecessors(tree, "p/b"), "p/a p ");
  tree.names[2].is_passed_over = true;
  EXPECT_EQ(predecessors(tree, "p/c"), "p/a p ");
}

TEST(TreeOrder, NamesTheCauseOfAWait) {
  Tree tree = running_tree(TreeStrategy::rest_for_one, false);
  EXPECT_EQ(awaited_by(tree, tree.names[3]).name, nullptr);
  apply(tree, {.kind = TreeEvent::Kind::ended, .name = "p/a", .order = 1});
  EXPECT_EQ(awaited_by(tree, tree.names[1]).name, tree.find("p/c"));
  EXPECT_TRUE(awaited_by(tree, tree.names[1]).has_to_end);
  for (const char* name : {"p/c", "p/b"}) {
    apply(tree, {.kind = TreeEvent::Kind::ended, .name = name, .order = tree.find(name)->order});
  }
  EXPECT_EQ(awaited_by(tree, tree.names[3]).name, tree.find("p/a"));
  EXPECT_FALSE(awaited_by(tree, tree.names[3]).has_to_end);
}

}  // namespace
}  // namespace troupe::registry

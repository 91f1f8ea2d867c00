#include "registry/names/stored_tree.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "base/random.hpp"

namespace troupe::registry {
namespace {

class StoredTreeTest : public ::testing::Test {
 protected:
  StoredTreeTest() {
    for (int i = 0; i < 100; ++i) {
      wanted_.names.push_back({.name = "p/" + std::to_string(i)});
    }
    EXPECT_TRUE(write().is_whole);
  }

  /// Checks each way by which `wanted_` reaches the store and a node.
  TreeChanged write() {
    Record next;
    next.args = stored_.encode(bytes_, wanted_);
    EXPECT_EQ(next.args, base::to_wire(wanted_));
    put_ = shortened_put(bytes_, next);
    base::Bytes completed = put_.record.args;
    completed.insert(completed.begin() + put_.kept_at, bytes_.end() - put_.kept, bytes_.end());
    EXPECT_EQ(completed, next.args);
    TreeChanged change = stored_.read(bytes_, next);
    bytes_ = next.args;
    followed_.update(change.tree, change.removed);
    for (const Tree* each : {&followed_, &stored_.tree(), &stored_.draft()}) {
      EXPECT_EQ(base::to_wire(*each), bytes_);
      for (const TreeName& name : each->names) {
        EXPECT_EQ(each->find(name.name), &name);
      }
    }
    return change;
  }

  StoredTree stored_;
  Tree wanted_;
  Tree followed_;
  base::Bytes bytes_;
  Put put_;
};

TEST_F(StoredTreeTest, ReportsOnlyTheNamesThatDiffer) {
  wanted_.names[3].order = 70'000;
  wanted_.names.erase(wanted_.names.begin() + 5);
  const TreeChanged change = write();
  EXPECT_FALSE(change.is_whole);
  EXPECT_EQ(change.tree.find("p/3")->order, 70'000U);
  EXPECT_LE(change.tree.names.size(), 2U);
  EXPECT_EQ(change.removed, std::vector<std::string>{"p/5"});
  EXPECT_LT(put_.record.args.size(), bytes_.size() / 8);
}

TEST_F(StoredTreeTest, FollowsEachMoveOfAName) {
  for (std::size_t from = 0; from < 100; from += 11) {
    for (std::size_t to = 0; to < 100; to += 9) {
      std::swap(wanted_.names[from], wanted_.names[to]);
      wanted_.names.push_back({.name = "p/new" + std::to_string(++wanted_.orders)});
      (void)write();
      wanted_.names.erase(wanted_.names.begin() + static_cast<std::ptrdiff_t>(to));
      (void)write();
    }
  }
}

TEST_F(StoredTreeTest, ForgetsADraftThatTheStoreHasNotTaken) {
  ASSERT_TRUE(apply(stored_.draft(), {.kind = TreeEvent::Kind::stop, .name = "p/7"}));
  stored_.draft().erase("p/8");
  EXPECT_TRUE(write().tree.names.empty());
}

TEST_F(StoredTreeTest, ResetsEachDraftWhateverTheStoreHasTaken) {
  base::Random random{1};
  const auto change = [&](Tree& tree) {
    for (std::uint64_t count = random.below(3); count > 0; --count) {
      TreeName& one = tree.names[random.below(tree.names.size())];
      switch (random.below(5)) {
        case 0: tree.erase(std::string{one.name}); break;
        case 1: tree.names.push_back({.name = "p/" + std::to_string(random.next())}); break;
        case 2:
          std::swap(one, tree.names[random.below(tree.names.size())]);
          tree.places.clear();
          break;
        default: one.order = random.below(100'000);
      }
    }
  };
  for (int step = 0; step < 3'000; ++step) {
    Tree& draft = stored_.draft();
    ASSERT_EQ(draft.names, wanted_.names) << step;
    change(draft);
    ASSERT_EQ(stored_.encode(bytes_, draft), base::to_wire(draft)) << step;
    if (random.below(2) == 0) {
      wanted_ = draft;
    }
    for (std::uint64_t reads = random.below(3) + 1; reads > 0; --reads) {
      change(wanted_);
      Record next;
      next.args = base::to_wire(wanted_);
      (void)stored_.read(bytes_, next);
      bytes_ = next.args;
    }
  }
}

TEST_F(StoredTreeTest, ReadsAnotherLayoutWhole) {
  Record next;
  next.args = base::to_wire_by_name(wanted_);
  const TreeChanged change = stored_.read(bytes_, next);
  bytes_ = next.args;
  EXPECT_TRUE(change.is_whole);
  EXPECT_EQ(change.tree.names, wanted_.names);
  EXPECT_TRUE(write().is_whole);
}

}  // namespace
}  // namespace troupe::registry

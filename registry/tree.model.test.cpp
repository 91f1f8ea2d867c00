// Nodes that see the tree late, act in any order, move names, and die; handlers that throw; starts
// and stops by others. The rules of the tree are checked after each event.

#include "registry/tree.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "base/random.hpp"

namespace troupe::registry {
namespace {

using Kind = TreeEvent::Kind;

struct Flaws {
  TreeRules rules{};
  bool compares = true;  ///< the store refuses a change by somebody who has not seen the last one
};

const std::vector<std::string> all_names{"p", "p/a", "p/b", "p/b/x", "p/b/y", "p/c", "p/d"};

class TreeWorld {
 public:
  TreeWorld(std::uint64_t seed, TreeStrategy strategy, Flaws flaws)
      : random_(seed), strategy_(strategy), flaws_(flaws) {
    write(0, {.kind = Kind::start, .name = "p"});
    write(0, {.kind = Kind::strategy, .name = "p", .strategy = strategy});
  }

  /// Returns what went wrong.
  std::string play() {
    constexpr int troubled = 1'200;
    for (int i = 0; i < 4'000 && wrong_.empty(); ++i) {
      const std::size_t node = random_.below(nodes_.size());
      if (i < troubled) {
        trouble(node);
      } else if (i == troubled) {
        for (std::size_t each = 0; each < nodes_.size(); ++each) {
          return_if_dead(each);
        }
      } else {
        act(node);
      }
    }
    return wrong_.empty() ? look_at_the_end() : wrong_;
  }
  [[nodiscard]] bool was_stopped() const { return is_stopped_; }

 private:
  struct Holder {
    std::size_t node = 0;
    std::uint64_t epoch = 0;
  };
  struct State {
    Tree tree;
    std::map<std::string, Holder> holders;
  };
  struct Object {
    int since = 0;
    std::size_t next_child = 0;
  };
  struct Node {
    bool is_up = true;
    std::size_t seen = 0;
    std::map<std::string, Object> objects{};
    std::map<std::string, std::uint64_t> begun{};
  };

  [[nodiscard]] const Tree& tree() const { return log_.back().tree; }

  void write(std::size_t node, const TreeEvent& event) {
    State next = log_.back();
    if (!flaws_.compares) {
      next.tree = log_[nodes_[node].seen].tree;
    }
    if (apply(next.tree, event, flaws_.rules)) {
      log_.push_back(std::move(next));
    }
  }

  [[nodiscard]] bool runs(const std::string& name) const {
    return std::ranges::any_of(nodes_,
                               [&](const Node& each) { return each.objects.contains(name); });
  }

  /// Those that have to end before `name` ends or begins.
  [[nodiscard]] std::string later_one(const std::string& name, bool is_gone) const {
    const auto& names = tree().names;
    auto at = std::ranges::find(names, name, &TreeName::name);
    for (const TreeName& each : names) {
      if (is_gone && is_below(each.name, name) && runs(each.name)) {
        return each.name;
      }
    }
    if (at == names.end() || tree().parent_of(name) == nullptr ||
        (!is_gone && !tree().is_ordered(*at))) {
      return {};
    }
    for (++at; at != names.end(); ++at) {
      if (tree().parent_of(at->name) == tree().parent_of(name) && runs(at->name)) {
        return at->name;
      }
    }
    return {};
  }

  void begin(Node& node, const TreeName& seen) {
    const std::string& name = seen.name;
    auto moved = moved_.extract(name);
    const bool goes_on = !moved.empty() && seen.runs && seen.obeyed == seen.order;
    if (runs(name)) {
      wrong_ = name + " runs twice";
    } else if (const std::string later = later_one(name, false); !goes_on && !later.empty()) {
      wrong_ = name + " began while " + later + ", which builds on it, was running";
    }
    node.objects[name] = {goes_on ? moved.mapped() : ++clock_};
    node.begun[name] = seen.order;
  }

  void end(Node& node, const TreeName& name) {
    node.objects.erase(name.name);
    const TreeName* now = tree().find(name.name);
    const bool is_gone = name.want == Want::gone && tree().is_stopped("p");
    if (const std::string later = now == nullptr ? "" : later_one(name.name, is_gone);
        !later.empty()) {
      wrong_ = name.name + " ended before " + later;
    }
  }

  /// A node looks at one name.
  void act(std::size_t id) {
    Node& node = nodes_[id];
    if (!node.is_up) {
      return;
    }
    node.seen += random_.below(log_.size() - node.seen);
    if (random_.below(3) == 0) {
      node.seen = log_.size() - 1;
    }
    const std::string& chosen = all_names[random_.below(all_names.size())];
    const auto holder = log_.back().holders.find(chosen);
    if (holder == log_.back().holders.end()) {
      State next = log_.back();
      next.holders[chosen] = {id, ++last_epoch_};
      log_.push_back(std::move(next));
      node.seen = log_.size() - 1;  // it reads there that it holds the name
      node.begun.erase(chosen);
      return;
    }
    const Tree seen = log_[node.seen].tree;
    const TreeName* name = seen.find(chosen);
    if (holder->second.node != id || name == nullptr) {
      return;
    }
    const bool is_running = node.objects.contains(chosen);
    const TreeDuty duty = duty_of(
        seen, *name,
        {.epoch = holder->second.epoch, .is_running = is_running, .begun = node.begun[chosen]},
        flaws_.rules);
    switch (duty.step) {
      case TreeStep::tell: write(id, duty.event); break;
      case TreeStep::begin: begin(node, *name); break;
      case TreeStep::end: end(node, *name); break;
      case TreeStep::none:
        if (is_running) {
          work(id, node.objects[chosen], chosen);
        }
    }
  }

  /// What the classes do: they start what lies below them, in order.
  void work(std::size_t id, Object& object, const std::string& name) {
    static const std::map<std::string, std::vector<std::string>> below{
        {"p", {"p/a", "p/b", "p/c", "p/d"}}, {"p/b", {"p/b/x", "p/b/y"}}};
    const auto found = below.find(name);
    if (found == below.end()) {
      return;
    }
    if (object.next_child < found->second.size()) {
      write(id, {.kind = Kind::start, .name = found->second[object.next_child++]});
      return;
    }
    for (const std::string& child : found->second) {
      const TreeName* given_up = tree().find(child);
      if (given_up != nullptr && !given_up->failure.empty()) {
        object.next_child = 0;  // the parent failed, too, and begins anew
      }
    }
  }

  void trouble(std::size_t id) {
    Node& node = nodes_[id];
    const std::uint64_t dice = random_.below(100);
    if (dice < 2) {
      node.is_up = false;
      for (const auto& [name, object] : node.objects) {
        failed_[name] = ++clock_;
      }
      node.objects.clear();
    } else if (dice < 6) {
      return_if_dead(id);
    } else if (dice < 11 && !node.objects.empty()) {
      auto at = node.objects.begin();
      std::advance(at, static_cast<std::ptrdiff_t>(random_.below(node.objects.size())));
      const std::string name = at->first;
      if (dice < 9) {
        fail(id, name);
      } else {
        move(id, name);
      }
    } else if (dice == 11 && !is_stopped_ && clock_ > 20 && random_.below(4) == 0) {
      is_stopped_ = true;
      write(id, {.kind = Kind::stop, .name = "p"});
    } else if (dice == 12) {
      write(id, {.kind = Kind::start, .name = "p/d"});
    } else {
      act(id);
    }
  }

  void fail(std::size_t id, const std::string& name) {
    failed_[name] = ++clock_;
    nodes_[id].objects.erase(name);
    if (random_.below(4) == 0 && name != "p") {
      write(id, {.kind = Kind::given_up,
                 .name = name,
                 .order = nodes_[id].begun[name],
                 .epoch = log_.back().holders.at(name).epoch,
                 .text = "too often"});
    }
  }

  /// In order: another node goes on with it.
  void move(std::size_t id, const std::string& name) {
    moved_[name] = nodes_[id].objects.at(name).since;
    nodes_[id].objects.erase(name);
    write(id, {.kind = Kind::hand_over, .name = name, .epoch = log_.back().holders.at(name).epoch});
    State next = log_.back();
    next.holders.erase(name);
    log_.push_back(std::move(next));
  }

  /// Its lease has ended.
  void return_if_dead(std::size_t id) {
    if (!nodes_[id].is_up) {
      State next = log_.back();
      std::erase_if(next.holders, [&](const auto& each) { return each.second.node == id; });
      log_.push_back(std::move(next));
      nodes_[id] = {.seen = nodes_[id].seen};
    }
  }

  std::string look_at_the_end() {
    std::map<std::string, int> since;
    for (const Node& node : nodes_) {
      for (const auto& [name, object] : node.objects) {
        since[name] = object.since;
      }
    }
    if (is_stopped_) {
      const bool is_clean = since.empty() && tree().names.size() == 1;
      return is_clean ? "" : "after the stop " + std::to_string(since.size()) + " run";
    }
    for (const TreeName& name : tree().names) {
      if (!since.contains(name.name)) {
        return name.name + " does not run in the end";
      }
    }
    if (since.size() != tree().names.size() || since.size() < 6) {
      return "not all names are in the tree";
    }
    std::vector<std::string> children;
    for (const TreeName& name : tree().names) {
      if (tree().is_ordered(name)) {
        children.push_back(name.name);
      }
    }
    for (std::size_t x = 0; x < children.size(); ++x) {
      for (std::size_t y = 0; y < children.size(); ++y) {
        if ((strategy_ == TreeStrategy::one_for_all || x > y) &&
            since[children[x]] < failed_[children[y]]) {
          return children[x] + " was not restarted after " + children[y] + " had failed";
        }
      }
      if (x > 0 && since[children[x - 1]] > since[children[x]]) {
        return children[x] + " began before " + children[x - 1];
      }
    }
    return "";
  }

  base::Random random_;
  const TreeStrategy strategy_;
  const Flaws flaws_;
  std::vector<State> log_{State{}};
  std::vector<Node> nodes_{3};
  std::map<std::string, int> failed_;
  std::map<std::string, int> moved_;  ///< and not running again yet: since when they ran
  std::uint64_t last_epoch_ = 0;
  int clock_ = 0;
  bool is_stopped_ = false;
  std::string wrong_;
};

std::uint64_t seeds(std::uint64_t otherwise) {
  const char* text = std::getenv("TROUPE_TEST_SEEDS");
  text = text != nullptr ? text : std::getenv("TROUPE_SEEDS");
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 0);
}

/// What went wrong with the first seed that fails. Empty if all is well.
std::string play_all(std::uint64_t count, TreeStrategy strategy, Flaws flaws = {}) {
  for (std::uint64_t seed = 1; seed <= count; ++seed) {
    if (const std::string wrong = TreeWorld{seed, strategy, flaws}.play(); !wrong.empty()) {
      return "seed " + std::to_string(seed) + ": " + wrong;
    }
  }
  return {};
}

class TreeModel : public ::testing::TestWithParam<TreeStrategy> {};

TEST_P(TreeModel, KeepsItsOrderThroughAllFaults) {
  EXPECT_EQ(play_all(seeds(100), GetParam()), "");
}

INSTANTIATE_TEST_SUITE_P(Strategies, TreeModel,
                         ::testing::Values(TreeStrategy::one_for_one, TreeStrategy::one_for_all,
                                         TreeStrategy::rest_for_one));

/// Each rule is needed: without it some seeds fail.
TEST(TreeRules, AreNeeded) {
  const auto fails = [](Flaws flaws) {
    return !play_all(300, TreeStrategy::one_for_all, flaws).empty();
  };
  EXPECT_TRUE(fails({.rules = {.looks_above = false}})) << "a start below a stopped name";
  EXPECT_TRUE(fails({.rules = {.compares_orders = false}})) << "which order was obeyed";
  EXPECT_TRUE(fails({.rules = {.begins_once = false}})) << "an order begins one life";
  EXPECT_TRUE(fails({.compares = false})) << "decided without the last change";
}

}  // namespace
}  // namespace troupe::registry

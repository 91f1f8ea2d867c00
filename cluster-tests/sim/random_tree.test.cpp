// Trees of names while actors fail and nodes die, freeze, leave and lose their links.
// TROUPE_TEST_SEEDS=2000 runs more seeds.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness {
namespace {

using actors::Strategy;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct Fail {
  TROUPE_MESSAGE(Fail)
};

const std::vector<std::string> children{"a", "b", "c", "d"};
/// With `restarts_subtree` there is a third level, and supervisors fail too.
const std::vector<std::string> subtree{"top",     "top/a", "top/b", "top/b/x",
                                       "top/b/y", "top/c", "top/d"};

/// Which actors live, and what is wrong about that.
class Watch {
 public:
  Watch(World& world, Strategy strategy, bool is_subtree)
      : restarts_subtree(is_subtree), world_(world), strategy_(strategy) {}

  const bool restarts_subtree;

  void began(const std::string& name, const base::NodeId& node) {
    const bool has_moved = moved_.erase(name) > 0;
    for (const auto& [other, where] : alive_) {
      if (!can_act(where)) {
        continue;
      }
      if (other == name) {
        world_.problem(name + " runs on " + where.text() + " and on " + node.text());
      } else if (!has_moved && builds_on(other, name)) {
        world_.problem(name + " began while " + other + ", which builds on it, was running");
      }
    }
    alive_.erase(name);  // of a node that lost its lease before
    alive_.emplace(name, node);
    since_[name] = ++clock_;
  }
  void ended(const std::string& name, const base::NodeId& node, bool in_order) {
    const auto [first, last] = alive_.equal_range(name);
    const auto found =
        std::find_if(first, last, [&](const auto& each) { return each.second == node; });
    if (found != last) {
      alive_.erase(found);
      if (!in_order) {
        failed_[name] = ++clock_;
      } else if (!world_.is_staying(node.name)) {
        moved_[name] = true;
      }
    }
  }
  [[nodiscard]] std::string running() const {
    std::string text;
    for (const auto& [name, node] : alive_) {
      text += (text.empty() ? "" : " ") + name;
    }
    return text;
  }
  [[nodiscard]] std::string look_at_the_end() const {
    for (const std::string& x : children) {
      for (const std::string& y : children) {
        const bool depends = strategy_ == Strategy::one_for_all || x > y;
        const auto failed = failed_.find("top/" + y);
        if (strategy_ != Strategy::one_for_one && depends && failed != failed_.end() &&
            since_.at("top/" + x) < failed->second) {
          return x + " was not restarted after " + y + " had failed";
        }
      }
    }
    for (const auto& [name, failed] : failed_) {
      for (const auto& [other, since] : since_) {
        if (builds_on(other, name) && since < failed) {
          return other + " was not restarted after " + name + " had failed";
        }
      }
    }
    return {};
  }

 private:
  [[nodiscard]] bool builds_on(const std::string& later, const std::string& name) const {
    const bool is_in_group = strategy_ != Strategy::one_for_one && std::ranges::count(name, '/') == 1;
    return (is_in_group && later > name) || (restarts_subtree && registry::is_below(later, name));
  }
  /// A node that was cut off or frozen still has its actors. They do not act any more.
  [[nodiscard]] bool can_act(const base::NodeId& where) const {
    return world_.is_running(where.name) && world_.node(where.name).id() == where &&
           world_.node(where.name).core().cluster().acts_until() > world_.now();
  }

  World& world_;
  const Strategy strategy_;
  std::multimap<std::string, base::NodeId> alive_;
  std::map<std::string, int> since_;
  std::map<std::string, int> failed_;
  std::map<std::string, bool> moved_;
  int clock_ = 0;
};

class Member : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Fail>;
  explicit Member(Watch& watch) : watch_(watch) {}
  ~Member() override {
    if (!name_.empty()) {
      watch_.ended(name_, node_, is_in_order_);
    }
  }
  void on_start() override {
    name_ = name();
    node_ = system().node();
    watch_.began(name_, node_);
    if (name_ == "top") {
      for (const std::string& each : children) {
        start<Member>("top", each);
      }
    } else if (name_ == "top/b" && watch_.restarts_subtree) {
      start<Member>("top/b/x");
      start<Member>("top/b/y");
    }
  }
  void on_stop(actors::ExitReason) override { is_in_order_ = true; }
  void on(const Fail&) { throw std::runtime_error{"broken"}; }

 private:
  Watch& watch_;
  std::string name_;
  base::NodeId node_;
  bool is_in_order_ = false;
};

class RandomTree : public testing::TestWithParam<Strategy> {
 protected:
  void play(std::uint64_t seed, bool restarts_subtree) {
    TestWorld world{seed};
    Watch watch{world, GetParam(), restarts_subtree};
    world.prepare = [&, before = world.prepare](node::Node& node) {
      before(node);
      const actors::RestartPolicy restart{.restarts_max = 3, .backoff_min = milliseconds{10}};
      actors::SpawnOptions top{.restart = restart, .strategy = GetParam()};
      if (restarts_subtree) {
        top.restarts_subtree = true;
        top.restart.restarts_max = actors::RestartPolicy::restarts_unlimited;
      }
      node.host<Member>("top", top, std::ref(watch));
      node.host<Member>("top/*", {.restart = restart}, std::ref(watch));
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
    world.start("n4");
    world.node("n1").start<Member>("top");
    base::Random& random = world.random();
    for (int round = 0; round < 12; ++round) {
      world.run_for(milliseconds{random.below(1'500)});
      if (restarts_subtree && random.chance(0.5)) {
        (void)world.node("n1").find<Member>(subtree[random.below(subtree.size())]).tell(Fail{});
        world.run_for(milliseconds{random.below(30)});  // the fault hits the restart
      }
      trouble(world, "n" + std::to_string(2 + random.below(3)));
    }
    const bool is_stopped = random.below(2) == 0;
    if (is_stopped) {
      world.node("n1").stop("top");
    }
    const std::string all = is_stopped         ? ""
                            : restarts_subtree ? "top top/a top/b top/b/x top/b/y top/c top/d"
                                               : "top top/a top/b top/c top/d";
    world.run_until([&] { return watch.running() == all; }, seconds{60});
    world.run_for(seconds{10});
    EXPECT_EQ(watch.running(), all);
    if (!is_stopped && watch.running() == all) {
      EXPECT_EQ(watch.look_at_the_end(), "");
    }
    for (const std::string& problem : world.problems()) {
      ADD_FAILURE() << problem;
    }
    for (const std::string& node : world.running()) {
      world.crash(node);  // while `watch` is there
    }
    if (HasFailure()) {
      std::printf("replay: TROUPE_SEED=%llu\n", static_cast<unsigned long long>(seed));
    }
  }

  static void trouble(World& world, const std::string& node) {
    base::Random& random = world.random();
    if (!world.is_running(node)) {
      world.start(node);
      return;
    }
    if (!world.is_staying(node)) {
      return;
    }
    switch (random.below(6)) {
      case 0: world.crash(node); break;
      case 1: world.leave(node); break;
      case 2:
        world.freeze(node);
        world.run_for(milliseconds{random.below(6'000)});
        world.thaw(node);
        break;
      default:
        (void)world.node("n1")
            .find<Member>("top/" + children[random.below(children.size())])
            .tell(Fail{});
    }
  }
};

TEST_P(RandomTree, KeepsItsOrderThroughAllFaults) {
  for (const std::uint64_t seed : seeds(4)) {
    play(seed, false);
    if (HasFailure()) {
      return;
    }
  }
}

TEST_P(RandomTree, RestartsItsSubtreesThroughAllFaults) {
  for (const std::uint64_t seed : seeds(4)) {
    play(seed, true);
    if (HasFailure()) {
      return;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Strategies, RandomTree,
                         testing::Values(Strategy::one_for_one, Strategy::one_for_all,
                                         Strategy::rest_for_one));

}  // namespace
}  // namespace troupe::harness

// A network is cut in different ways and heals. Two holders of a name never act at once, no process
// ends, and all nodes agree again.

#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>

#include "cluster-tests/process/harness/acts.hpp"
#include "cluster-tests/process/harness/cluster.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::seconds;

constexpr std::size_t host_count = 5;

struct Shape {
  std::string name;
  /// Whether host `from` is heard at host `to`.
  bool (*is_heard)(std::size_t from, std::size_t to);
};

/// For the name of the test in ctest.
void PrintTo(const Shape& shape, std::ostream* out) {
  *out << shape.name;
}

std::vector<Network::Way> cuts_of(const Shape& shape) {
  std::vector<Network::Way> ways;
  for (std::size_t from = 1; from <= host_count; ++from) {
    for (std::size_t to = 1; to <= host_count; ++to) {
      if (from != to && !shape.is_heard(from, to)) {
        ways.emplace_back(from, to);
      }
    }
  }
  return ways;
}

std::string node_name(std::size_t host) {
  return "n" + std::to_string(host);
}

class Partition : public testing::TestWithParam<Shape> {
 protected:
  void SetUp() override {
    if (!cluster_.network().why_not().empty()) {
      GTEST_SKIP() << cluster_.network().why_not();
    }
    cluster_.start_nodes(host_count, {"--load", TROUPE_TEST_WITNESS});
    for (std::size_t host = 1; host <= host_count; ++host) {
      marks_.push_back(cluster_.log_mark(node_name(host)));
    }
  }

  /// Spawns a witness on a node, and what it counts there.
  std::string count_by(const std::string& witness, const std::string& node) {
    const Ran spawned = cluster_.troupe({"spawn", "witness", "--name", witness, "--node", node});
    EXPECT_EQ(spawned.exit_code, 0) << spawned.text();
    return cluster_.troupe({"ask", witness, "Count"}).out;
  }
  /// The file of a diligent actor that starts on a node.
  [[nodiscard]] std::string acts_of(const std::string& node) const {
    return cluster_.folder() + "/acts-" + node;
  }
  void spawn_diligent(const std::string& node) {
    const Ran spawned =
        cluster_.troupe({"spawn", "diligent", "--name", "diligent-" + node, "--node", node,
                         "--args", R"({"file": ")" + acts_of(node) + R"("})"});
    EXPECT_EQ(spawned.exit_code, 0) << spawned.text();
  }
  /// Until each node has declared another one down; some shapes leave nobody to do so.
  void wait_for_effect() {
    const base::TimePoint deadline = now() + seconds{8};
    for (std::size_t host = 1; host <= host_count; ++host) {
      (void)cluster_.node(node_name(host))
          .wait_for_text(Stream::errors, " is down: ", deadline - now(), marks_[host - 1]);
    }
  }
  /// What a node says of members and names.
  std::string view_of(const std::string& node) {
    const cli::Value members =
        at(cluster_.troupe_at(node, {"status", "-o", "json"}).json(), "members");
    std::string view;
    for (std::size_t i = 0; i < size_of(members); ++i) {
      const cli::Value member = at(members, i);
      view += text_of(at(member, "name")) + "#" +
              std::to_string(number_of(at(member, "incarnation"))) + " is " +
              text_of(at(member, "state")) + "\n";
    }
    return view + cluster_.troupe_at(node, {"ls", "-o", "jsonl"}).out;
  }
  /// Whether all nodes are up and say the same within `timeout`; `views` has what they said last.
  bool wait_for_agreement(base::Duration timeout, std::string& views) {
    const base::TimePoint deadline = now() + timeout;
    while (true) {
      const std::string first = view_of("n1");
      bool agree = true;
      views = "n1:\n" + first;
      for (std::size_t host = 1; host <= host_count; ++host) {
        agree = agree && first.find(node_name(host) + "#") != std::string::npos;
      }
      for (std::size_t host = 2; agree && host <= host_count; ++host) {
        const std::string other = view_of(node_name(host));
        views += node_name(host) + ":\n" + other;
        agree = other == first;
      }
      if (agree && first.find("is suspect") == std::string::npos) {
        return true;
      }
      if (now() >= deadline || cluster_.running().size() < host_count) {
        return false;
      }
    }
  }

  Cluster cluster_{host_count};
  std::vector<std::size_t> marks_;
};

TEST_P(Partition, EndsNoProcessWhenItHeals) {
  for (std::size_t host = 1; host <= host_count; ++host) {
    const std::string node = node_name(host);
    ASSERT_EQ(count_by("before-" + node, node), "1\n");
    const Ran ran = cluster_.troupe({"spawn", "counter", "--name", "of-" + node, "--node", node});
    ASSERT_EQ(ran.exit_code, 0) << ran.text();
    spawn_diligent(node);
  }
  cluster_.network().cut(cuts_of(GetParam()));
  wait_for_effect();
  cluster_.network().heal();

  const base::TimePoint healed = now();
  std::string views;
  ASSERT_TRUE(wait_for_agreement(seconds{10}, views)) << views;
  const double agreed = std::chrono::duration<double>{now() - healed}.count();
  ASSERT_EQ(cluster_.running(), (Words{"n1", "n2", "n3", "n4", "n5"}));
  for (std::size_t host = 1; host <= host_count; ++host) {
    const std::string node = node_name(host);
    EXPECT_EQ(count_by("after-" + node, node), "2\n") << "what has no name lives on, on " << node;
    // One holder: what is counted through one node is seen through the next.
    const std::string next = node_name(host % host_count + 1);
    const std::string counter = "of-" + node;
    const std::int64_t before = number_of(cluster_.troupe_at(node, {"ask", counter, "Get"}).json());
    EXPECT_EQ(cluster_.troupe_at(node, {"send", counter, "Increment", "{}"}).exit_code, 0);
    EXPECT_EQ(number_of(cluster_.troupe_at(next, {"ask", counter, "Get"}).json()), before + 1);
  }
  // The sum is exact only while no message moves, and these actors never rest. A loss would stay.
  Ran ledger;
  for (int reading = 0; reading < 3 && ledger.exit_code != 0; ++reading) {
    ledger = cluster_.troupe({"ledger"});
  }
  EXPECT_EQ(ledger.exit_code, 0) << ledger.text();
  std::size_t successors = 0;
  base::Duration overlap{};
  for (std::size_t host = 1; host <= host_count; ++host) {
    const Acts acts = read_acts(acts_of(node_name(host)));
    EXPECT_GT(acts.turns, 100U);
    successors += acts.holders - 1;
    overlap = std::max(overlap, acts.overlap);
  }
  EXPECT_EQ(overlap, base::Duration::zero());
  std::cout << "two holders acted for " << overlap.count() / 1'000'000 << " ms; " << successors
            << " of 5 names had a successor; all agreed " << agreed << " s after healing\n";
}

std::size_t distance_in_ring(std::size_t one, std::size_t other) {
  const std::size_t steps = one < other ? other - one : one - other;
  return std::min(steps, host_count - steps);
}

INSTANTIATE_TEST_SUITE_P(
    Shapes, Partition,
    testing::Values(
        Shape{"Halves", [](std::size_t from, std::size_t to) { return (from <= 3) == (to <= 3); }},
        Shape{"OneAlone", [](std::size_t from, std::size_t to) { return from != 1 && to != 1; }},
        Shape{"AllAlone", [](std::size_t, std::size_t) { return false; }},
        Shape{"OneWay", [](std::size_t from, std::size_t) { return from != 5; }},
        Shape{"Ring",
              [](std::size_t from, std::size_t to) { return distance_in_ring(from, to) == 1; }},
        // 1 and 2 | 4 and 5, and 3 hears all.
        Shape{"Bridge",
              [](std::size_t from, std::size_t to) {
                return from == 3 || to == 3 || (from < 3) == (to < 3);
              }}),
    [](const auto& shape) { return shape.param.name; });

}  // namespace
}  // namespace troupe::cluster_tests

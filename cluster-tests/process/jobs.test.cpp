// The program word_jobs.cpp, which asks a pool: no job is lost while its nodes are killed.
// TROUPE_REQUESTS=20000 gives the pool so many.

#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "cluster-tests/process/harness/cluster.hpp"
#include "cluster-tests/process/harness/requests.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr int rounds = 2;
constexpr int jobs_a_round = 100;

TEST(Jobs, AreAllDoneWhoeverDies) {
  Cluster cluster;
  cluster.program = TROUPE_TEST_JOBS;
  for (const char* node : {"n1", "n2", "n3"}) {
    cluster.start(node);
  }
  cluster.program = TROUPE_TEST_TROUPED;
  cluster.start("n4");  // hosts none of it, so that it can always be asked
  cluster.wait_for_nodes(4);
  std::map<std::string, std::string> expected;
  for (int round = 0; round < rounds; ++round) {
    std::string lines;
    for (int i = 0; i < jobs_a_round; ++i) {
      const int words = round * jobs_a_round + i;
      std::string text;
      for (int word = 0; word < words; ++word) {
        text += "word ";
      }
      const std::string file = cluster.write_file("text-" + std::to_string(words), text);
      expected[file] = std::to_string(words);
      lines += R"({"file": ")" + file + "\"}\n";
    }
    const std::string submitted = "@" + cluster.write_file("jobs-" + std::to_string(round), lines);
    const Words submit{"ask", "jobs", "CountWords", submitted, "--each-line", "--timeout", "20s"};
    Words words{"-s", cluster.address("n4")};
    words.insert(words.end(), submit.begin(), submit.end());
    const auto submitting = cluster.begin(words);
    const std::string victim = "n" + std::to_string(1 + round);
    cluster.node(victim).signal(SIGKILL);
    (void)Cluster::finish(*submitting);  // some may have been submitted, and nobody knows
    cluster.program = TROUPE_TEST_JOBS;
    cluster.start(victim);
    cluster.wait_for_nodes(4);
    const Ran again = cluster.troupe_at("n4", submit);
    EXPECT_EQ(again.exit_code, 0) << again.text();
  }
  cli::Value results;
  const auto is_done = [&](const std::string& file, const std::string& words) {
    return std::to_string(number_of(at(results, file))) == words;
  };
  const auto end = now() + seconds{60};
  std::size_t done = 0;
  while (done < expected.size() && now() < end) {
    results = cluster.troupe_at("n4", {"ask", "jobs", "GetWords"}).json();
    done = 0;
    for (const auto& [file, words] : expected) {
      done += is_done(file, words) ? 1 : 0;
    }
  }
  EXPECT_EQ(done, expected.size());
}

/// The workers block, each on a thread of its own. First the node of the queue is killed, then one
/// of workers, and so on.
TEST(Jobs, OfAPoolAreAllDoneWhoeverDies) {
  Cluster cluster;
  cluster.program = TROUPE_TEST_JOBS;
  for (const char* node : {"n1", "n2", "n3"}) {
    cluster.start(node);
  }
  cluster.program = TROUPE_TEST_TROUPED;
  cluster.start("n4");
  cluster.wait_for_nodes(4);
  cluster.program = TROUPE_TEST_JOBS;
  std::vector<std::string> files;
  std::string text;
  for (int words = 0; words < 100; ++words, text += "word ") {
    files.push_back(cluster.write_file("text-" + std::to_string(words), text));
  }
  std::vector<cli::Request> jobs;
  const std::size_t count = requests_or(1'000);
  for (std::size_t i = 0; i < count; ++i) {
    jobs.push_back(request_to("readers", "CountWords", {{"file", files[i % files.size()]}}));
  }
  const base::TimePoint began = now();
  Requests asked{cluster, "n4", jobs};
  const int kills = rounds_or(4);
  for (int kill = 0; kill < kills; ++kill) {
    ASSERT_TRUE(asked.wait_for(
        count * static_cast<std::size_t>(kill + 1) / static_cast<std::size_t>(kills + 1),
        minutes{5}));
    const std::string queue = cluster.node_of("readers");
    const std::string victim = kill % 2 == 0 ? queue : queue == "n1" ? "n2" : "n1";
    cluster.node(victim).signal(SIGKILL);
    EXPECT_TRUE(cluster.node(victim).wait(seconds{20}));
    cluster.start(victim);
    cluster.wait_for_nodes(4);
  }
  const std::vector<cli::Value> words = asked.replies(minutes{10});
  for (std::size_t i = 0; i < count; ++i) {
    ASSERT_EQ(number_of(words[i]), static_cast<std::int64_t>(i % files.size())) << "job " << i;
  }
  std::cout << count << " jobs in " << (now() - began) / seconds{1} << " s, " << kills
            << " nodes killed; asked again: " << asked.repeated() << "\n";
}

}  // namespace
}  // namespace troupe::cluster_tests

// A real node of processes.test.py. With the argument "judge" it hosts nothing, and reads one order
// from each line of its input: `begin SEED`, `settle` or `judge`. It ends each answer with "ok".

#include <chrono>
#include <cstdint>
#include <exception>
#include <iostream>
#include <list>
#include <string>

#include "cluster-tests/transactions/round.hpp"

namespace troupe::transactions {
namespace {

using namespace std::chrono_literals;

void obey(node::Node& node) {
  node.start().value();
  node.wait_until_ready(1min).value();
  const auto find = [&](const std::string& kind, const std::string& key) {
    return node.find<Party>(kind, key);
  };
  std::list<Round> rounds;
  for (std::string order; std::cin >> order; std::cout << "ok\n" << std::flush) {
    if (std::uint64_t seed = 0; order == "begin" && std::cin >> seed) {
      base::Random random{seed};
      const auto runs = all_pairs_with_mishaps(random, 30);
      rounds.emplace_back(Caller{find}, std::to_string(seed), runs, true).begin();
    } else if (order == "settle") {
      rounds.back().settle();
    } else {
      for (Round& round : rounds) {
        for (const std::string& problem : round.problems()) {
          std::cout << "wrong: " << problem << '\n';
        }
        for (const Round::Entry& entry : round.entries()) {
          std::cout << "ended: " << entry.run.text() << ": " << entry.end.text() << '\n';
        }
      }
    }
  }
}

}  // namespace
}  // namespace troupe::transactions

int main(int argc, char** argv) try {
  using troupe::node::Config;
  const auto config = Config::from_command_line(argc, argv, Config::with_arguments);
  troupe::node::Node node{config};
  if (config.arguments.empty()) {
    troupe::transactions::host_actors(node);
    return node.run();
  }
  troupe::transactions::obey(node);
  return 0;
} catch (const std::exception& error) {
  std::cout << "wrong: " << error.what() << '\n';
  return 1;
}

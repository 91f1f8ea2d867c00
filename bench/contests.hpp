#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::bench {

/// A program that does a work: its words, of which "{count}" stands for how much of it. The first
/// is its name beside troupe-bench, or "erl".
struct Contestant {
  std::string name;
  std::vector<std::string> command;
};

/// One work, done by this library and by its peers.
struct Contest {
  std::string work;
  std::string unit;
  bool less_is_better = false;
  std::uint64_t count = 0;  ///< at scale 1; at least count_min
  std::uint64_t count_min = 1'000;
  Contestant ours;
  std::vector<Contestant> peers;
  std::optional<double> bound;  ///< of our own figure, which is then one of memory
};

[[nodiscard]] std::vector<Contest> local_contests();
[[nodiscard]] std::vector<Contest> remote_contests();

}  // namespace troupe::bench

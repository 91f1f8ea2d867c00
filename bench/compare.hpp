#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "bench/contests.hpp"

namespace troupe::bench {

struct CompareOptions {
  std::string folder;  ///< where the programs lie
  std::string json;    ///< a file for one record a work; none if empty
  std::uint64_t rounds = 5;
  std::string only;  ///< a regular expression; works whose name has it
  double scale = 1.0;
  std::string other;  ///< the folder of another build, which is then the only peer
};

/// Lets all contestants of each work run in turn, ours, A, B, ours, A, B …, and prints the medians,
/// and how many times as good ours is. A peer whose program is not there is named as missing; one
/// that fails has no figure. Returns 1 if any failed, else 0: bounds do not matter to it.
/// Throws std::regex_error and std::runtime_error for what the options name.
[[nodiscard]] int compare(const std::vector<Contest>& contests, const CompareOptions& options);

}  // namespace troupe::bench

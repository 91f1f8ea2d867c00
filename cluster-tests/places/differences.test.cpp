#include "cluster-tests/places/differences.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <string>

namespace troupe::places {
namespace {

TEST(DifferencesAnywhere, AreThoseOfTheManual) {
  std::set<std::string> described;
  std::ifstream page{TROUPE_DIFFERENCES_PAGE};
  for (std::string line; std::getline(page, line);) {
    if (const std::size_t bold = line.find("**"); bold != std::string::npos) {
      described.insert(line.substr(bold + 2, line.find("**", bold + 2) - bold - 2));
    }
  }
  for (const Difference& difference : differs::all) {
    EXPECT_EQ(described.erase(std::string{difference.rule}), 1U) << difference.rule;
  }
  EXPECT_EQ(described, std::set<std::string>{});
}

}  // namespace
}  // namespace troupe::places

#include "base/number_map.hpp"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/random.hpp"

namespace troupe::base {
namespace {

using Model = std::map<std::uint64_t, std::string>;

Model contents_of(NumberMap<std::string>& map) {
  Model all;
  map.for_each([&](std::uint64_t key, const std::string& value) { all.emplace(key, value); });
  return all;
}

TEST(NumberMap, AgreesWithAMapWhileItGrowsAndShrinks) {
  Random random{1};
  NumberMap<std::string> map;
  Model model;
  for (const double adds : {0.9, 0.01, 0.5, 0.0}) {
    for (int step = 0; step < 15'000; ++step) {
      const std::uint64_t key = random.below(1'000) << (20 * random.below(3));
      ASSERT_EQ(map.find(key) != nullptr, model.contains(key));
      if (random.chance(adds)) {
        map[key] += "x";
        model[key] += "x";
      } else {
        map.erase(key);
        model.erase(key);
      }
    }
    EXPECT_EQ(map.size(), model.size());
    EXPECT_EQ(contents_of(map), model);
  }
}

}  // namespace
}  // namespace troupe::base

#include "jobs/batch/spare_memory.hpp"

#include <gtest/gtest.h>

#include <cstring>
#include <set>
#include <vector>

namespace troupe::node {
namespace {

TEST(SpareMemoryTest, GivesNoMemoryTwiceAndKeepsOnlyItsBound) {
  constexpr std::size_t bytes = 2'000;
  SpareMemory<bytes> spares;
  const std::size_t kept = actors::block_pool::is_bypassed() ? 0 : SpareMemory<bytes>::spares_max;
  std::vector<void*> first(kept + 10);
  for (void*& memory : first) {
    memory = std::memset(spares.take(), 1, bytes);
  }
  for (void* const memory : first) {
    spares.give(memory);
  }
  std::set<void*> second;
  for (std::size_t i = 0; i < first.size(); ++i) {
    void* const memory = spares.take();
    EXPECT_TRUE(i >= kept || memory == first[kept - 1 - i]);
    EXPECT_TRUE(second.insert(memory).second);
  }
  for (void* const memory : second) {
    spares.give(memory);
  }
}

}  // namespace
}  // namespace troupe::node

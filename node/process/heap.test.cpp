#include "node/process/heap.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <cerrno>
#include <string_view>

static std::atomic<unsigned> purged_allocators{0};

// Stand-ins for the allocators that a program may link. They tell no figures.
// NOLINTBEGIN(readability-identifier-naming)
extern "C" {
int mallctl(const char* name, void* /*old_value*/, std::size_t* /*old_size*/, void* /*new_value*/,
            std::size_t /*new_size*/) {
  purged_allocators |= std::string_view{name} == "arena.4096.purge" ? 1U : 0U;
  return ENOENT;
}
void MallocExtension_ReleaseFreeMemory() {
  purged_allocators |= 2U;
}
int mi_version() {
  return 209;
}
void mi_option_set(int option, long value) {
  purged_allocators |= option == 15 && value == 0 ? 8U : 0U;
}
void mi_collect(bool force) {
  purged_allocators |= force ? 4U : 0U;
}
}
// NOLINTEND(readability-identifier-naming)

namespace troupe::node {
namespace {

TEST(Heap, PurgesEachAllocatorThatTheProgramHas) {
  purged_allocators = 0;
  purge_heap();
  EXPECT_EQ(purged_allocators, 15U);
}

}  // namespace
}  // namespace troupe::node

#include "node/process/process_memory.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>
#include <vector>

#include "store/testing/test_folder.hpp"

namespace troupe::node {
namespace {

constexpr std::uint64_t megabyte = std::uint64_t{1} << 20U;

std::uint64_t limit_with(const std::vector<std::pair<std::string, std::string>>& files) {
  const store::testing::TestFolder root;
  for (const auto& [name, text] : files) {
    const std::filesystem::path path = std::filesystem::path{root.path()} / name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream{path} << text << '\n';
  }
  return cgroup_memory_limit(root.path());
}

TEST(CgroupMemoryLimit, IsTheLowestOfAGroupAndItsParents) {
  EXPECT_EQ(limit_with({}), 0U);
  EXPECT_EQ(limit_with({{"proc/self/cgroup", "0::/a/b"},
                        {"sys/fs/cgroup/a/b/memory.max", "max"},
                        {"sys/fs/cgroup/a/memory.max", "500"},
                        {"sys/fs/cgroup/memory.max", "900"}}),
            500U);
  EXPECT_EQ(limit_with({{"proc/self/cgroup", "0::/a"},
                        {"sys/fs/cgroup/a/memory.max", "max"},
                        {"sys/fs/cgroup/a/memory.high", "400"},
                        {"sys/fs/cgroup/memory.max", "900"}}),
            400U);
  EXPECT_EQ(limit_with({{"proc/self/cgroup", "3:cpu:/x\n4:memory:/docker/unseen"},
                        {"sys/fs/cgroup/memory/memory.limit_in_bytes", "700"}}),
            700U);
  EXPECT_EQ(limit_with({{"proc/self/cgroup", "4:memory:/"},
                        {"sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712"}}),
            0U);
}

TEST(ProcessMeter, TakesTheSettingOrMostOfTheLowestLimit) {
  const base::ManualClock clock;
  const MemoryLimits limits{.resident = 500 * megabyte, .addresses = 1'000 * megabyte};
  EXPECT_EQ(make_memory_meter(0, {}, clock), nullptr);
  EXPECT_EQ(make_memory_meter(~std::uint64_t{0}, limits, clock), nullptr);
  EXPECT_EQ(make_memory_meter(0, limits, clock)->bound(), 400 * megabyte);
  EXPECT_EQ(make_memory_meter(64 * megabyte, limits, clock)->bound(), 64 * megabyte);
  EXPECT_EQ(make_memory_meter(0, limits, clock)->limit(), 500 * megabyte);
  EXPECT_EQ(make_memory_meter(64 * megabyte, limits, clock)->limit(), 0U);
}

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)  // they bring their own heaps
TEST(ProcessMeter, KeepsThreadsFromReservingTheAddressesThatALimitLeaves) {
  const base::ManualClock clock;
  (void)make_memory_meter(0, {.addresses = 500 * megabyte}, clock);
  const auto mapped = [] {
    std::uint64_t pages = 0;
    std::ifstream{"/proc/self/statm"} >> pages;
    return pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  };
  const std::uint64_t before = mapped();
  std::vector<char> filled;
  std::thread{[&] { filled.resize(1'000); }}.join();
  EXPECT_LT(mapped(), before + 64 * megabyte);
}

TEST(ProcessMeter, LeavesOutFreeHeapBetweenObjectsAsFarAsTheKernelsLimitAllows) {
  const base::ManualClock clock;
  const auto used = [&](std::uint64_t bound, std::uint64_t limit) {
    const auto meter = make_memory_meter(bound, {.resident = limit}, clock);
    meter->give_back();
    return meter->used();
  };
  // In a process of its own, because the stacks and heaps of earlier tests would hide the effect.
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto check = [&] {
    std::vector<std::string> objects(100'000, std::string(1'000, 'x'));
    for (std::size_t i = 0; i < objects.size(); ++i) {
      if (i % 4 != 0) {
        std::string{}.swap(objects[i]);
      }
    }
    const std::uint64_t resident = used(megabyte, megabyte);
    const std::uint64_t near_limit = used(megabyte, 21 * megabyte);
    return used(megabyte, 0) < resident - 50 * megabyte && near_limit < resident - 9 * megabyte &&
           near_limit > resident - 11 * megabyte;
  };
  EXPECT_EXIT(std::_Exit(check() ? 0 : 1), ::testing::ExitedWithCode(0), "");
}
#endif

TEST(ProcessMeter, SeesWhatIsAllocated) {
  const base::ManualClock clock;
  const auto meter = make_memory_meter(1'000 * megabyte, {}, clock);
  const std::uint64_t before = meter->used();
  const std::vector<char> filled(64 * megabyte, 'x');
  EXPECT_GE(meter->used(), before + 48 * megabyte) << filled.back();
}

// In place of MAP_POPULATE, which qemu-user ignores. ThreadSanitizer must not see the reads: it
// would note each in a page of its own, which the meter rightly counts.
[[gnu::no_sanitize_thread]] void read_each_page(const volatile char* pages, std::size_t bytes) {
  for (std::size_t at = 0; at < bytes; at += 4'096) {
    [[maybe_unused]] const char read = pages[at];
  }
}

TEST(ProcessMeter, CountsSharedMemoryButNoPagesOfAFile) {
  const base::ManualClock clock;
  const auto meter = make_memory_meter(1'000 * megabyte, {}, clock);
  const auto growth_by = [&](int file, std::size_t bytes) {
    const std::uint64_t before = meter->used();
    const int flags = MAP_SHARED | (file < 0 ? MAP_ANONYMOUS : 0);
    void* const pages = ::mmap(nullptr, bytes, PROT_READ, flags, file, 0);
    EXPECT_NE(pages, MAP_FAILED);
    if (pages != MAP_FAILED) {
      read_each_page(static_cast<const char*>(pages), bytes);
    }
    const std::uint64_t after = meter->used();
    ::munmap(pages, bytes);
    return after - std::min(before, after);
  };
  // Not a temporary file, because that may lie in memory.
  const int program = ::open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
  const std::size_t bytes = std::filesystem::file_size("/proc/self/exe");
  EXPECT_LT(growth_by(program, bytes), bytes / 2);
  EXPECT_GT(growth_by(-1, bytes), bytes / 2);
  ::close(program);
}

}  // namespace
}  // namespace troupe::node

#include "node/process/process_memory.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <fstream>

#include "base/cgroup.hpp"
#include "base/descriptor.hpp"
#include "base/text/classic_locale.hpp"
#include "node/process/heap.hpp"

namespace troupe::node {

namespace {

/// Version 1 of cgroups has a number near 2^63 for no limit.
constexpr std::uint64_t real_limit_max = std::uint64_t{1} << 60U;

std::uint64_t lower_memory_limit(std::uint64_t one, std::uint64_t other) {
  return other != 0 && other < real_limit_max && (one == 0 || other < one) ? other : one;
}

std::uint64_t soft_limit(decltype(RLIMIT_AS) resource) {
  rlimit limit{};
  return ::getrlimit(resource, &limit) == 0 ? lower_memory_limit(0, limit.rlim_cur) : 0;
}

/// glibc gives each thread a heap that reserves 64 MB of addresses, which no other thread can use.
/// They would use up `ulimit -v` before the bound is reached.
void share_heaps_within(std::uint64_t addresses) {
  constexpr std::uint64_t addresses_a_heap = std::uint64_t{1} << 30U;
  if (addresses != 0 && ::secure_getenv("MALLOC_ARENA_MAX") == nullptr) {
    const std::uint64_t heaps = std::clamp<std::uint64_t>(addresses / addresses_a_heap, 1, 256);
    ::mallopt(M_ARENA_MAX, static_cast<int>(heaps));  // NOLINT(concurrency-mt-unsafe): it locks
  }
}

/// The value of a line such as "VmRSS: 12 kB" of /proc/self/status, in bytes. 0 if there is none.
std::uint64_t size_in_status(const std::string& status, const char* name) {
  // Near the bound this runs each millisecond, and find() would stop at each line.
  const char* const at = std::strstr(status.c_str(), name);
  return at == nullptr ? 0 : std::strtoull(at + std::strlen(name), nullptr, 10) << 10U;
}

class ProcessMeter final : public MemoryMeter {
 public:
  ProcessMeter(MemoryLimits bounds, bool is_default, std::uint64_t resident_limit,
               const base::Clock& clock)
      : bounds_(bounds),
        // Free heap serves only small objects, and the kernel counts it. So half of the room
        // between the bound and the kernel's limit stays for large ones.
        uncounted_max_(resident_limit == 0
                           ? UINT64_MAX
                           : (resident_limit - std::min(resident_limit, bounds.resident)) / 2),
        bound_(
            lower_memory_limit(lower_memory_limit(bounds.resident, bounds.data), bounds.addresses)),
        is_default_(is_default),
        clock_(clock),
        file_(::open("/proc/self/status", O_RDONLY | O_CLOEXEC)) {}

  [[nodiscard]] std::uint64_t bound() const override { return bound_; }
  [[nodiscard]] std::uint64_t limit() const override { return is_default_ ? bound_ / 4 * 5 : 0; }

  /// With several bounds the nearest one counts, on the scale of the lowest.
  std::uint64_t used() override {
    const std::string status = read_status();
    const std::uint64_t mapped = size_in_status(status, "\nVmSize:");
    const std::uint64_t data =
        size_in_status(status, "\nVmData:") + size_in_status(status, "\nVmStk:");
    // The kernel drops the pages of files when it needs room. It cannot drop shared memory.
    const std::uint64_t resident =
        size_in_status(status, "\nVmRSS:") - size_in_status(status, "\nRssFile:");
    // Each thread's heap reserves addresses that later allocations use.
    const std::uint64_t addresses = data + std::min(mapped - data, bounds_.addresses / 4);
    const std::uint64_t shared = size_in_status(status, "\nRssShmem:");
    size_ = resident + data;
    return std::max({scaled(resident_in_use(resident, data + shared), bounds_.resident),
                     scaled(without_free_heap(data, bounds_.data), bounds_.data),
                     scaled(without_free_heap(addresses, bounds_.addresses), bounds_.addresses)});
  }

  void give_back() override {
    if (bounds_.resident != 0) {
      purge_heap();
    }
    counting_time_ = {};
  }

 private:
  [[nodiscard]] std::string read_status() const {
    std::string status;
    std::array<char, 4'096> part{};
    for (;;) {
      const ssize_t size =
          ::pread(file_.number(), part.data(), part.size(), static_cast<off_t>(status.size()));
      if (size <= 0) {
        return status;
      }
      status.append(part.data(), static_cast<std::size_t>(size));
    }
  }

  [[nodiscard]] std::uint64_t scaled(std::uint64_t bytes, std::uint64_t bound) const {
    return bound == 0 ? 0
                      : static_cast<std::uint64_t>(static_cast<double>(bytes) *
                                                   static_cast<double>(bound_) /
                                                   static_cast<double>(bound));
  }

  /// A heap keeps its addresses when it is freed.
  std::uint64_t without_free_heap(std::uint64_t bytes, std::uint64_t bound) {
    return bound == 0 || bytes < bound / 2 ? bytes : bytes - std::min(bytes, free_heap().mapped);
  }

  /// Leaves out the free heap between objects, which no purge gives back. `writable` has all
  /// mappings whose pages may be among the resident ones.
  std::uint64_t resident_in_use(std::uint64_t resident, std::uint64_t writable) {
    if (bounds_.resident == 0 || resident < bounds_.resident / 5 * 4) {
      return resident;
    }
    // glibc does not tell which of its free heap is resident. But no more of it can be absent than
    // of all those mappings together.
    const std::uint64_t absent = writable - std::min(writable, resident);
    const FreeHeap free = free_heap();
    const std::uint64_t unused =
        std::max(free.resident, free.mapped - std::min(free.mapped, absent));
    return resident - std::min({resident, unused, uncounted_max_});
  }

  /// Counting walks through the heap, so it gets a tenth of the time at most. A process that keeps
  /// its size cannot pass its bound, and may rest near it for days: then it gets a thousandth.
  FreeHeap free_heap() {
    const bool has_changed =
        std::max(size_, counted_size_) - std::min(size_, counted_size_) > bound_ / 256;
    if (const base::TimePoint began = clock_.now();
        began >= counted_at_ + (has_changed ? 10 : 1'000) * counting_time_) {
      free_heap_ = count_free_heap();
      counted_size_ = size_;
      counted_at_ = began;
      counting_time_ = clock_.now() - began;
    }
    return free_heap_;
  }

  const MemoryLimits bounds_;
  const std::uint64_t uncounted_max_;
  const std::uint64_t bound_;
  const bool is_default_;
  const base::Clock& clock_;
  const base::Descriptor file_;
  FreeHeap free_heap_;
  std::uint64_t size_ = 0;
  std::uint64_t counted_size_ = 0;
  base::TimePoint counted_at_{};
  base::Duration counting_time_{};
};

}  // namespace

MemoryLimits MemoryLimits::of_this_process() {
  return {cgroup_memory_limit("/"), soft_limit(RLIMIT_DATA), soft_limit(RLIMIT_AS)};
}

std::uint64_t cgroup_memory_limit(const std::string& root) {
  std::uint64_t lowest = 0;
  for (const std::string& folder : base::memory_cgroups(root)) {
    // Above memory.high the kernel kills nothing, but slows the process almost to a stop.
    for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      std::uint64_t limit = 0;
      base::classic_stream<std::ifstream>(folder + file) >> limit;
      lowest = lower_memory_limit(lowest, limit);
    }
  }
  return lowest;
}

std::unique_ptr<MemoryMeter> make_memory_meter(std::uint64_t bound, MemoryLimits limits,
                                               const base::Clock& clock) {
  const MemoryLimits bounds =
      bound != 0
          ? MemoryLimits{.resident = lower_memory_limit(0, bound)}
          : MemoryLimits{limits.resident / 5 * 4, limits.data / 5 * 4, limits.addresses / 5 * 4};
  if (bounds.resident == 0 && bounds.data == 0 && bounds.addresses == 0) {
    return nullptr;
  }
  share_heaps_within(limits.addresses);
  return std::make_unique<ProcessMeter>(bounds, bound == 0, limits.resident, clock);
}

}  // namespace troupe::node

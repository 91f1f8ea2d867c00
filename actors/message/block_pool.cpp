#include "actors/message/block_pool.hpp"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <span>
#include <utility>

#include "base/mutex.hpp"

// Each is null unless the process has the runtime of that sanitizer.
extern "C" [[gnu::weak, gnu::visibility("default")]] int __asan_report_present();
extern "C" [[gnu::weak, gnu::visibility("default")]] void __tsan_acquire(void* address);

namespace troupe::actors::block_pool {

namespace {

/// A free block in a slab.
struct FreeBlock {
  FreeBlock* next = nullptr;
};

/// A piece of memory with blocks of one size (Bonwick's slabs, USENIX 1994). It returns to the
/// system when all its blocks are free. The alignment of slabs leads from a block to its slab.
struct Slab {
  FreeBlock* free = nullptr;     ///< blocks that were returned
  std::uint32_t free_count = 0;  ///< how many of them
  std::uint32_t given_once = 0;  ///< the blocks behind these were never used
  Slab* previous = nullptr;      ///< in the depot's list, if the slab has free blocks
  Slab* next = nullptr;

  [[nodiscard]] bool is_used_up(std::size_t size_class) const;
};

constexpr std::size_t slab_alignment = std::size_t{64} << 10U;
/// The remaining bytes are for the system's allocator, so that slabs can follow each other without
/// gaps.
constexpr std::size_t slab_bytes = slab_alignment - class_bytes;
static_assert(sizeof(Slab) <= class_bytes);
/// About how much a thread takes from the slabs at once.
constexpr std::size_t batch_bytes = class_bytes * magazine_blocks;

constexpr std::size_t bytes_of(std::size_t size_class) {
  return (size_class + 1) * class_bytes;
}

constexpr std::uint32_t slab_blocks(std::size_t size_class) {
  return static_cast<std::uint32_t>((slab_bytes - class_bytes) / bytes_of(size_class));
}

constexpr std::size_t magazine_bytes(std::size_t size_class) {
  return bytes_of(size_class) * magazine_blocks;
}

bool Slab::is_used_up(std::size_t size_class) const {
  return free == nullptr && given_once == slab_blocks(size_class);
}

/// The blocks of one size that no thread keeps.
struct alignas(class_bytes) Depot {
  base::Mutex mutex;
  Magazine* full TROUPE_GUARDED_BY(mutex) = nullptr;
  std::uint32_t full_count TROUPE_GUARDED_BY(mutex) = 0;
  Slab* slabs TROUPE_GUARDED_BY(mutex) = nullptr;  ///< slabs with free blocks
};

/// The bytes in the magazines of all depots. A magazine is counted before it is added.
constinit std::atomic<std::size_t> depot_bytes{0};
constinit std::atomic<std::size_t> slabs_held{0};

/// A depot takes this many full magazines of one size, even if depot_bytes_max is reached.
constexpr std::uint32_t full_count_min = 16;

/// Empty magazines, for blocks of all sizes. There are as many as were in use at once.
struct Empties {
  base::Mutex mutex;
  Magazine* first TROUPE_GUARDED_BY(mutex) = nullptr;
};

/// Never destroyed, because threads may end after static objects.
Depot& depot_of(std::size_t size_class) {
  static auto* depots = new std::array<Depot, classes>;
  return (*depots)[size_class];
}

void push_slab(Depot& depot, Slab* slab) TROUPE_REQUIRES(depot.mutex) {
  slab->previous = nullptr;
  slab->next = depot.slabs;
  if (slab->next != nullptr) {
    slab->next->previous = slab;
  }
  depot.slabs = slab;
}

void remove_slab(Depot& depot, Slab* slab) TROUPE_REQUIRES(depot.mutex) {
  (slab->previous != nullptr ? slab->previous->next : depot.slabs) = slab->next;
  if (slab->next != nullptr) {
    slab->next->previous = slab->previous;
  }
}

/// Returns false if there is no memory.
bool add_slab(Depot& depot) TROUPE_REQUIRES(depot.mutex) {
  void* memory = nullptr;
  if (::posix_memalign(&memory, slab_alignment, slab_bytes) != 0) {
    return false;
  }
  slabs_held.fetch_add(1, std::memory_order_relaxed);
  push_slab(depot, new (memory) Slab);
  return true;
}

void free_slab(Slab* slab) {
  slabs_held.fetch_sub(1, std::memory_order_relaxed);
  std::free(slab);
}

/// Precondition: the slab has a free block.
void* take_from(Slab& slab, std::size_t size_class) {
  if (slab.free != nullptr) {
    --slab.free_count;
    return std::exchange(slab.free, slab.free->next);
  }
  auto* const first = reinterpret_cast<std::byte*>(&slab) + class_bytes;
  return first + bytes_of(size_class) * slab.given_once++;
}

/// Fills an empty magazine and returns the number of blocks. 0 only if there is no memory.
std::uint32_t fill_from_slabs(std::size_t size_class, Magazine& magazine) {
  const auto wanted = static_cast<std::uint32_t>((batch_bytes - 1) / bytes_of(size_class) + 1);
  std::uint32_t count = 0;
  Depot& depot = depot_of(size_class);
  base::MutexLock lock{depot.mutex};
  while (count < wanted && (depot.slabs != nullptr || add_slab(depot))) {
    Slab& slab = *depot.slabs;
    magazine.blocks[count++] = take_from(slab, size_class);
    if (slab.is_used_up(size_class)) {
      remove_slab(depot, &slab);
    }
  }
  // A thread takes the last block first. Reverse them, so that it uses the memory in order.
  std::reverse(magazine.blocks.begin(), magazine.blocks.begin() + count);
  return count;
}

void give_to_slabs(std::size_t size_class, void** blocks, std::uint32_t count) {
  Depot& depot = depot_of(size_class);
  base::MutexLock lock{depot.mutex};
  for (void* memory : std::span{blocks, count}) {
    auto* const slab = reinterpret_cast<Slab*>(reinterpret_cast<std::uintptr_t>(memory) &
                                               ~std::uintptr_t{slab_alignment - 1});
    if (slab->is_used_up(size_class)) {
      push_slab(depot, slab);
    }
    slab->free = new (memory) FreeBlock{slab->free};
    if (++slab->free_count == slab->given_once) {
      remove_slab(depot, slab);
      free_slab(slab);
    }
  }
}

Empties& empties() {
  static auto* const all = new Empties;  // never destroyed, like the depots
  return *all;
}

Magazine* take_empty() {
  {
    Empties& all = empties();
    base::MutexLock lock{all.mutex};
    if (Magazine* const magazine = all.first) {
      all.first = magazine->next;
      return magazine;
    }
  }
  return new (std::nothrow) Magazine;
}

void give_empty(Magazine* magazine) {
  Empties& all = empties();
  base::MutexLock lock{all.mutex};
  magazine->next = std::exchange(all.first, magazine);
}

Magazine* take_full(std::size_t size_class) {
  Depot& depot = depot_of(size_class);
  base::MutexLock lock{depot.mutex};
  Magazine* const magazine = depot.full;
  if (magazine != nullptr) {
    depot.full = magazine->next;
    --depot.full_count;
    depot_bytes.fetch_sub(magazine_bytes(size_class), std::memory_order_relaxed);
  }
  return magazine;
}

void give_full(std::size_t size_class, Magazine* magazine) {
  const std::size_t bytes = magazine_bytes(size_class);
  const bool is_much =
      depot_bytes.fetch_add(bytes, std::memory_order_relaxed) + bytes > depot_bytes_max;
  {
    Depot& depot = depot_of(size_class);
    base::MutexLock lock{depot.mutex};
    if (!is_much || depot.full_count < full_count_min) {
      magazine->next = std::exchange(depot.full, magazine);
      ++depot.full_count;
      return;
    }
  }
  depot_bytes.fetch_sub(bytes, std::memory_order_relaxed);
  give_to_slabs(size_class, magazine->blocks.data(), magazine_blocks);
  give_empty(magazine);
}

/// `magazine` may be null.
void keep_empty(Bin& bin, Magazine* magazine) {
  if (bin.empty == nullptr) {
    bin.empty = magazine;
  } else if (magazine != nullptr) {
    give_empty(magazine);
  }
}

void use(Bin& bin, Magazine* magazine, std::uint32_t count) {
  bin.in_use = magazine;
  bin.blocks = magazine->blocks.data();
  bin.count = count;
  bin.room = magazine_blocks;
}

/// Whether this thread is running its last destructors. Then it keeps no blocks.
constinit thread_local bool is_over = false;

/// Empties the thread's bins when the thread ends.
struct Reaper {
  ~Reaper() {
    empty_thread_bins();
    is_over = true;
  }
  bool is_armed = false;
};
thread_local Reaper reaper;

/// Allocates for a thread whose bins are gone.
void* take_one(std::size_t size_class) {
  Magazine magazine;
  const std::uint32_t count = fill_from_slabs(size_class, magazine);
  if (count == 0) {
    throw std::bad_alloc{};
  }
  give_to_slabs(size_class, magazine.blocks.data(), count - 1);
  return magazine.blocks[count - 1];
}

void* refill(std::size_t size_class) {
  if (is_over) {
    return take_one(size_class);
  }
  reaper.is_armed = true;  // constructs the object, so that its destructor runs
  Bin& bin = thread_bins[size_class];
  Magazine* full = std::exchange(bin.full, nullptr);
  if (full == nullptr) {
    full = take_full(size_class);
  }
  if (full != nullptr) {
    keep_empty(bin, bin.in_use);
    use(bin, full, magazine_blocks);
    return bin.blocks[--bin.count];
  }
  if (bin.in_use == nullptr) {
    Magazine* const empty = take_empty();
    if (empty == nullptr) {
      throw std::bad_alloc{};
    }
    use(bin, empty, 0);
  }
  bin.count = fill_from_slabs(size_class, *bin.in_use);
  if (bin.count == 0) {
    throw std::bad_alloc{};
  }
  return bin.blocks[--bin.count];
}

void give_to_full(void* memory, std::size_t size_class) {
  Bin& bin = thread_bins[size_class];
  Magazine* empty = nullptr;
  if (!is_over) {
    reaper.is_armed = true;
    empty = std::exchange(bin.empty, nullptr);
    if (empty == nullptr) {
      empty = take_empty();
    }
  }
  if (empty == nullptr) {
    give_to_slabs(size_class, &memory, 1);
    return;
  }
  if (bin.full != nullptr) {
    give_full(size_class, bin.full);
  }
  bin.full = bin.in_use;
  use(bin, empty, 0);
  bin.blocks[bin.count++] = memory;
}

}  // namespace

bool is_bypassed() {
  return &__asan_report_present != nullptr || &__tsan_acquire != nullptr;
}

void* take(std::size_t size_class) {
  Bin& bin = thread_bins[size_class];
  return bin.count == 0 ? refill(size_class) : bin.blocks[--bin.count];
}

void give(void* memory, std::size_t size_class) {
  Bin& bin = thread_bins[size_class];
  if (bin.count == bin.room) {
    give_to_full(memory, size_class);
  } else {
    bin.blocks[bin.count++] = memory;
  }
}

void* allocate_from_empty(std::size_t bytes) {
  return is_bypassed() ? ::operator new(bytes, std::align_val_t{class_bytes})
                       : take(class_of(bytes));
}

void release_to_full(void* memory, std::size_t size_class) {
  if (is_bypassed()) {
    ::operator delete(memory, std::align_val_t{class_bytes});
  } else {
    give(memory, size_class);
  }
}

std::size_t held_bytes() {
  return slabs_held.load(std::memory_order_relaxed) * slab_alignment;
}

void empty_thread_bins() {
  for (std::size_t size_class = 0; size_class < classes; ++size_class) {
    Bin& bin = thread_bins[size_class];
    if (bin.full != nullptr) {
      give_full(size_class, bin.full);
    }
    if (bin.in_use != nullptr) {
      give_to_slabs(size_class, bin.blocks, bin.count);
      give_empty(bin.in_use);
    }
    if (bin.empty != nullptr) {
      give_empty(bin.empty);
    }
    bin = {};
  }
}

}  // namespace troupe::actors::block_pool

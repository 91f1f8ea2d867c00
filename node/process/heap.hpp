#pragma once

#include <cstdint>

// The allocators of this process: glibc's, and jemalloc, tcmalloc or mimalloc, if one is linked or
// preloaded. Thread-safe.

namespace troupe::node {

/// What malloc() can give out without asking the system. mimalloc does not tell it.
struct FreeHeap {
  /// Counts for `ulimit -d`. The system may have taken its pages back.
  std::uint64_t mapped = 0;
  /// The part that is known to lie in pages with objects in use, which cannot be given back.
  std::uint64_t resident = 0;
};

/// It may walk through the heap.
[[nodiscard]] FreeHeap count_free_heap();
/// Gives the pages without objects back to the system. It may take milliseconds.
void purge_heap();

}  // namespace troupe::node

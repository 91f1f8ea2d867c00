#include "node/process/heap.hpp"

#include <dlfcn.h>
#include <malloc.h>

#include <algorithm>
#include <cstddef>

// NOLINTBEGIN(readability-identifier-naming): these are the allocators' names
extern "C" {
[[gnu::weak]] int mallctl(const char* name, void* old_value, std::size_t* old_size, void* new_value,
                          std::size_t new_size);
[[gnu::weak]] int MallocExtension_GetNumericProperty(const char* name, std::size_t* value);
[[gnu::weak]] void MallocExtension_ReleaseFreeMemory();
[[gnu::weak]] void mi_collect(bool force);
[[gnu::weak]] int mi_version();
[[gnu::weak]] void mi_option_set(int option, long value);
}
// NOLINTEND(readability-identifier-naming)

namespace troupe::node {

namespace {

/// Only the linker finds a function of a static library, and only dlsym() surely a preloaded one.
template <class Function>
Function* linked_or_loaded(Function* linked, const char* name) {
  return linked != nullptr ? linked : reinterpret_cast<Function*>(::dlsym(RTLD_DEFAULT, name));
}

/// Null: the process does not have this allocator.
struct OtherAllocators {
  decltype(&mallctl) jemalloc = linked_or_loaded(&mallctl, "mallctl");
  decltype(&MallocExtension_GetNumericProperty) tcmalloc_property =
      linked_or_loaded(&MallocExtension_GetNumericProperty, "MallocExtension_GetNumericProperty");
  void (*tcmalloc_purge)() = linked_or_loaded(&MallocExtension_ReleaseFreeMemory,
                                              "MallocExtension_ReleaseFreeMemory");
  void (*mimalloc_purge)(bool) = linked_or_loaded(&mi_collect, "mi_collect");
  int (*mimalloc_version)() = linked_or_loaded(&mi_version, "mi_version");
  void (*mimalloc_set)(int, long) = linked_or_loaded(&mi_option_set, "mi_option_set");
};

const OtherAllocators& other_allocators() {
  static const OtherAllocators all;
  return all;
}

FreeHeap free_heap_of_jemalloc() {
  const auto control = other_allocators().jemalloc;
  const auto figure = [control](const char* name) {
    std::size_t value = 0;
    std::size_t size = sizeof value;
    return control(name, &value, &size, nullptr, 0) == 0 ? value : 0;
  };
  std::uint64_t epoch = 1;  // writing it refreshes the figures
  control("epoch", nullptr, nullptr, &epoch, sizeof epoch);
  const std::size_t allocated = figure("stats.allocated");
  const auto beyond = [allocated](std::size_t bytes) { return bytes - std::min(bytes, allocated); };
  return {beyond(figure("stats.mapped") + figure("stats.retained")),
          beyond(figure("stats.active"))};
}

FreeHeap free_heap_of_tcmalloc() {
  const auto figure = [](const char* name) {
    std::size_t value = 0;
    return other_allocators().tcmalloc_property(name, &value) != 0 ? value : 0;
  };
  const std::size_t between_objects = figure("tcmalloc.central_cache_free_bytes") +
                                      figure("tcmalloc.transfer_cache_free_bytes") +
                                      figure("tcmalloc.thread_cache_free_bytes");
  return {between_objects + figure("tcmalloc.pageheap_free_bytes") +
              figure("tcmalloc.pageheap_unmapped_bytes"),
          between_objects};
}

void purge_mimalloc() {
  // mi_collect() does not reach the pages of other threads. So from now on each thread gives its
  // pages back at once, or far more actors would sleep than the bound asks for.
  constexpr int purge_delay = 15;  // the number of this option, from that version on
  constexpr int version_min = 209;
  const OtherAllocators& others = other_allocators();
  if (others.mimalloc_version != nullptr && others.mimalloc_set != nullptr &&
      others.mimalloc_version() >= version_min) {
    others.mimalloc_set(purge_delay, 0);
  }
  others.mimalloc_purge(true);
}

}  // namespace

FreeHeap count_free_heap() {
  if (other_allocators().jemalloc != nullptr) {
    if (const FreeHeap free = free_heap_of_jemalloc(); free.mapped > 0) {
      return free;
    }
  }
  if (other_allocators().tcmalloc_property != nullptr) {
    return free_heap_of_tcmalloc();
  }
  return {.mapped = ::mallinfo2().fordblks};
}

void purge_heap() {
  const OtherAllocators& others = other_allocators();
  if (others.jemalloc != nullptr) {
    others.jemalloc("arena.4096.purge", nullptr, nullptr, nullptr, 0);  // MALLCTL_ARENAS_ALL
  }
  if (others.tcmalloc_purge != nullptr) {
    others.tcmalloc_purge();
  }
  if (others.mimalloc_purge != nullptr) {
    purge_mimalloc();
  }
  ::malloc_trim(0);
}

}  // namespace troupe::node

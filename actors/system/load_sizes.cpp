#include "actors/system/load_sizes.hpp"

#include <algorithm>
#include <limits>

namespace troupe::actors {

void LoadSizes::note(KindId kind, std::uint64_t bytes) {
  const auto seen = static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(bytes, 1, std::numeric_limits<std::uint32_t>::max()));
  std::atomic<std::uint32_t>& measured = measured_.at(kind);
  for (std::uint32_t before = measured.load(std::memory_order_relaxed);;) {
    // One huge map must not slow the next thousand starts, and its pages have a gate of their own.
    // Fields have none, so a large one among hundreds of small states keeps the figure up.
    const std::uint32_t forgotten = before / (before > unknown_bytes ? 4 : 256);
    const std::uint32_t after = std::max(seen, before - forgotten);
    if (after == before ||
        measured.compare_exchange_weak(before, after, std::memory_order_relaxed)) {
      return;
    }
  }
}

std::uint32_t LoadSizes::reserve(KindId kind) {
  const std::uint64_t bytes = expected(kind);
  reserved_.fetch_add(bytes, std::memory_order_relaxed);
  return static_cast<std::uint32_t>(bytes);
}

std::uint64_t LoadSizes::expected(KindId kind) const {
  const std::uint32_t measured = measured_.at(kind).load(std::memory_order_relaxed);
  return measured == 0 ? unknown_bytes : measured;
}

}  // namespace troupe::actors

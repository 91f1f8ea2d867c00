#include "actors/cell/cell_table.hpp"

#include <algorithm>

#include "actors/message/sink_memory.hpp"

namespace troupe::actors {

CellTable::CellTable(SystemCore& system)
    : system_(system),
      chunks_(std::make_unique<std::array<std::atomic<Chunk*>, cells_max / cells_a_chunk>>()) {}

void CellTable::clear() {
  visit([](ActorCell& cell) { cell.~ActorCell(); });
  used_.store(0, std::memory_order_release);
  for (auto& slot : *chunks_) {
    if (Chunk* chunk = slot.exchange(nullptr, std::memory_order_acq_rel)) {
      sink_memory::retire_pages(chunk, sizeof(Chunk));
    }
  }
}

ActorCell* CellTable::find(std::uint32_t index) const {
  if (index >= used_.load(std::memory_order_acquire)) {
    return nullptr;
  }
  ActorCell& found = at(index);
  return found.has_lived() ? &found : nullptr;
}

ActorCell* CellTable::find(const Runnable* runnable) const {
  const auto address = reinterpret_cast<std::uintptr_t>(runnable);
  const std::uint32_t used = used_.load(std::memory_order_acquire);
  for (std::uint32_t first = 0; first < used; first += cells_a_chunk) {
    const ActorCell& begin = at(first);
    const auto lowest = reinterpret_cast<std::uintptr_t>(static_cast<const Runnable*>(&begin));
    const std::uint64_t index = (address - lowest) / sizeof(ActorCell);
    if (address >= lowest && index < cells_a_chunk && first + index < used) {
      return &at(first + static_cast<std::uint32_t>(index));
    }
  }
  return nullptr;
}

ActorCell* CellTable::take() {
  if (Cache* own = caches_.make_own()) {
    return claim_from(*own);
  }
  base::MutexLock lock{shared_cache_mutex_};
  return claim_from(caches_.shared());
}

ActorCell* CellTable::claim_from(Cache& cache) {
  if (cache.count == 0) {
    base::MutexLock lock{mutex_};
    fill(cache);
  }
  for (std::uint32_t i = cache.count; i > 0; --i) {
    ActorCell& found = at(cache.cells[i - 1]);
    // claim() fails rarely: while the cell drops late messages to its last actor.
    if (found.claim()) {
      cache.cells[i - 1] = cache.cells[--cache.count];
      return &found;
    }
  }
  base::MutexLock lock{mutex_};
  ActorCell* fresh = add_cell();
  return fresh != nullptr && fresh->claim() ? fresh : nullptr;
}

/// Fills an empty cache, so that new cells are used in the order of their memory.
void CellTable::fill(Cache& cache) {
  constexpr std::uint32_t wanted = Cache::cells_max / 2;
  while (cache.count < wanted) {
    if (!free_.empty()) {
      cache.cells[cache.count++] = free_.back();
      free_.pop_back();
      continue;
    }
    const ActorCell* fresh = add_cell();
    if (fresh == nullptr) {
      break;
    }
    cache.cells[cache.count++] = fresh->index();
  }
  std::reverse(cache.cells.begin(), cache.cells.begin() + cache.count);
}

/// Returns null if cells_max are in use.
ActorCell* CellTable::add_cell() {
  const std::uint32_t index = used_.load(std::memory_order_relaxed);
  if (index >= cells_max) {
    return nullptr;
  }
  auto& slot = (*chunks_)[index / cells_a_chunk];
  Chunk* chunk = slot.load(std::memory_order_relaxed);
  if (chunk == nullptr) {
    chunk = static_cast<Chunk*>(sink_memory::map_pages(sizeof(Chunk)));
    slot.store(chunk, std::memory_order_release);
  }
  void* place = chunk->memory + (index % cells_a_chunk) * sizeof(ActorCell);
  auto* fresh = ::new (place) ActorCell{system_, index};
  used_.store(index + 1, std::memory_order_release);
  return fresh;
}

void CellTable::give_back(ActorCell& cell) {
  if (Cache* own = caches_.make_own()) {
    put_into(*own, cell);
    return;
  }
  base::MutexLock lock{shared_cache_mutex_};
  put_into(caches_.shared(), cell);
}

void CellTable::put_into(Cache& cache, const ActorCell& cell) {
  if (cache.count == Cache::cells_max) {
    base::MutexLock lock{mutex_};
    while (cache.count > Cache::cells_max / 2) {
      free_.push_back(cache.cells[--cache.count]);
    }
  }
  cache.cells[cache.count++] = cell.index();
}

}  // namespace troupe::actors

#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <vector>

#include "actors/cell/actor_cell.hpp"
#include "actors/scheduler/thread_number.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// The cells of one actor system. The low half of an actor's number is the index of its cell, and
/// leads to it without a lock. Vacant cells are reused.
///
/// Thread-safe. Cells live until clear(), which the owner calls before the destructor. Their memory
/// stays readable forever; see docs/decisions/references-outlive-their-system.md.
class CellTable {
 public:
  static constexpr std::uint32_t cells_a_chunk = 8192;
  static constexpr std::uint32_t cells_max = 4U << 20U;

  explicit CellTable(SystemCore& system);
  CellTable(const CellTable&) = delete;
  CellTable& operator=(const CellTable&) = delete;

  /// Returns a vacant cell, whose turn belongs to the caller. Null if cells_max are in use.
  [[nodiscard]] ActorCell* take();
  /// Takes back a cell whose actor has ended.
  void give_back(ActorCell& cell);

  /// Precondition: the index is in use or was before.
  [[nodiscard]] ActorCell& at(std::uint32_t index) const {
    Chunk* chunk = (*chunks_)[index / cells_a_chunk].load(std::memory_order_acquire);
    return *std::launder(
        reinterpret_cast<ActorCell*>(chunk->memory + (index % cells_a_chunk) * sizeof(ActorCell)));
  }
  /// Returns null if no actor ever had this index.
  [[nodiscard]] ActorCell* find(std::uint32_t index) const;
  /// The cell that a scheduler knows by this address. Null if the address is not that of a cell.
  [[nodiscard]] ActorCell* find(const Runnable* runnable) const;
  /// All indices in use are lower.
  [[nodiscard]] std::uint32_t size() const { return used_.load(std::memory_order_acquire); }
  /// See ActorCell::cluster_name(). Many cells share one.
  [[nodiscard]] base::Mutex& name_mutex(std::uint32_t index) {
    return name_mutexes_[index % name_mutexes_.size()];
  }
  template <class Function>
  void visit(Function&& function) const {
    const std::uint32_t used = used_.load(std::memory_order_acquire);
    for (std::uint32_t index = 0; index < used; ++index) {
      function(at(index));
    }
  }

  /// Destroys all cells. Nothing may use them any more.
  void clear();

 private:
  struct Chunk {
    alignas(ActorCell) std::byte memory[cells_a_chunk * sizeof(ActorCell)];
  };
  /// The vacant cells of one thread, so that most spawns need no lock.
  struct alignas(64) Cache {
    static constexpr std::uint32_t cells_max = 63;
    std::uint32_t count = 0;
    std::array<std::uint32_t, cells_max> cells;
  };

  ActorCell* claim_from(Cache& cache);
  void fill(Cache& cache) TROUPE_REQUIRES(mutex_);
  void put_into(Cache& cache, const ActorCell& cell);
  ActorCell* add_cell() TROUPE_REQUIRES(mutex_);

  SystemCore& system_;
  std::unique_ptr<std::array<std::atomic<Chunk*>, cells_max / cells_a_chunk>> chunks_;
  std::atomic<std::uint32_t> used_{0};
  PerThread<Cache> caches_;
  /// Guards the cache that threads without a number share. Locked before mutex_.
  base::Mutex shared_cache_mutex_;
  std::array<base::Mutex, 64> name_mutexes_;
  base::Mutex mutex_;
  std::vector<std::uint32_t> free_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors

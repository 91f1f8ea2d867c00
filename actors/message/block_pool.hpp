#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <new>

namespace troupe::actors {

/// The memory of messages and coroutine frames. Each thread has free lists of its own, and so
/// reuses memory without a lock, while it is still in the cache.
///
/// Thread-safe. A block may be freed on another thread than the one that allocated it.
///
/// The design is that of Bonwick's magazines (Bonwick and Adams, USENIX 2001). A thread keeps at
/// most two magazines of blocks of each size. It exchanges full and empty magazines with a depot,
/// and needs a lock only for that. If the depot is full, blocks return to their slab, and a slab
/// returns to the system when all its blocks are free.
///
/// In a process with AddressSanitizer or ThreadSanitizer, each block is an allocation of its own.
/// Only the library decides that, by leaving the bins without blocks and room. So the code here is
/// the same with any flags.
namespace block_pool {

inline constexpr std::size_t class_bytes = 64;
/// So a message with 1 KiB of text still fits.
inline constexpr std::size_t classes = 20;
/// Larger blocks come from the system's allocator.
inline constexpr std::size_t pooled_bytes_max = class_bytes * classes;
inline constexpr std::uint32_t magazine_blocks = 63;
/// The bytes that the depot keeps in magazines, for all sizes together.
inline constexpr std::size_t depot_bytes_max = std::size_t{32} << 20U;

/// A stack of free blocks. A magazine is full or empty while it is in the depot.
struct Magazine {
  Magazine* next = nullptr;
  std::array<void*, magazine_blocks> blocks;
};

/// The free blocks of one size that a thread keeps.
struct Bin {
  void** blocks = nullptr;  ///< the blocks of the magazine in use
  std::uint32_t count = 0;
  std::uint32_t room = 0;  ///< 0 until the thread uses the bin
  Magazine* in_use = nullptr;
  Magazine* full = nullptr;
  Magazine* empty = nullptr;  ///< a spare one
};

/// Visible to plugins that hide their own symbols, so that a thread has only one set of bins.
[[gnu::visibility("default")]] inline constinit thread_local std::array<Bin, classes> thread_bins{};

/// Whether the process has a sanitizer that has to see each allocation.
[[nodiscard]] bool is_bypassed();
/// Takes a block from the pool, or gives one to it, even if the pool is bypassed.
[[nodiscard]] void* take(std::size_t size_class);
void give(void* memory, std::size_t size_class);
[[nodiscard]] void* allocate_from_empty(std::size_t bytes);
void release_to_full(void* memory, std::size_t size_class);
/// Returns the blocks that this thread keeps. A thread does this when it ends.
void empty_thread_bins();
/// The size of all slabs, in bytes: used blocks, free blocks and gaps.
[[nodiscard]] std::size_t held_bytes();

/// The size class for this many bytes. If the result is `classes` or more, there is none.
[[nodiscard]] constexpr std::size_t class_of(std::size_t bytes) {
  return bytes == 0 ? 0 : (bytes - 1) / class_bytes;
}

/// Precondition: `size_class` is that of `bytes`.
[[nodiscard]] inline void* allocate(std::size_t bytes, std::size_t size_class,
                                    bool prefetches = true) {
  Bin& bin = thread_bins[size_class];
  if (bin.count == 0) [[unlikely]] {
    return allocate_from_empty(bytes);
  }
  void* const block = bin.blocks[--bin.count];
  if (prefetches) {
    // The next block is often in the cache of the core that freed it.
    __builtin_prefetch(bin.blocks[bin.count == 0 ? 0 : bin.count - 1], 1);
  }
  return block;
}

inline void release(void* memory, std::size_t size_class) {
  Bin& bin = thread_bins[size_class];
  if (bin.count == bin.room) [[unlikely]] {
    release_to_full(memory, size_class);
    return;
  }
  bin.blocks[bin.count++] = memory;
}

/// Tells how memory of allocate_block() is freed: the size class, or `classes` for the system's
/// allocator.
[[nodiscard]] constexpr std::uint8_t mark_of(std::size_t bytes) {
  const std::size_t size_class = class_of(bytes);
  return static_cast<std::uint8_t>(size_class < classes ? size_class : classes);
}
/// The mark of memory that belongs to another block.
inline constexpr std::uint8_t borrowed = classes + 1;

}  // namespace block_pool

/// Allocates at least this many bytes, aligned to 16. Throws std::bad_alloc.
[[nodiscard]] inline void* allocate_block(std::size_t bytes) {
  const std::size_t size_class = block_pool::class_of(bytes);
  if (size_class >= block_pool::classes) [[unlikely]] {
    return ::operator new(bytes);
  }
  return block_pool::allocate(bytes, size_class);
}

/// Pass the same `bytes` as to allocate_block().
inline void free_block(void* memory, std::size_t bytes) {
  const std::size_t size_class = block_pool::class_of(bytes);
  if (size_class >= block_pool::classes) [[unlikely]] {
    ::operator delete(memory);
    return;
  }
  block_pool::release(memory, size_class);
}

/// Allocates the frame of a coroutine. Compilers do not tell its alignment, so it gets that of the
/// pool's blocks, which is enough for the widest vector instructions.
[[nodiscard]] inline void* allocate_frame(std::size_t bytes) {
  if (bytes > block_pool::pooled_bytes_max) [[unlikely]] {
    return ::operator new(bytes, std::align_val_t{block_pool::class_bytes});
  }
  // Unlike a message, a frame is mostly freed by the thread that allocated it.
  return block_pool::allocate(bytes, block_pool::class_of(bytes), /*prefetches=*/false);
}

/// Pass the same `bytes` as to allocate_frame().
inline void free_frame(void* memory, std::size_t bytes) {
  if (bytes > block_pool::pooled_bytes_max) [[unlikely]] {
    ::operator delete(memory, std::align_val_t{block_pool::class_bytes});
    return;
  }
  block_pool::release(memory, block_pool::class_of(bytes));
}

}  // namespace troupe::actors

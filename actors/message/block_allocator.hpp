#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/message/block_pool.hpp"

namespace troupe::actors {

/// Gives containers the memory of messages. For elements that live as long as a request: the blocks
/// are still in the cache, but their sizes are rounded up to whole cache lines.
template <class T>
struct BlockAllocator {
  using value_type = T;

  BlockAllocator() = default;
  template <class Other>
  explicit(false) BlockAllocator(const BlockAllocator<Other>& /*same*/) {}

  [[nodiscard]] T* allocate(std::size_t count) {
    static_assert(alignof(T) <= __STDCPP_DEFAULT_NEW_ALIGNMENT__);
    return static_cast<T*>(allocate_block(count * sizeof(T[1])));
  }
  void deallocate(T* memory, std::size_t count) {
    free_block(static_cast<void*>(memory), count * sizeof(T[1]));
  }
  bool operator==(const BlockAllocator&) const = default;
};

template <class T, class... Arguments>
[[nodiscard]] std::shared_ptr<T> make_shared_block(Arguments&&... arguments) {
  return std::allocate_shared<T>(BlockAllocator<T>{}, std::forward<Arguments>(arguments)...);
}

template <class T>
using BlockVector = std::vector<T, BlockAllocator<T>>;
template <class T>
using BlockDeque = std::deque<T, BlockAllocator<T>>;
template <class T>
using BlockList = std::list<T, BlockAllocator<T>>;
template <class Key, class T, class Compare = std::less<>>
using BlockMap = std::map<Key, T, Compare, BlockAllocator<std::pair<const Key, T>>>;
template <class Key, class T>
using BlockHashMap = std::unordered_map<Key, T, std::hash<Key>, std::equal_to<>,
                                        BlockAllocator<std::pair<const Key, T>>>;
template <class Key>
using BlockSet = std::set<Key, std::less<Key>, BlockAllocator<Key>>;

}  // namespace troupe::actors

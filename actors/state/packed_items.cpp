#include "actors/state/packed_items.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "base/check.hpp"

namespace troupe::actors {

namespace {

/// A search reads half a block, and each block costs a node of the tree.
constexpr std::size_t item_block_bytes_max = 2'048;
/// For a key, and for a value: each size has one byte.
constexpr std::size_t packed_part_bytes_max = UINT8_MAX;
constexpr std::size_t packed_head_bytes = 2;

struct PackedItem {
  std::string_view key;
  base::ByteView value;

  [[nodiscard]] std::size_t size() const { return packed_head_bytes + key.size() + value.size(); }
};

PackedItem packed_item_at(base::ByteView block, std::size_t offset) {
  const auto key_bytes = static_cast<std::size_t>(block[offset]);
  const auto value_bytes = static_cast<std::size_t>(block[offset + 1]);
  return {base::as_text(block.subspan(offset + packed_head_bytes, key_bytes)),
          block.subspan(offset + packed_head_bytes + key_bytes, value_bytes)};
}

/// Where a key lies in a block, or where it would have to lie.
struct PackedPosition {
  std::size_t offset = 0;
  base::ByteView value{};  ///< empty if the block lacks the key
};

PackedPosition packed_position_of(base::ByteView block, std::string_view key) {
  std::size_t offset = 0;
  while (offset < block.size()) {
    const PackedItem item = packed_item_at(block, offset);
    if (const int order = item.key.compare(key); order >= 0) {
      return {offset, order == 0 ? item.value : base::ByteView{}};
    }
    offset += item.size();
  }
  return {offset};
}

base::Bytes::iterator byte_at(base::Bytes& block, std::size_t offset) {
  return block.begin() + static_cast<std::ptrdiff_t>(offset);
}

/// Replaces `old_bytes` at the offset by the item, or by nothing if its value is empty.
void write_packed_item(base::Bytes& block, std::size_t offset, std::size_t old_bytes,
                       const PackedItem& item) {
  const std::size_t new_bytes = item.value.empty() ? 0 : item.size();
  if (new_bytes <= old_bytes) {
    block.erase(byte_at(block, offset + new_bytes), byte_at(block, offset + old_bytes));
  } else {
    const std::size_t size = block.size() + new_bytes - old_bytes;
    if (size > block.capacity()) {  // the vector itself would double a block that is nearly full
      block.reserve(std::max(size, std::min(2 * block.size(), item_block_bytes_max)));
    }
    block.insert(byte_at(block, offset), new_bytes - old_bytes, std::byte{});
  }
  if (new_bytes > 0) {
    block[offset] = static_cast<std::byte>(item.key.size());
    block[offset + 1] = static_cast<std::byte>(item.value.size());
    const auto key = byte_at(block, offset + packed_head_bytes);
    std::ranges::copy(item.value, std::ranges::copy(base::as_bytes(item.key), key).out);
  }
}

}  // namespace

void PackedItems::set(std::string_view key, base::ByteView value) {
  const bool is_small =
      key.size() <= packed_part_bytes_max && value.size() <= packed_part_bytes_max;
  // A value that has grown or shrunk leaves the other side.
  set_large(key, is_small ? base::ByteView{} : value);
  set_small(key, is_small ? value : base::ByteView{});
  if (!value.empty()) {
    ++count_;
    bytes_ += key.size() + value.size();
  }
}

void PackedItems::set_large(std::string_view key, base::ByteView value) {
  auto next = large_.lower_bound(key);
  if (next != large_.end() && next->first == key) {
    --count_;
    bytes_ -= key.size() + next->second.size();
    next = large_.erase(next);
  }
  if (!value.empty()) {
    large_.emplace_hint(next, key, base::Bytes{value.begin(), value.end()});
  }
}

void PackedItems::set_small(std::string_view key, base::ByteView value) {
  if (blocks_.empty() || key > highest_) {
    if (!value.empty()) {
      append(key, value);
    }
    return;
  }
  const auto block = std::prev(blocks_.upper_bound(key));
  const PackedPosition position = packed_position_of(block->second, key);
  const std::size_t old_bytes = position.value.empty() ? 0 : PackedItem{key, position.value}.size();
  write_packed_item(block->second, position.offset, old_bytes, {key, value});
  if (old_bytes > 0) {
    --count_;
    bytes_ -= old_bytes - packed_head_bytes;
  }
  if (block->second.size() > item_block_bytes_max) {
    split(block);
  } else if (old_bytes > 0 && block->second.size() < item_block_bytes_max / 4) {
    merge(block);
  }
}

/// Needs no search, and leaves full blocks behind, where a split would leave halves.
void PackedItems::append(std::string_view key, base::ByteView value) {
  const PackedItem item{key, value};
  if (blocks_.empty()) {
    blocks_.try_emplace({});
  } else if (blocks_.rbegin()->second.size() + item.size() > item_block_bytes_max) {
    blocks_.try_emplace(blocks_.end(), std::string{key});
  }
  base::Bytes& block = blocks_.rbegin()->second;
  highest_ = key;
  write_packed_item(block, block.size(), 0, item);
}

void PackedItems::split(Tree::iterator block) {
  base::Bytes& front = block->second;
  std::size_t middle = 0;
  while (middle < front.size() / 2) {
    middle += packed_item_at(front, middle).size();
  }
  TROUPE_CHECK(middle < front.size(), "an item takes less than half of a full block");
  blocks_.emplace_hint(std::next(block), packed_item_at(front, middle).key,
                       base::Bytes{byte_at(front, middle), front.end()});
  front = base::Bytes{front.begin(), byte_at(front, middle)};
}

/// Joins a block that has become small with its neighbour. Otherwise a map whose items come and go,
/// such as a history, would keep a block for each range of keys that it has ever had.
void PackedItems::merge(Tree::iterator block) {
  if (blocks_.size() == 1) {
    if (block->second.empty()) {
      blocks_.clear();
    } else if (block->second.size() < block->second.capacity() / 4) {
      block->second.shrink_to_fit();
    }
    return;
  }
  // The front one stays, so the first block keeps its empty key.
  const auto front = block == blocks_.begin() ? block : std::prev(block);
  const auto back = std::next(front);
  front->second.reserve(front->second.size() + back->second.size());
  base::append(front->second, back->second);
  blocks_.erase(back);
  if (front->second.size() > item_block_bytes_max) {
    split(front);
  }
}

base::ByteView PackedItems::find(std::string_view key) const {
  if (const auto item = large_.find(key); item != large_.end()) {
    return item->second;
  }
  if (blocks_.empty() || key > highest_) {
    return {};
  }
  return packed_position_of(std::prev(blocks_.upper_bound(key))->second, key).value;
}

void PackedItems::for_each(const Visit& visit) const {
  auto large = large_.begin();
  for (const auto& [lowest, block] : blocks_) {
    for (std::size_t offset = 0; offset < block.size();) {
      const PackedItem item = packed_item_at(block, offset);
      for (; large != large_.end() && large->first < item.key; ++large) {
        visit(large->first, large->second);
      }
      visit(item.key, item.value);
      offset += item.size();
    }
  }
  for (; large != large_.end(); ++large) {
    visit(large->first, large->second);
  }
}

std::size_t PackedItems::held_bytes() const {
  constexpr std::size_t node_bytes = 4 * sizeof(void*) + sizeof(Tree::value_type);
  std::size_t held = 0;
  for (const Tree* tree : {&blocks_, &large_}) {
    for (const auto& [key, bytes] : *tree) {
      held += node_bytes + key.capacity() + bytes.capacity();
    }
  }
  return held;
}

}  // namespace troupe::actors

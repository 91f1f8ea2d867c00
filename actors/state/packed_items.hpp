#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/bytes.hpp"

namespace troupe::actors {

/// An ordered map from keys to bytes, in which a small item takes little more than its own size.
///
/// A std::map needs a node and two further allocations for each item, which is several times the
/// size of a number and its key. Here small items lie in sorted blocks of about 2 KiB, like the
/// leaves of a B-tree. A change rewrites one block, so no earlier value stays in memory. Larger
/// items have a node each, and may have any size.
///
/// Not thread-safe. A view of a key or a value is valid until the next change.
class PackedItems {
 public:
  /// Must not change the items.
  using Visit = std::function<void(std::string_view key, base::ByteView value)>;

  /// An empty value erases the item. Neither argument may point into this object. Keys in ascending
  /// order are the fastest, and fill the blocks.
  void set(std::string_view key, base::ByteView value);

  /// Empty if there is no such item.
  [[nodiscard]] base::ByteView find(std::string_view key) const;
  /// In the order of the keys' bytes.
  void for_each(const Visit& visit) const;
  [[nodiscard]] bool is_empty() const { return count_ == 0; }
  [[nodiscard]] std::size_t count() const { return count_; }
  /// Of all keys and values.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// An estimate of the memory that it holds. Visits all blocks.
  [[nodiscard]] std::size_t held_bytes() const;

 private:
  using Tree = std::map<std::string, base::Bytes, std::less<>>;

  void append(std::string_view key, base::ByteView value);
  void set_small(std::string_view key, base::ByteView value);
  void set_large(std::string_view key, base::ByteView value);
  void split(Tree::iterator block);
  void merge(Tree::iterator block);

  /// By the lowest key that a block may hold; that of the first block is empty. An item is a byte
  /// with the size of its key, a byte with that of its value, the key and the value.
  Tree blocks_;
  Tree large_;           ///< a key is never both here and in a block
  std::string highest_;  ///< no key in a block or of a block is higher
  std::size_t count_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::actors

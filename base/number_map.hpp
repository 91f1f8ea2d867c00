#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::base {

/// A hash table with numbers as keys, in one array. A look-up reads one cache line, where
/// std::unordered_map reads three. Adding or erasing a key moves the other values.
///
/// Not thread-safe.
template <class T>
class NumberMap {
 public:
  /// Null if the key is missing.
  [[nodiscard]] T* find(std::uint64_t key) {
    if (key == 0) {
      return of_zero_ ? &*of_zero_ : nullptr;
    }
    Item* const item = items_.empty() ? nullptr : &items_[bucket_of(key)];
    return item != nullptr && item->key == key ? &item->value : nullptr;
  }
  /// Adds the key if it is missing.
  T& operator[](std::uint64_t key) {
    T* const found = find(key);
    return found != nullptr ? *found : add(key);
  }
  void erase(std::uint64_t key) {
    if (key == 0) {
      of_zero_.reset();
    } else if (find(key) != nullptr) {
      close_gap(bucket_of(key));
      if (16 * --used_ < items_.size() && items_.size() > buckets_kept) {
        resize(items_.size() / 4);
      }
    }
  }
  /// So many keys can be added without moving a value.
  void reserve(std::size_t keys) {
    if (2 * keys > items_.size()) {
      resize(std::bit_ceil(2 * keys));
    }
  }
  [[nodiscard]] std::size_t size() const { return used_ + (of_zero_ ? 1 : 0); }
  /// Calls `visit(key, value)`, which must neither add nor erase a key.
  template <class Visit>
  void for_each(Visit visit) {
    if (of_zero_) {
      visit(std::uint64_t{0}, *of_zero_);
    }
    for (Item& item : items_) {
      if (item.key != 0) {
        visit(item.key, item.value);
      }
    }
  }

 private:
  struct Item {
    std::uint64_t key = 0;  ///< 0: the bucket is free
    T value{};
  };
  /// A smaller table does not shrink, so that bursts do not rebuild it.
  static constexpr std::size_t buckets_kept = 1'024;

  /// Fibonacci hashing, because keys may differ in few bits.
  [[nodiscard]] std::size_t home_of(std::uint64_t key) const {
    return (key * 0x9E3779B97F4A7C15U) >> shift_;
  }
  [[nodiscard]] std::size_t wrapped(std::size_t place) const { return place & (items_.size() - 1); }
  /// Where the key lies, or where it would.
  [[nodiscard]] std::size_t bucket_of(std::uint64_t key) const {
    std::size_t place = home_of(key);
    while (items_[place].key != key && items_[place].key != 0) {
      place = wrapped(place + 1);
    }
    return place;
  }
  T& add(std::uint64_t key) {
    if (key == 0) {
      of_zero_ = std::optional<T>{T{}};
      return *of_zero_;
    }
    if (2 * (used_ + 1) > items_.size()) {
      resize(items_.empty() ? 8 : 2 * items_.size());
    }
    ++used_;
    Item& item = items_[bucket_of(key)];
    item.key = key;
    return item.value;
  }
  void close_gap(std::size_t gap) {
    for (std::size_t at = wrapped(gap + 1); items_[at].key != 0; at = wrapped(at + 1)) {
      if (wrapped(at - home_of(items_[at].key)) >= wrapped(at - gap)) {
        items_[std::exchange(gap, at)] = std::move(items_[at]);
      }
    }
    items_[gap] = {};
  }
  void resize(std::size_t places) {
    std::vector<Item> old = std::exchange(items_, std::vector<Item>(places));
    shift_ = static_cast<unsigned>(64 - std::countr_zero(places));
    for (Item& item : old) {
      if (item.key != 0) {
        items_[bucket_of(item.key)] = std::move(item);
      }
    }
  }

  /// A key lies at its home or in one of the next buckets, without a gap. The size is a power of 2.
  std::vector<Item> items_;
  unsigned shift_ = 0;
  std::size_t used_ = 0;
  std::optional<T> of_zero_;
};

}  // namespace troupe::base

#pragma once

#include <bit>
#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "registry/slots.hpp"

namespace troupe::node {

/// A hash table of objects with a name(). It takes 8 to 32 bytes an object, and links the objects of
/// one bucket by their `next_`. Not thread-safe. Owns nothing.
template <class T>
class NameIndex {
 public:
  [[nodiscard]] T* find(std::string_view name) const { return find(name, registry::slot_hash(name)); }
  [[nodiscard]] T* find(std::string_view name, std::uint64_t hash) const {
    if (buckets_.empty()) {
      return nullptr;
    }
    T* each = buckets_[bucket_of(hash)];
    while (each != nullptr && each->name() != name) {
      each = each->next_;
    }
    return each;
  }
  /// No object with this name may be in the table.
  void add(T& object) {
    if (++size_ > buckets_.size()) {
      resize();
    }
    put(object);
  }
  void erase(const T& object) {
    T** place = &buckets_[bucket_of(object.name())];
    while (*place != &object) {
      place = &(*place)->next_;
    }
    *place = object.next_;
    --size_;
  }
  [[nodiscard]] std::size_t size() const { return size_; }
  /// The function may erase and delete its object.
  template <class Function>
  void for_each(Function&& function) const {
    for (T* each : buckets_) {
      while (each != nullptr) {
        function(*std::exchange(each, each->next_));
      }
    }
  }
  void shrink() {
    if (4 * size_ < buckets_.size() && buckets_.size() > 1) {
      resize();
    }
  }

 private:
  /// Without the bits that the names of one slot share.
  [[nodiscard]] std::size_t bucket_of(std::uint64_t hash) const {
    return hash / registry::slots_of_a_pattern & (buckets_.size() - 1);
  }
  [[nodiscard]] std::size_t bucket_of(std::string_view name) const {
    return bucket_of(registry::slot_hash(name));
  }
  void resize() {
    for (T* each : std::exchange(buckets_, std::vector<T*>(std::bit_ceil(size_)))) {
      while (each != nullptr) {
        put(*std::exchange(each, each->next_));
      }
    }
  }
  void put(T& object) {
    object.next_ = std::exchange(buckets_[bucket_of(object.name())], &object);
  }

  std::vector<T*> buckets_;  ///< a power of two
  std::size_t size_ = 0;
};

}  // namespace troupe::node

#pragma once

#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "registry/slots.hpp"

namespace troupe::node {

/// A hash table of objects with a name(). It takes 4 to 8 bytes an object, and links the objects of
/// one bucket by their `next_`. Not thread-safe. Owns nothing.
template <class T>
class NameIndex {
 public:
  [[nodiscard]] T* find(std::string_view name) const {
    if (buckets_.empty()) {
      return nullptr;
    }
    T* each = buckets_[bucket_of(name)];
    while (each != nullptr && each->name() != name) {
      each = each->next_;
    }
    return each;
  }
  /// No object with this name may be in the table.
  void add(T& object) {
    if (++size_ > 2 * buckets_.size()) {
      std::vector<T*> before(buckets_.empty() ? registry::slots_of_a_pattern : 2 * buckets_.size());
      before.swap(buckets_);
      for (T* each : before) {
        while (each != nullptr) {
          put(*std::exchange(each, each->next_));
        }
      }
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
  template <class Function>
  void for_each(Function&& function) const {
    for (std::size_t slot = 0; slot < registry::slots_of_a_pattern; ++slot) {
      for_each_in(slot, function);
    }
  }
  /// The objects whose names are in the slot with this number, of any pattern.
  template <class Function>
  void for_each_in(std::size_t slot, Function&& function) const {
    for (std::size_t i = slot; i < buckets_.size(); i += registry::slots_of_a_pattern) {
      for (T* each = buckets_[i]; each != nullptr;) {
        function(*std::exchange(each, each->next_));  // it may delete the object
      }
    }
  }

 private:
  [[nodiscard]] std::size_t bucket_of(std::string_view name) const {
    return registry::slot_hash(name) & (buckets_.size() - 1);
  }
  void put(T& object) {
    object.next_ = std::exchange(buckets_[bucket_of(object.name())], &object);
  }

  std::vector<T*> buckets_;  ///< a power of two, at least the number of slots
  std::size_t size_ = 0;
};

}  // namespace troupe::node

#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "store/sqlite/state_head.hpp"

namespace troupe::store {

/// A cache of the heads that one connection has used last. A short job opens its state and saves
/// it twice within milliseconds, and each step would look the row up again.
///
/// Not thread-safe. A name has one bucket, and takes it from any other name.
class RecentHeads {
 public:
  /// Several times as many as the names that one commit usually has.
  static constexpr std::size_t buckets = 1'024;

  /// Null if it is not known.
  [[nodiscard]] const StateHead* find(const std::string& name) const {
    if (known_.empty()) {
      return nullptr;
    }
    const Known& known = known_[bucket_of(name)];
    return known.head.row != 0 && known.name == name ? &known.head : nullptr;
  }

  /// With a head that has no row, it forgets the name.
  void note(const std::string& name, const StateHead& head) {
    known_.resize(buckets);
    Known& known = known_[bucket_of(name)];
    known.name = name;
    known.head = head;
  }

  void clear() { known_.clear(); }

 private:
  struct Known {
    std::string name;
    StateHead head;
  };

  static std::size_t bucket_of(const std::string& name) {
    return std::hash<std::string>{}(name) % buckets;
  }

  std::vector<Known> known_;
};

}  // namespace troupe::store

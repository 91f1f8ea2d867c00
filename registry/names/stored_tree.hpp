#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.hpp"
#include "registry/outbox.hpp"
#include "registry/store.hpp"
#include "registry/tree.hpp"

namespace troupe::registry {

/// The tree of one record. A group changes one or two names at a time, so this class encodes and
/// decodes only the names that differ, and copies the bytes of the others.
///
/// Not thread-safe. In each function, `stored` must be the bytes that read() has last taken.
class StoredTree {
 public:
  /// Takes the record's next bytes. Bytes that are no tree count as an empty one.
  [[nodiscard]] TreeChanged read(base::ByteView stored, const Record& next);
  /// Encodes any tree. If that is the draft, it must not change again before the next draft().
  [[nodiscard]] base::Bytes encode(base::ByteView stored, const Tree& next);

  /// A caller that appends names takes them back.
  [[nodiscard]] Tree& tree() { return tree_; }
  /// A copy of tree() that the caller may change. The next call resets it.
  [[nodiscard]] Tree& draft();

 private:
  /// The indexes from `from` until before `to`.
  struct Span {
    static constexpr std::size_t end = SIZE_MAX;
    std::size_t from = end;
    std::size_t to = 0;
    void add(std::size_t begin, std::size_t until) {
      from = std::min(from, begin);
      to = std::max(to, until);
    }
  };

  [[nodiscard]] std::optional<TreeChanged> compare(base::ByteView stored, const Record& next);

  Tree tree_;
  Tree draft_;
  Span differing_;  ///< elsewhere, the draft has the same names as the tree
  /// The bytes of each name. Empty if the record is not laid out as to_wire() does it.
  std::vector<std::size_t> sizes_;
};

/// Leaves out of a tree's record what the store can take from the end of `before`.
[[nodiscard]] Put shortened_put(base::ByteView before, Record after);

}  // namespace troupe::registry

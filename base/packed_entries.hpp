#pragma once

#include <array>
#include <cstddef>
#include <string_view>

#include "base/bytes.hpp"
#include "base/state_store.hpp"
#include "base/wire/wire.hpp"

namespace troupe::base {

/// Calls `visit(key, value)` for each entry of StateStore::State::packed. Returns false if the
/// bytes are something else.
template <class Visit>
bool visit_packed(ByteView packed, Visit visit) {
  for (WireReader reader{packed}; !reader.at_end();) {
    ByteView key;
    ByteView value;
    if (!reader.binary(key) || !reader.binary(value)) {
      return false;
    }
    visit(as_text(key), value);
  }
  return true;
}

/// Decides for the holder of a state which entries lie in the state's row: the newest few of those
/// that a request or a delivery writes. Most saves then change one row. When the room is used up,
/// the entries get rows of their own, all at once. Not thread-safe.
class PackedEntries {
 public:
  using Entries = StateStore::Entries;
  static constexpr std::size_t bytes_max = 400;

  /// Begins with what open() has given, and adds the packed entries to the others. Returns false if
  /// they cannot be read.
  [[nodiscard]] bool load(StateStore::State& opened);
  /// Takes the entries of a save. Leaves those that rows have to get, and `bytes()` has the rest.
  void pack(Entries& changes);
  [[nodiscard]] const Bytes& bytes() const { return bytes_; }

 private:
  /// The first kind keeps its place longest, because its entries are deleted soon.
  static constexpr std::array<std::string_view, 3> prefixes{"to/", "once/",
                                                            StateStore::sender_prefix};
  /// For each prefix, and last for all other keys.
  using ByKind = std::array<bool, prefixes.size() + 1>;

  [[nodiscard]] static std::size_t kind_of(std::string_view key);
  [[nodiscard]] ByKind kinds_that_fit(const Entries& changes) const;

  Bytes bytes_;
  /// Whether rows may have such entries, so that a deletion has to reach them.
  ByKind has_rows_{false, false, false, true};
};

}  // namespace troupe::base

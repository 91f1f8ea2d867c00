#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"

namespace troupe::actors {

/// A member of a MessagePack map with texts as keys.
struct EncodedField {
  std::string_view name;
  base::ByteView value;
};
/// Throws std::runtime_error if the bytes are no such map.
[[nodiscard]] std::vector<EncodedField> split_fields(base::ByteView map);
[[nodiscard]] base::Bytes join_fields(const std::vector<EncodedField>& fields);
/// The elements of a list, or the keys and values of a map in turn. Empty for other values.
[[nodiscard]] std::vector<base::ByteView> split_members(base::ByteView value);
/// For those of a map.
[[nodiscard]] bool has_member(const std::vector<base::ByteView>& members, std::string_view name);

/// Removes a member, and returns its value. No bytes if there is none, or `map` is no map.
[[nodiscard]] base::Bytes take_field(base::Bytes& map, std::string_view name);
/// The map with one more member.
[[nodiscard]] base::Bytes with_field(base::ByteView map, const EncodedField& field);

/// The lists inside a value that have unknown fields. The bytes alone do not tell that, nor that a
/// list holds a set or the entries of a map, nor which of these fields `former_fields` has dropped.
class PartialLists {
 public:
  /// A hash of the way to a part. That of the whole value is 0. All elements of a list share one.
  using Path = std::uint64_t;
  [[nodiscard]] static Path member_of(Path map, std::string_view key);
  [[nodiscard]] static Path element_of(Path list);

  void add(Path list, bool has_keys, bool is_set);
  void add_dropped(Path field) { dropped_.insert(field); }
  void add(PartialLists others) {
    kinds_.merge(others.kinds_);
    dropped_.merge(others.dropped_);
  }
  [[nodiscard]] bool is_dropped(Path field) const { return dropped_.contains(field); }
  [[nodiscard]] bool contains(Path list) const { return kinds_.contains(list); }
  [[nodiscard]] bool is_keyed(Path list) const {
    return contains(list) && kinds_.at(list).is_keyed;
  }
  [[nodiscard]] bool is_set(Path list) const { return contains(list) && kinds_.at(list).is_set; }

 private:
  struct Kind {
    bool is_keyed = true;
    bool is_set = true;
  };

  std::map<Path, Kind> kinds_;
  std::set<Path> dropped_;
};

/// One value in three encodings.
struct ValueChange {
  base::ByteView stored;                ///< as another version of the program wrote it
  base::ByteView before;                ///< as this version writes what it has read of that
  base::ByteView after;                 ///< the same, after a handler
  const PartialLists* lists = nullptr;  ///< null: any list may have unknown fields
  /// For Troupe's own actors, which never replace a struct by another one.
  bool are_structs_edited = false;
};
/// `after`, with the fields of `stored` that this version does not know, at every depth.
///
/// The bytes do not show whether a changed struct was edited or replaced. So it loses its dropped
/// fields, and this throws std::runtime_error if it has other unknown ones. An element of a list is
/// known only by its value, so it counts as changed if it has vanished while a new one has
/// appeared.
[[nodiscard]] base::Bytes keep_unknown_fields(const ValueChange& change,
                                              std::string_view place = {});

}  // namespace troupe::actors

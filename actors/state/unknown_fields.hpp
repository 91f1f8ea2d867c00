#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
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

/// Removes a member, and returns its value. No bytes if there is none, or `map` is no map.
[[nodiscard]] base::Bytes take_field(base::Bytes& map, std::string_view name);
/// The map with one more member.
[[nodiscard]] base::Bytes with_field(base::ByteView map, const EncodedField& field);

/// The lists inside a value that have unknown fields. The bytes alone do not tell that, nor that a
/// list holds the entries of a map.
class PartialLists {
 public:
  /// A hash of the way to a part. That of the whole value is 0. All elements of a list share one.
  using Path = std::uint64_t;
  [[nodiscard]] static Path member_of(Path map, std::string_view key);
  [[nodiscard]] static Path element_of(Path list);

  void add(Path list, bool has_keys);
  void add(PartialLists&& others) { is_keyed_.merge(std::move(others).is_keyed_); }
  [[nodiscard]] bool contains(Path list) const { return is_keyed_.contains(list); }
  [[nodiscard]] bool is_keyed(Path list) const { return contains(list) && is_keyed_.at(list); }

 private:
  std::map<Path, bool> is_keyed_;
};

/// One value in three encodings.
struct ValueChange {
  base::ByteView stored;                ///< as another version of the program wrote it
  base::ByteView before;                ///< as this version writes what it has read of that
  base::ByteView after;                 ///< the same, after a handler
  const PartialLists* lists = nullptr;  ///< null: any list may have unknown fields
  /// Not null: gets the places of the unknown fields in the inner structs that have changed.
  std::vector<std::string>* inherited = nullptr;
};
/// `after`, with the fields of `stored` that this version does not know, at every depth.
///
/// An element of a list is known only by its value. So this throws std::runtime_error if one with
/// unknown fields has vanished while a new one has appeared: it may be the same one, or not.
[[nodiscard]] base::Bytes keep_unknown_fields(const ValueChange& change,
                                              std::string_view place = {});

}  // namespace troupe::actors

#pragma once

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

/// Removes a member, and returns its value. No bytes if there is none, or `map` is no map.
[[nodiscard]] base::Bytes take_field(base::Bytes& map, std::string_view name);
/// The map with one more member.
[[nodiscard]] base::Bytes with_field(base::ByteView map, const EncodedField& field);

/// One value in three encodings.
struct ValueChange {
  base::ByteView stored;  ///< as another version of the program wrote it
  base::ByteView before;  ///< as this version writes what it has read of that
  base::ByteView after;   ///< the same, after a handler
};
/// `after`, with the fields of `stored` that this version does not know, at every depth.
///
/// An element of a list is known only by its value. So this throws std::runtime_error if one with
/// unknown fields has vanished while a new one has appeared: it may be the same one, or not.
[[nodiscard]] base::Bytes keep_unknown_fields(const ValueChange& change,
                                              std::string_view place = {});

}  // namespace troupe::actors

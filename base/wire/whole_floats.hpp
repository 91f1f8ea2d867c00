#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.hpp"
#include "base/wire/message.hpp"

// A whole float such as 2.0 has two forms. As an integer it is short, and releases up to 0.4.0 have
// stored and hashed it so. As a float it keeps its type for a reader without a schema.
// To compare values, see same_value.hpp.

namespace troupe::base {

/// An encoded value whose whole floats are integers, and the offsets of those.
struct CompactValue {
  Bytes bytes{};
  std::vector<std::uint32_t> whole_floats{};
  std::vector<std::uint32_t> char_spans{};  ///< see WireWriter

  /// The bytes with floats.
  [[nodiscard]] Bytes full() &&;
  /// For a receiver that knows the types of its fields. So the argument 2 of a command stays 2.
  void leave_types_to_receiver() { whole_floats.clear(); }
  /// The most that it takes with floats.
  [[nodiscard]] std::size_t full_bytes() const {
    return bytes.size() + sizeof(double) * whole_floats.size();
  }
};

template <Serialisable T>
[[nodiscard]] CompactValue to_compact_by_name(const T& value) {
  CompactValue compact;
  WireWriter writer;
  writer.by_name = true;
  writer.whole_floats = &compact.whole_floats;
  writer.char_spans = &compact.char_spans;
  wire_encode(writer, value);
  compact.bytes = writer.take();
  return compact;
}

/// Does not depend on msgpack-cxx. -0.0 stays a float.
void write_as_integer_if_whole(WireWriter& out, double value);

/// Makes floats of the integers at these ascending offsets. Ignores an offset at which none begins.
[[nodiscard]] Bytes with_floats(ByteView value, std::span<const std::uint32_t> offsets);
/// The same, but leaves the integers inside the maps that lie in lists.
[[nodiscard]] Bytes with_floats_outside_of_rows(ByteView value,
                                                std::span<const std::uint32_t> offsets);
/// The same for a map of fields, of which it reads only the `opaque` ones. Precondition: the others
/// are at most 255 levels deep, and no offset lies in a row of theirs; see WireWriter::is_in_row.
[[nodiscard]] Bytes with_floats_of_fields(ByteView fields, std::span<const std::uint32_t> offsets,
                                          std::span<const FieldSpan> opaque);
/// Makes integers of all whole floats. Bytes that are not one value stay as they are.
[[nodiscard]] Bytes without_whole_floats(ByteView value);
/// Does that to a value of more than `bytes_max`, so that its whole floats do not break a limit.
void compact_beyond(Bytes& value, std::size_t bytes_max);

/// A message beyond this size is near the limit of a record, so its whole floats are integers.
inline constexpr std::size_t full_message_bytes_max = std::size_t{15} << 20U;

}  // namespace troupe::base

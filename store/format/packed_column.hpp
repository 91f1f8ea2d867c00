#pragma once

#include <optional>
#include <string_view>

#include "base/bytes.hpp"

/// How all engines keep StateStore::State::packed.
namespace troupe::store {

/// Sets the column's value: the entries and their checksum, or no bytes.
void to_packed_column(std::string_view name, base::ByteView packed, base::Bytes& column);
/// Empty if the column is damaged.
[[nodiscard]] std::optional<base::Bytes> packed_of_column(std::string_view name,
                                                          base::Bytes column);

}  // namespace troupe::store

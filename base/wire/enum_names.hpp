#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/wire/schema.hpp"

// People and scripts may give an enumerator by its name. It becomes a number before it is stored or
// sent on.

namespace troupe::base {

/// "Step" for "shop::Step".
[[nodiscard]] std::string_view short_name(std::string_view type);
/// Fails with invalid_argument, and lists the names.
[[nodiscard]] Result<std::int64_t> number_of(const EnumSchema& schema, std::string_view name);
/// The key of a map as it travels. `schema` is that of its keys, or null.
[[nodiscard]] Result<std::string> key_of(const EnumSchema* schema, std::string_view key);

/// The struct `type`, as a map by field name, with a number for each name of an enumerator. All
/// else stays as it is, also what does not fit the schema. Fails as number_of() does, with the
/// path.
[[nodiscard]] Result<Bytes> with_enum_numbers(const std::vector<StructSchema>& structs,
                                              const std::string& type, ByteView value);

}  // namespace troupe::base

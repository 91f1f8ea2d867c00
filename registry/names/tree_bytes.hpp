#pragma once

#include <optional>

#include "base/bytes.hpp"
#include "registry/store.hpp"
#include "registry/tree.hpp"

// A tree mostly changes by further names. These functions then touch only the bytes of those.

namespace troupe::registry {

/// The encoded tree, whose first `known` names are those of `before`.
[[nodiscard]] base::Bytes encode_grown(const Tree& tree, base::ByteView before, std::size_t known);

/// The further names, if `after` begins with all names of `before`.
[[nodiscard]] std::optional<Tree> decode_growth(base::ByteView before, base::ByteView after);

/// Leaves the names of `before` out of the record, if it begins with them.
[[nodiscard]] Put shortened_put(base::ByteView before, Record after);

}  // namespace troupe::registry

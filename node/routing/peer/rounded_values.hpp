#pragma once

#include "base/bytes.hpp"

namespace troupe::node {

/// A quick look: false if the bytes surely have no base::FarTime, and no optional of an empty one.
[[nodiscard]] bool may_have_exact_values(base::ByteView bytes);

/// A body for a client that does not know these forms. A far time becomes the text of the nearest
/// one that nanoseconds hold, and an optional of an empty one becomes nil. That includes the bodies
/// inside, such as jobs and results, but not the fields of a state. An unreadable body stays as it
/// is.
[[nodiscard]] base::Bytes with_rounded_values(base::ByteView body);

}  // namespace troupe::node

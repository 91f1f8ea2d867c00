#pragma once

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "node/hosting/kinds.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/watch_protocol.hpp"

// A client knows no schema for a state, and a script none for a topic. So the node turns the names
// of their enumerators into numbers, as far as it hosts these types. Both functions fail with
// invalid_argument for an unknown name.

namespace troupe::node {

[[nodiscard]] base::Result<base::Bytes> state_with_numbers(const Kinds& kinds,
                                                           const control::SetState& request);
/// Also fails if messages of this name give a name different numbers.
[[nodiscard]] base::Result<base::Bytes> published_body(const Kinds& kinds,
                                                       const control::Publish& request);

}  // namespace troupe::node

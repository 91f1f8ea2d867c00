#pragma once

#include <string>
#include <vector>

#include "protocol/control_protocol.hpp"

namespace troupe::node::gateway {

/// The gateway's routes for these kinds, as OpenAPI 3.1 in JSON.
[[nodiscard]] std::string openapi_document(const std::string& cluster,
                                           const std::vector<control::KindRow>& kinds,
                                           bool has_keys);

}  // namespace troupe::node::gateway

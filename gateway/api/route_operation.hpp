#pragma once

#include "gateway/api/route.hpp"
#include "gateway/http/http_exchange.hpp"
#include "protocol/operation.hpp"

namespace troupe::node::gateway {

/// For the log of a refusal: the message that the route would have sent, as a client of the wire
/// names it.
[[nodiscard]] Operation operation_of_route(const Route& route, const HttpExchange& http);

}  // namespace troupe::node::gateway

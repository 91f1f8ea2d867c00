#pragma once

#include <string_view>

namespace troupe::fuzz {

/// "METHOD URL", an Idempotency-Key, and a body, each on a line.
void read_http_request(std::string_view input);
void read_json(std::string_view input);

}  // namespace troupe::fuzz

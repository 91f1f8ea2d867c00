#pragma once

#include <string>

#include "base/bytes.hpp"
#include "base/errors.hpp"

namespace troupe::cli {

/// Appends what to_json() makes of decode_reply(), several times as fast. Appends nothing if it
/// fails.
[[nodiscard]] base::Result<void> append_json(std::string& out, base::ByteView value);

}  // namespace troupe::cli

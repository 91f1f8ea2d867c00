#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/wire/wire.hpp"

/// MessagePack as JSON that gives the same bytes back, without a schema. Bytes are
/// {"$bytes":"BASE64"}. Any other value that JSON would change is {"$msgpack":"BASE64"}.
namespace troupe::cli {

/// For a stored value within a line.
inline constexpr base::WireLimits exact_limits{4'100, ~0U};

/// Empty unless the bytes are one value that Troupe can read.
[[nodiscard]] std::optional<std::string> to_exact_json(base::ByteView value);
/// A JSON string, or $bytes if the text is not UTF-8.
[[nodiscard]] std::string exact_string(std::string_view text);
[[nodiscard]] std::string exact_bytes(base::ByteView bytes);

/// Fails with malformed, and says where.
[[nodiscard]] base::Result<base::Bytes> from_exact_json(std::string_view text);

/// The value of a key in a MessagePack map. Empty if there is none.
[[nodiscard]] base::ByteView find_field(base::ByteView map, std::string_view key);
/// The next value of a reader of `all`. Empty after a failure.
[[nodiscard]] base::ByteView take_value(base::WireReader& in, base::ByteView all);

}  // namespace troupe::cli

#pragma once

#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>

#include "cli/payload/json.hpp"
#include "cli/problem.hpp"

namespace troupe::cli {

inline constexpr std::size_t payload_bytes_max = std::size_t{16} << 20U;  ///< a frame's limit

/// The text of a payload argument: the argument itself, the file of @FILE, or the whole input for
/// "-". "{}" without an argument. Fails with input_file.
[[nodiscard]] Checked<std::string> read_payload(const std::optional<std::string>& argument,
                                                std::istream& input);

/// Reads JSON. Fails with payload. The problem uses `name` for the text and `fits` for the expected
/// form.
[[nodiscard]] Checked<Value> parse_payload(std::string_view text, const std::string& name,
                                           const std::string& fits);
/// The same for a line of --each-line.
[[nodiscard]] Checked<Value> parse_payload_line(std::string_view text, const std::string& fits);

}  // namespace troupe::cli

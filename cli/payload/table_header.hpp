#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/payload/input_form.hpp"

namespace troupe::cli {

/// The header is the first line that names the fields. If they are unknown, it is the first line
/// that is not empty. Empty if these lines have none. The form is unreadable if it is in doubt.
[[nodiscard]] std::optional<InputForm> find_table(const std::vector<std::string>& head,
                                                  const InputTerms& terms, bool is_last);
/// Whether an option, the file's name, or Excel's first line "sep=;" says so.
[[nodiscard]] bool is_declared_table(std::string_view first, const InputTerms& terms);

}  // namespace troupe::cli

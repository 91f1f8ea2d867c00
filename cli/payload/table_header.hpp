#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/payload/input_form.hpp"

// Which of an input's first lines is the header of a table, and what separates its cells.

namespace troupe::cli {

/// Empty if these lines have no header. The form may also be unreadable, or JSON lines of which
/// the first is bad.
[[nodiscard]] std::optional<InputForm> find_table(const std::vector<std::string>& head,
                                                  const InputTerms& terms, bool is_last);
/// Whether an option, the file's name, or a first line of Excel or PowerShell says so.
[[nodiscard]] bool is_declared_table(const std::vector<std::string>& head, const InputTerms& terms);
[[nodiscard]] bool is_empty_row(std::string_view line);
/// Whether the message has one field, and the line does not fit its type.
[[nodiscard]] bool is_no_value(const std::string& line, const InputTerms& terms);

}  // namespace troupe::cli

#pragma once

#include <string>
#include <vector>

namespace troupe::cli {

/// For messages: "127.0.0.1:7400, n2:7401".
[[nodiscard]] std::string servers_text(const std::vector<std::string>& servers);

}  // namespace troupe::cli

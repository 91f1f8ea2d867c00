#pragma once

#include <string>
#include <string_view>

#include "base/clock.hpp"
#include "node/gateway/problem.hpp"

namespace troupe::node::gateway {

/// What the method and the URL of a request ask for.
struct Route {
  enum class What { ask, send, publish, listen, events, openapi, file };
  What what = What::file;
  std::string name{};  ///< of an actor, a topic or a file
  std::string message{};
  base::Duration timeout = std::chrono::seconds{5};
};

/// No part of a file's name begins with a dot, so it cannot leave its folder.
[[nodiscard]] Checked<Route> parse_route(std::string_view method, std::string_view target);

/// A name as it stands in a URL. Slashes stay.
[[nodiscard]] std::string url_encoded(std::string_view name);

}  // namespace troupe::node::gateway

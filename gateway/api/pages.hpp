#pragma once

#include <span>
#include <string>
#include <string_view>

#include "gateway/api/problem.hpp"

namespace troupe::node::gateway {

struct EmbeddedFile {
  std::string_view name;
  std::string_view content;
};
/// The build writes this function; see cmake/embed_files.cmake.
[[nodiscard]] std::span<const EmbeddedFile> dashboard_files();

/// A file of the dashboard or, if `name` begins with "pages/", of `folder`. Follows no link out of
/// the folder.
[[nodiscard]] HttpResponse serve_file(const std::string& name, const std::string& folder);

}  // namespace troupe::node::gateway

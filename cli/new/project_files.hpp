#pragma once

#include <span>
#include <string_view>

namespace troupe::cli {

struct EmbeddedFile {
  std::string_view name;
  std::string_view content;
};

/// The files of cli/new/project, with @NAME@ and @VERSION@ still in them. The build writes this
/// function; see cmake/embed_files.cmake.
[[nodiscard]] std::span<const EmbeddedFile> project_files();

}  // namespace troupe::cli

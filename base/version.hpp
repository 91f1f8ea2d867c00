#pragma once

namespace troupe::base {

/// The release, as `trouped --version` and `troupe version` tell it. CMakeLists.txt reads it here.
inline constexpr const char* version = "0.7.0";

}  // namespace troupe::base

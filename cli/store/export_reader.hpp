#pragma once

#include <iosfwd>
#include <string>

#include "cli/store/export_writer.hpp"

namespace troupe::cli {

/// Fills a store from the lines of an export, and finishes it if all are good. Fails with malformed
/// and the number of the line, or as the builder does. Unless `cluster` is empty, it refuses the
/// export of another one.
[[nodiscard]] base::Result<ExportCounts> read_export(std::istream& lines,
                                                     store::StoreBuilder& builder,
                                                     ProgressBar& progress,
                                                     const base::Clock& clock,
                                                     const std::string& cluster);

}  // namespace troupe::cli

#pragma once

#include <iosfwd>

#include "cli/store/export_writer.hpp"

namespace troupe::cli {

/// Fills a store from the lines of an export, and finishes it if all are good. Fails with malformed
/// and the number of the line, or as the builder does.
[[nodiscard]] base::Result<ExportCounts> read_export(std::istream& lines,
                                                     store::StoreBuilder& builder,
                                                     ProgressBar& progress,
                                                     const base::Clock& clock);

}  // namespace troupe::cli

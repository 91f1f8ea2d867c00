#pragma once

#include <sqlite3.h>

#include <string>

namespace troupe::store {

/// Whether a database file has lost its end: it ends within a page, and its write-ahead log lacks
/// that page or a later one. A checkpoint whose write was cut also leaves a part of a page, but the
/// log then has all that is missing.
///
/// `file` is the open file at `path`. Other processes may write it meanwhile. Throws FailedRead.
[[nodiscard]] bool is_cut_file(sqlite3_file& file, const std::string& path);

}  // namespace troupe::store

#pragma once

namespace troupe::store {

/// Of a new file: a save writes whole pages for a few bytes.
inline constexpr int sqlite_page_bytes = 2'048;
inline constexpr int upgraded_page_bytes = 4'096;
/// A file has checksums if it reserves so many bytes at the end of each page.
inline constexpr int page_checksum_bytes = 8;

/// The name of an SQLite file system (VFS) that gives each page a checksum. A page that does not
/// match is SQLITE_CORRUPT. Checksums of rows cannot tell that a damaged index hides a row.
/// It also clears the unused part of each page that it writes, and serves GatheredFrames.
///
/// Other programs can read such a file. If they move pages from the write-ahead log to it, these
/// have the checksum 0, which is not checked.
[[nodiscard]] const char* checksum_file_system();
/// The name of a file system that only notes failed reads, as the one above does too.
[[nodiscard]] const char* unchecked_file_system();

/// Whether the disk has failed a read of this thread since the last call. SQLite itself reports
/// such a page as damaged.
[[nodiscard]] bool take_failed_read();

}  // namespace troupe::store

#pragma once

#include <sqlite3.h>

#include <string>

namespace troupe::store {

/// SQLite writes each page of a commit to its write-ahead log with two system calls. While this
/// object lives, those of this thread are gathered, up to the header that marks the commit. So all
/// is written before SQLite syncs or publishes it, and nothing after a commit that has failed.
class GatheredFrames {
 public:
  GatheredFrames();
  ~GatheredFrames();
  GatheredFrames(const GatheredFrames&) = delete;
  GatheredFrames& operator=(const GatheredFrames&) = delete;

  /// In the place of `plain.xWrite()` of a log. These two return SQLite's codes.
  static int write(sqlite3_file* log, const sqlite3_io_methods& plain, std::string_view bytes,
                   sqlite3_int64 offset);
  /// Call it before the log is read.
  static int flush(sqlite3_file* log, const sqlite3_io_methods& plain);

 private:
  std::string bytes_;
  sqlite3_int64 offset_ = 0;
  bool is_gathering_ = false;
};

}  // namespace troupe::store

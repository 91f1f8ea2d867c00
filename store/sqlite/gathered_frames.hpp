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

  /// In the place of `plain.xWrite()` of a log. All return SQLite's codes.
  static int write(sqlite3_file* log, const sqlite3_io_methods& plain, std::string_view bytes,
                   sqlite3_int64 offset);
  /// Call it before the log is read.
  static int flush(sqlite3_file* log, const sqlite3_io_methods& plain);
  /// In the place of `plain.xSync()`. A failure cuts the commit off, so that no connection recovers
  /// it from pages that are not on the disk. After a success the commit counts, whatever a
  /// checkpoint meets afterwards.
  static int sync(sqlite3_file* log, const sqlite3_io_methods& plain, int flags);

 private:
  std::string bytes_;
  sqlite3_int64 offset_ = 0;
  sqlite3_int64 commit_at_ = 0;  ///< the header that marks the commit; 0: none waits for its sync
  bool is_gathering_ = false;
};

}  // namespace troupe::store

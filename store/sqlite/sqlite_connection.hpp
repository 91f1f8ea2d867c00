#pragma once

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"

namespace troupe::store {

/// What SQLite says about a failed call.
class SqliteError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// A part of a file is damaged. Requests that do not touch it still work.
class DamagedPage : public SqliteError {
 public:
  using SqliteError::SqliteError;
};

/// The disk has failed a read. That says nothing about the file, and the next one may succeed.
class FailedRead : public SqliteError {
 public:
  explicit FailedRead(const std::string& path)
      : SqliteError(path + ": disk I/O error in a read; if it lasts, check the disk") {}
  explicit FailedRead(const base::Error& error) : SqliteError(error.context) {}
};

/// The disk has refused a sync. A later sync that succeeds does not cover the same pages.
class FailedSync : public SqliteError {
 public:
  using SqliteError::SqliteError;
};

/// Whether a connection verifies the checksums of page_checksums.hpp.
enum class Pages { checked, unchecked };

/// The rows of one statement. Use it until next() is false, or destroy it; then the statement may
/// run again.
class SqliteRows {
 public:
  explicit SqliteRows(sqlite3_stmt* statement) : statement_(statement) {}
  ~SqliteRows() { sqlite3_reset(statement_); }
  SqliteRows(const SqliteRows&) = delete;
  SqliteRows& operator=(const SqliteRows&) = delete;

  bool next();
  [[nodiscard]] std::uint64_t number(int column) const;
  [[nodiscard]] std::string text(int column) const;
  /// Until the next row.
  [[nodiscard]] std::string_view view(int column) const;
  [[nodiscard]] base::Bytes bytes(int column) const;
  /// NULL stands for WallTime::max(), here and in a parameter.
  [[nodiscard]] base::WallTime time(int column) const;

 private:
  sqlite3_stmt* const statement_;
};

/// A connection to an SQLite file. All functions throw SqliteError. Not thread-safe.
class SqliteConnection {
 public:
  explicit SqliteConnection(const std::string& path, int flags = SQLITE_OPEN_READWRITE,
                            Pages pages = Pages::checked);
  ~SqliteConnection();
  SqliteConnection(const SqliteConnection&) = delete;
  SqliteConnection& operator=(const SqliteConnection&) = delete;

  /// Runs a statement whose parameters ?1, ?2 and so on are these values. `sql` is a constant; it
  /// is compiled once. The values must outlive the rows.
  template <class... Values>
  SqliteRows query(const char* sql, const Values&... values) {
    sqlite3_stmt* const statement = compiled(sql);
    [[maybe_unused]] int index = 0;
    (bind(statement, ++index, values), ...);
    return SqliteRows{statement};
  }
  /// The same for a statement without rows. Returns how many rows it changed.
  template <class... Values>
  int run(const char* sql, const Values&... values) {
    query(sql, values...).next();
    return sqlite3_changes(database_);
  }

  /// Call it before reading a file that another process writes. SQLite publishes a commit by
  /// writing a header twice, and nobody can read the file while the two differ. If the writer was
  /// frozen between them, this function writes the second one.
  void finish_publishing();
  /// Returns whether the file has lost its end; see cut_file.hpp. Then this connection closes
  /// without a checkpoint, which would fill the gap with zeros and so hide it from the next reader.
  [[nodiscard]] bool preserve_if_cut();

  /// Takes effect in a new file, or with the next VACUUM.
  void reserve_checksums();
  void use_write_ahead_log();
  /// Copies as much of the log into the file as readers allow. After a failure, a later one does.
  void checkpoint();
  /// These two wait for no other connection, and return whether they have succeeded.
  bool try_to_empty_log();
  bool try_to_begin_writing();

  /// Call it after the first read.
  [[nodiscard]] bool has_checksums();
  /// Changes with each row that this connection writes.
  [[nodiscard]] int total_changes() { return sqlite3_total_changes(database_); }
  [[nodiscard]] std::uint64_t last_inserted_row() {
    return static_cast<std::uint64_t>(sqlite3_last_insert_rowid(database_));
  }
  /// Changes with each commit. One of another connection counts when the next transaction begins.
  [[nodiscard]] std::uint32_t data_version();

 private:
  sqlite3_stmt* compiled(const char* sql);
  static void bind(sqlite3_stmt* statement, int index, std::uint64_t value);
  static void bind(sqlite3_stmt* statement, int index, const std::string& value);
  static void bind(sqlite3_stmt* statement, int index, base::ByteView value);
  static void bind(sqlite3_stmt* statement, int index, base::WallTime value);

  sqlite3* database_ = nullptr;
  std::unordered_map<const char*, sqlite3_stmt*> statements_;
};

}  // namespace troupe::store

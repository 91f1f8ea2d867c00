#include "store/sqlite/sqlite_connection.hpp"

#include <array>
#include <atomic>
#include <memory>
#include <span>

#include "store/format/format.hpp"
#include "store/sqlite/cut_file.hpp"
#include "store/sqlite/page_checksums.hpp"

namespace troupe::store {

namespace {

/// The header of the WAL index, as https://www.sqlite.org/walformat.html describes it. The index
/// begins with two of them. SQLite writes the second one first.
constexpr std::size_t header_words = 12;
constexpr std::uint32_t known_version = 3'007'000;
using Header = std::array<std::uint32_t, header_words>;

Header load(std::span<std::uint32_t, header_words> from) {
  Header header{};
  for (std::size_t i = 0; i < header_words; ++i) {
    header[i] = std::atomic_ref{from[i]}.load(std::memory_order_acquire);
  }
  return header;
}

bool is_whole(const Header& header) {
  std::uint32_t first = 0;
  std::uint32_t second = 0;
  for (std::size_t i = 0; i < header_words - 2; i += 2) {
    first += header[i] + second;
    second += header[i + 1] + first;
  }
  return header[0] == known_version && header[10] == first && header[11] == second;
}

/// For the moments in which another process recovers or closes a file, or an export begins.
constexpr int busy_ms_max = 100;

[[noreturn]] void throw_last_error(sqlite3* database) {
  const std::string path = sqlite3_db_filename(database, "main");
  const std::string reason = sqlite3_errmsg(database);
  if (sqlite3_extended_errcode(database) == SQLITE_IOERR_FSYNC) {
    throw FailedSync{path + ": " + reason + " in a sync"};
  }
  // The next read may succeed. So the request has to be repeated, and must not be refused (G15).
  if (take_failed_read()) {
    throw FailedRead{path};
  }
  if (const int code = sqlite3_errcode(database); code == SQLITE_CORRUPT || code == SQLITE_NOTADB) {
    throw DamagedPage{damaged_file(path, "is damaged: " + reason).context};
  }
  throw SqliteError{path + ": " + reason};
}

}  // namespace

bool SqliteRows::next() {
  const int code = sqlite3_step(statement_);
  if (code != SQLITE_ROW && code != SQLITE_DONE) {
    throw_last_error(sqlite3_db_handle(statement_));
  }
  return code == SQLITE_ROW;
}

std::uint64_t SqliteRows::number(int column) const {
  return static_cast<std::uint64_t>(sqlite3_column_int64(statement_, column));
}

std::string SqliteRows::text(int column) const {
  return std::string{view(column)};
}

std::string_view SqliteRows::view(int column) const {
  const auto* const data = static_cast<const char*>(sqlite3_column_blob(statement_, column));
  return {data, data + sqlite3_column_bytes(statement_, column)};
}

base::Bytes SqliteRows::bytes(int column) const {
  const auto* const data = static_cast<const std::byte*>(sqlite3_column_blob(statement_, column));
  return {data, data + sqlite3_column_bytes(statement_, column)};
}

base::WallTime SqliteRows::time(int column) const {
  return sqlite3_column_type(statement_, column) == SQLITE_NULL ? base::WallTime::max()
                                                                : time_of_column(number(column));
}

SqliteConnection::SqliteConnection(const std::string& path, int flags, Pages pages) {
  const char* const file_system =
      pages == Pages::checked ? checksum_file_system() : unchecked_file_system();
  (void)take_failed_read();  // of a connection that was closed
  if (sqlite3_open_v2(path.c_str(), &database_, flags | SQLITE_OPEN_NOMUTEX, file_system) !=
      SQLITE_OK) {
    const std::string reason = sqlite3_errmsg(database_);
    sqlite3_close(database_);
    if (take_failed_read()) {
      throw FailedRead{path};
    }
    throw SqliteError{path + ": " + reason};
  }
  sqlite3_busy_timeout(database_, busy_ms_max);
}

SqliteConnection::~SqliteConnection() {
  for (const auto& [sql, statement] : statements_) {
    sqlite3_finalize(statement);
  }
  sqlite3_close(database_);
}

void SqliteConnection::finish_publishing() {
  sqlite3_file* file = nullptr;
  void volatile* index = nullptr;
  constexpr int index_bytes = 32'768;
  if (sqlite3_file_control(database_, "main", SQLITE_FCNTL_FILE_POINTER, &file) != SQLITE_OK) {
    return;
  }
  // SQLite takes the mapping over with its first read. For a damaged file it never does.
  const auto unmap = [](sqlite3_file* unread) { unread->pMethods->xShmUnmap(unread, 0); };
  const std::unique_ptr<sqlite3_file, decltype(unmap)> own{statements_.empty() ? file : nullptr};
  if (file->pMethods->xShmMap(file, 0, index_bytes, 0, &index) != SQLITE_OK || index == nullptr) {
    return;
  }
  auto* const words = static_cast<std::uint32_t*>(const_cast<void*>(index));
  const std::span<std::uint32_t, header_words> first{words, header_words};
  const std::span<std::uint32_t, header_words> second{words + header_words, header_words};
  // A running writer needs some nanoseconds.
  for (int attempt = 0; attempt < 1'000; ++attempt) {
    if (load(first) == load(second)) {
      return;
    }
  }
  // If the writer goes on meanwhile, it writes the same. If it has published a later commit before
  // this is done, the headers differ again, and SQLite repairs them from the file.
  if (const Header header = load(second); is_whole(header)) {
    for (std::size_t i = 0; i < header_words; ++i) {
      std::atomic_ref{first[i]}.store(header[i], std::memory_order_release);
    }
  }
}

bool SqliteConnection::preserve_if_cut() {
  sqlite3_file* file = nullptr;
  sqlite3_file_control(database_, "main", SQLITE_FCNTL_FILE_POINTER, &file);
  if (!is_cut_file(*file, sqlite3_db_filename(database_, "main"))) {
    return false;
  }
  sqlite3_db_config(database_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  return true;
}

void SqliteConnection::reserve_checksums() {
  int bytes = page_checksum_bytes;
  sqlite3_file_control(database_, "main", SQLITE_FCNTL_RESERVE_BYTES, &bytes);
}

bool SqliteConnection::has_checksums() {
  int bytes = -1;
  sqlite3_file_control(database_, "main", SQLITE_FCNTL_RESERVE_BYTES, &bytes);
  return bytes == page_checksum_bytes;
}

std::uint32_t SqliteConnection::data_version() {
  std::uint32_t version = 0;
  sqlite3_file_control(database_, "main", SQLITE_FCNTL_DATA_VERSION, &version);
  return version;
}

void SqliteConnection::use_write_ahead_log() {
  auto mode = query("PRAGMA journal_mode=WAL");
  if (!mode.next() || mode.text(0) != "wal" || mode.next()) {
    throw SqliteError{std::string{sqlite3_db_filename(database_, "main")} +
                      ": this file system has no shared memory for SQLite"};
  }
}

void SqliteConnection::checkpoint() {
  sqlite3_wal_checkpoint_v2(database_, "main", SQLITE_CHECKPOINT_PASSIVE, nullptr, nullptr);
}

bool SqliteConnection::try_to_empty_log() {
  sqlite3_busy_timeout(database_, 0);
  const int code =
      sqlite3_wal_checkpoint_v2(database_, "main", SQLITE_CHECKPOINT_TRUNCATE, nullptr, nullptr);
  sqlite3_db_release_memory(database_);  // the pages in memory still have their unused bytes
  sqlite3_busy_timeout(database_, busy_ms_max);
  return code == SQLITE_OK;
}

bool SqliteConnection::try_to_begin_writing() {
  sqlite3_busy_timeout(database_, 0);
  const int code = sqlite3_exec(database_, "BEGIN IMMEDIATE", nullptr, nullptr, nullptr);
  sqlite3_busy_timeout(database_, busy_ms_max);
  return code == SQLITE_OK;
}

sqlite3_stmt* SqliteConnection::compiled(const char* sql) {
  sqlite3_stmt*& statement = statements_[sql];
  if (statement == nullptr && sqlite3_prepare_v3(database_, sql, -1, SQLITE_PREPARE_PERSISTENT,
                                                 &statement, nullptr) != SQLITE_OK) {
    throw_last_error(database_);
  }
  return statement;
}

void SqliteConnection::bind(sqlite3_stmt* statement, int index, std::uint64_t value) {
  sqlite3_bind_int64(statement, index, static_cast<sqlite3_int64>(value));
}

void SqliteConnection::bind(sqlite3_stmt* statement, int index, const std::string& value) {
  sqlite3_bind_text64(statement, index, value.data(), value.size(), SQLITE_STATIC, SQLITE_UTF8);
}

void SqliteConnection::bind(sqlite3_stmt* statement, int index, base::WallTime value) {
  if (value == base::WallTime::max()) {
    sqlite3_bind_null(statement, index);
  } else {
    bind(statement, index, to_column(value));
  }
}

void SqliteConnection::bind(sqlite3_stmt* statement, int index, base::ByteView value) {
  if (value.empty()) {
    sqlite3_bind_zeroblob(statement, index, 0);  // an empty vector's pointer may be null
  } else if (sqlite3_bind_blob64(statement, index, value.data(), value.size(), SQLITE_STATIC) !=
             SQLITE_OK) {
    // It would count as NULL, and INSERT OR IGNORE would leave its row out in silence (G15).
    throw SqliteError{"SQLite cannot store a value of " + std::to_string(value.size()) + " bytes"};
  }
}

}  // namespace troupe::store

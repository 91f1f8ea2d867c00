#include "store/sqlite/page_checksums.hpp"

#include <endian.h>
#include <sqlite3.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <new>
#include <span>
#include <string>
#include <utility>

#include "base/log.hpp"
#include "store/format/format.hpp"
#include "store/local_folder.hpp"
#include "store/sqlite/gathered_frames.hpp"

namespace troupe::store {

namespace {

// https://www.sqlite.org/fileformat2.html describes the header of a file and of a page.
constexpr int reserved_bytes_at = 20;
using Page = std::span<unsigned char>;  ///< without its checksum

/// Lies behind the file object of SQLite's own file system.
struct CheckedFile {
  sqlite3_io_methods methods;
  const sqlite3_io_methods* plain;
  const char* path;  ///< SQLite keeps it until the file is closed
  bool has_checksums = false;
};

sqlite3_vfs& plain_file_system() {
  static sqlite3_vfs* const plain = sqlite3_vfs_find("unix");
  return *plain;
}

CheckedFile* checked_part(sqlite3_file* file) {
  return reinterpret_cast<CheckedFile*>(reinterpret_cast<char*>(file) +
                                        plain_file_system().szOsFile);
}

/// Also learns from the file's header whether it has checksums.
bool is_checked_page(CheckedFile& file, const void* data, int size, sqlite3_int64 offset) {
  if (offset == 0 && size > reserved_bytes_at) {
    file.has_checksums = static_cast<const char*>(data)[reserved_bytes_at] == page_checksum_bytes;
  }
  return file.has_checksums && (size == sqlite_page_bytes || size == upgraded_page_bytes);
}

Page content_of(void* page, int size) {
  return {static_cast<unsigned char*>(page), static_cast<std::size_t>(size - page_checksum_bytes)};
}

std::uint64_t page_checksum(Page page, sqlite3_int64 offset) {
  std::string_view content{reinterpret_cast<const char*>(page.data()), page.size()};
  Checksum sum;
  sum.add(static_cast<std::uint64_t>(offset));
  if (offset == 0) {
    // Without user_version and what changes with it: another format is refused by its name.
    sum.add(content.substr(0, 24)).add(content.substr(28, 32)).add(content.substr(64, 28));
    content.remove_prefix(100);
  }
  return htole64(sum.add(content).value());
}

constinit thread_local bool has_failed_read = false;

/// SQLite reports EIO as a damaged file, so only this note tells the two apart. The code stays as
/// it is: any other would end the transaction of an export that skips a bad block.
int read_unchecked(sqlite3_file* file, void* data, int size, sqlite3_int64 offset) {
  const int code = checked_part(file)->plain->xRead(file, data, size, offset);
  if (code != SQLITE_OK && code != SQLITE_IOERR_SHORT_READ) {
    has_failed_read = true;
  }
  return code;
}

int read_checked(sqlite3_file* file, void* data, int size, sqlite3_int64 offset) {
  CheckedFile& checked = *checked_part(file);
  const int code = read_unchecked(file, data, size, offset);
  if (code != SQLITE_OK || !is_checked_page(checked, data, size, offset)) {
    return code;
  }
  const Page page = content_of(data, size);
  unsigned char* const end = page.data() + page.size();
  std::uint64_t sum = 0;
  std::memcpy(&sum, end, sizeof sum);
  std::memset(end, 0, sizeof sum);  // or the changed page would take it to the write-ahead log
  return sum == 0 || sum == page_checksum(page, offset) ? SQLITE_OK : SQLITE_CORRUPT;
}

/// SQLite leaves copies of rows in the unused middle of a tree's page, also with secure_delete.
void clear_unused_bytes(sqlite3_file* file, Page page) {
  // The other pages begin with the number of a page. From 64 GiB on, that may look like a type.
  constexpr sqlite3_int64 file_bytes_max = sqlite3_int64{32} << 30U;
  const bool is_leaf = page[0] == 10 || page[0] == 13;
  const bool is_interior = page[0] == 2 || page[0] == 5;
  sqlite3_int64 file_bytes = 0;
  if ((!is_leaf && !is_interior) || file->pMethods->xFileSize(file, &file_bytes) != SQLITE_OK ||
      file_bytes > file_bytes_max) {
    return;
  }
  const int begin = (is_leaf ? 8 : 12) + 2 * (page[3] * 256 + page[4]);
  const int end = page[5] * 256 + page[6];
  if (begin < end && end <= std::ssize(page)) {
    std::fill(page.begin() + begin, page.begin() + end, static_cast<unsigned char>(0));
  }
}

int write_checked(sqlite3_file* file, const void* data, int size, sqlite3_int64 offset) {
  CheckedFile& checked = *checked_part(file);
  if (!is_checked_page(checked, data, size, offset)) {
    return checked.plain->xWrite(file, data, size, offset);
  }
  std::array<unsigned char, upgraded_page_bytes> copy;
  const Page page = content_of(copy.data(), size);
  std::memcpy(page.data(), data, page.size());
  clear_unused_bytes(file, page);
  const std::uint64_t sum = page_checksum(page, offset);
  std::memcpy(&copy[page.size()], &sum, sizeof sum);
  return checked.plain->xWrite(file, page.data(), size, offset);
}

int read_frames(sqlite3_file* log, void* data, int size, sqlite3_int64 offset) {
  const sqlite3_io_methods& plain = *checked_part(log)->plain;
  const int code = GatheredFrames::flush(log, plain);
  return code == SQLITE_OK ? read_unchecked(log, data, size, offset) : code;
}

int write_frames(sqlite3_file* log, const void* data, int size, sqlite3_int64 offset) {
  const std::string_view bytes{static_cast<const char*>(data), static_cast<std::size_t>(size)};
  return GatheredFrames::write(log, *checked_part(log)->plain, bytes, offset);
}

int sync_frames(sqlite3_file* log, int flags) {
  return GatheredFrames::sync(log, *checked_part(log)->plain, flags);
}

/// SQLite does not sync a checkpoint that copies a part of the log, and never copies that part
/// again. So the count of copied frames goes back to 0; see "nBackfill" in
/// https://www.sqlite.org/walformat.html. The caller holds the lock of checkpoints.
void forget_copied_frames(sqlite3_file* file, const std::string& path) {
  constexpr int index_bytes = 32'768;
  constexpr std::size_t copied_frames_word = 24;
  void volatile* index = nullptr;
  if (::access((path + "-shm").c_str(), F_OK) == 0 &&
      file->pMethods->xShmMap(file, 0, index_bytes, 0, &index) == SQLITE_OK && index != nullptr) {
    auto* const words = static_cast<std::uint32_t*>(const_cast<void*>(index));
    std::atomic_ref{words[copied_frames_word]}.store(0, std::memory_order_release);
  }
}

/// After a failure the log still has all pages, and the next checkpoint writes them anew.
int sync_pages(sqlite3_file* file, int flags) {
  const CheckedFile& checked = *checked_part(file);
  const int code = checked.plain->xSync(file, flags);
  if (code != SQLITE_OK && checked.path != nullptr) {
    forget_copied_frames(file, checked.path);
    drop_cached_pages(checked.path);
    base::log(base::LogLevel::warn, "store",
              "{}: a sync has failed; its pages will be written anew", checked.path);
  }
  return code;
}

template <bool has_checks>
int open_wrapped(sqlite3_vfs* /*own*/, const char* name, sqlite3_file* file, int flags,
                 int* out_flags) {
  const int code = plain_file_system().xOpen(&plain_file_system(), name, file, flags, out_flags);
  const bool is_log = (flags & SQLITE_OPEN_WAL) != 0;
  if (code == SQLITE_OK && (is_log || (flags & SQLITE_OPEN_MAIN_DB) != 0)) {
    auto* const checked =
        new (checked_part(file)) CheckedFile{*file->pMethods, file->pMethods, name};
    checked->methods.iVersion = 2;  // has no mapped pages, which would pass the checks by
    if constexpr (has_checks) {
      checked->methods.xRead = is_log ? read_frames : read_checked;
      checked->methods.xWrite = is_log ? write_frames : write_checked;
      checked->methods.xSync = is_log ? sync_frames : sync_pages;
    } else {
      checked->methods.xRead = read_unchecked;
    }
    file->pMethods = &checked->methods;
  }
  return code;
}

template <bool has_checks>
const char* wrapped_file_system() {
  static const char* const name = [] {
    static sqlite3_vfs own = plain_file_system();
    own.zName = has_checks ? "troupe-checksums" : "troupe-unchecked";
    own.szOsFile += static_cast<int>(sizeof(CheckedFile));
    own.xOpen = open_wrapped<has_checks>;
    sqlite3_vfs_register(&own, 0);
    return own.zName;
  }();
  return name;
}

}  // namespace

const char* checksum_file_system() {
  return wrapped_file_system<true>();
}

const char* unchecked_file_system() {
  return wrapped_file_system<false>();
}

bool take_failed_read() {
  return std::exchange(has_failed_read, false);
}

}  // namespace troupe::store

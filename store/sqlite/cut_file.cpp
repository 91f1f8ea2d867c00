#include "store/sqlite/cut_file.hpp"

#include <endian.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <fstream>
#include <set>
#include <span>
#include <vector>

#include "store/local_folder.hpp"
#include "store/sqlite/page_checksums.hpp"
#include "store/sqlite/sqlite_connection.hpp"

// https://www.sqlite.org/fileformat2.html describes both files. SQLite has no call that tells which
// pages are in the log, and it reads the missing part of a page as zeros.

namespace troupe::store {

namespace {

using LogWords = std::span<std::uint32_t>;

/// The checksum that runs through a write-ahead log.
struct LogChecksum {
  bool is_big_endian = false;
  std::uint32_t first = 0;
  std::uint32_t second = 0;

  void add(LogWords words) {
    for (std::size_t i = 0; i < words.size(); i += 2) {
      first += (is_big_endian ? be32toh(words[i]) : le32toh(words[i])) + second;
      second += (is_big_endian ? be32toh(words[i + 1]) : le32toh(words[i + 1])) + first;
    }
  }
  [[nodiscard]] bool ends(LogWords header) const {
    return be32toh(header.last(2)[0]) == first && be32toh(header.last(2)[1]) == second;
  }
};

/// Whether the last commit of a log needs no page of its file behind the first `whole_pages`.
bool has_later_pages(const std::string& path, std::uint32_t page_bytes, std::uint32_t whole_pages) {
  std::ifstream log{path, std::ios::binary};
  if (!log && errno != ENOENT) {
    throw FailedRead{system_error(path)};
  }
  const auto read = [&](LogWords words) {
    if (log.read(reinterpret_cast<char*>(words.data()), std::ssize(std::as_bytes(words))).bad()) {
      throw FailedRead{path};
    }
    return log.good();
  };
  std::array<std::uint32_t, 8> header{};
  if (!read(header) || be32toh(header[2]) != page_bytes) {
    return false;
  }
  LogChecksum sum{.is_big_endian = (be32toh(header[0]) & 1U) != 0};
  sum.add(LogWords{header}.first(6));
  // SQLite keeps its locks in the page at 1 GiB, and never writes that.
  std::set<std::uint32_t> pages{(1U << 30U) / page_bytes + 1};
  std::vector<std::uint32_t> uncommitted;
  std::uint32_t last_page = 0;
  std::array<std::uint32_t, 6> frame{};
  std::vector<std::uint32_t> content(page_bytes / sizeof(std::uint32_t));
  while (read(frame) && read(content)) {
    sum.add(LogWords{frame}.first(2));
    sum.add(content);
    if (!sum.ends(frame)) {
      break;  // what follows is left of an earlier log, or of a commit that has failed
    }
    uncommitted.push_back(be32toh(frame[0]));
    if (frame[1] != 0) {
      last_page = be32toh(frame[1]);
      pages.insert(uncommitted.begin(), uncommitted.end());
      uncommitted.clear();
    }
  }
  std::uint32_t missing = whole_pages + 1;
  while (pages.contains(missing)) {
    ++missing;
  }
  return last_page != 0 && missing > last_page;
}

sqlite3_int64 bytes_of(sqlite3_file& file, const std::string& path) {
  sqlite3_int64 bytes = 0;
  if (file.pMethods->xFileSize(&file, &bytes) != SQLITE_OK) {
    throw FailedRead{path};
  }
  return bytes;
}

std::uint32_t page_bytes_of(sqlite3_file& file, const std::string& path) {
  constexpr int page_bytes_at = 16;
  std::uint16_t field = 0;
  (void)file.pMethods->xRead(&file, &field, sizeof field, page_bytes_at);
  if (take_failed_read()) {
    throw FailedRead{path};
  }
  return be16toh(field) == upgraded_page_bytes ? upgraded_page_bytes : sqlite_page_bytes;
}

}  // namespace

bool is_cut_file(sqlite3_file& file, const std::string& path) {
  const std::uint32_t page_bytes = page_bytes_of(file, path);
  const sqlite3_int64 bytes = bytes_of(file, path);
  // If the size has changed, another process has made up for the checkpoint, and emptied the log.
  return bytes % page_bytes != 0 &&
         !has_later_pages(path + "-wal", page_bytes,
                          static_cast<std::uint32_t>(bytes / page_bytes)) &&
         bytes_of(file, path) == bytes;
}

}  // namespace troupe::store

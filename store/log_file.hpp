#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.hpp"
#include "base/descriptor.hpp"
#include "base/errors.hpp"
#include "base/mutex.hpp"

namespace troupe::store {

enum class EntryKind : std::uint32_t {
  boot,    ///< the first entry: during which run of the machine's kernel the file was made
  state,   ///< the second entry: the state before all entries that follow
  entry,   ///< what a process appended
  sealed,  ///< the file ends here; later entries do not count
};

/// One file of a SharedLog. Several processes append to it at once. Each append is whole before the
/// next one begins, because the kernel locks the file for each write(). A writer that is killed, or
/// whose disk is full, may leave a part of an entry. All readers skip it.
///
/// Not thread-safe, except append(), sync() and has_failed_sync().
class LogFile {
 public:
  struct Entry {
    EntryKind kind = EntryKind::entry;
    std::uint64_t at = 0;  ///< where it begins in the file
    base::ByteView body;   ///< valid until the next call of load()
  };

  enum class Draft : std::uint8_t { unsynced, synced };

  /// Creates a file that begins with this state. It appears with all of its content, or not at all.
  /// Succeeds also if another process has created it meanwhile. `mark` is a random number that
  /// begins each entry, so that no content can look like an entry.
  static base::Result<void> make(const std::string& path, std::uint64_t mark,
                                 const std::string& boot, base::ByteView state,
                                 Draft how = Draft::unsynced);
  /// Null if there is no whole beginning, because a power cut destroyed it.
  static base::Result<std::unique_ptr<LogFile>> open(const std::string& path);
  /// Marks a file of format 1, so that nodes of that format refuse it. Leaves other files alone.
  static base::Result<void> upgrade(const std::string& path);

  /// Returns where the entry begins.
  base::Result<std::uint64_t> append(EntryKind kind, base::ByteView body);
  /// Reads what was appended since the last call.
  base::Result<void> load();
  /// The next entry of what was loaded.
  std::optional<Entry> next();
  /// Writes the file to the disk, and waits for it. One thread at a time. After a failure it fails
  /// for good, because a later sync would not write the same pages again.
  base::Result<void> sync();
  [[nodiscard]] bool has_failed_sync() const { return has_failed_sync_; }

  /// Where next() has first skipped bytes that no killed writer can have left. 0: nowhere.
  [[nodiscard]] std::uint64_t damaged_at() const { return damaged_at_; }
  /// Where the next entry begins.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  /// Whether the file had been deleted when it was loaded.
  [[nodiscard]] bool is_removed() const { return is_removed_; }

 private:
  LogFile(std::string path, int file) : path_(std::move(path)), file_(file) {}
  [[nodiscard]] std::optional<Entry> entry_at(std::size_t index) const;
  [[nodiscard]] bool is_part_of_entry(base::ByteView bytes) const;

  const std::string path_;
  const base::Descriptor file_;
  std::uint64_t mark_ = 0;
  std::uint64_t position_ = 0;  ///< everything before it was returned by next()
  std::uint64_t damaged_at_ = 0;
  bool is_removed_ = false;
  base::Bytes loaded_;           ///< a part of the file
  std::uint64_t loaded_at_ = 0;  ///< where this part begins
  base::Mutex appending_;
  base::Bytes frame_ TROUPE_GUARDED_BY(appending_);  ///< the last entry, kept for its memory
  bool is_name_synced_ = false;
  std::atomic<bool> has_failed_sync_{false};
};

}  // namespace troupe::store

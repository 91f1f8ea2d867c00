#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/random.hpp"
#include "store/log.hpp"
#include "store/log_file.hpp"
#include "store/log_sync.hpp"

namespace troupe::store {

struct SharedLogOptions {
  std::string folder;          ///< must exist, on a file system of this machine
  std::string name = "names";  ///< the files are called names.1, names.2 and so on
  /// A file is sealed when the entries in it reach this size, or the size of the state that the
  /// file begins with. A smaller value saves disk; a larger one writes the state less often.
  std::uint64_t file_bytes_max = 512U << 10U;
  std::string boot;  ///< a name for this run of the kernel; empty: the kernel's own
  bool is_read_only = false;  ///< changes no file, and does not call StateMachine::reboot()
  bool skips_damage = false;  ///< reads what is left
  std::string boot_path = "/proc/sys/kernel/random/boot_id";  ///< has the kernel's own name
};

/// Puts the entries of several processes into one order and keeps them. It lies in a file of one
/// machine that all processes append to. There is no lock, so a frozen process stops nobody.
///
/// What was appended outlives the process at once, and a power cut after about a second or after
/// sync(). After a failed sync, read() fails until a new file is on the disk. Damage is an error,
/// `malformed`, unless it lies at the end and was not synced yet.
///
/// A process that has opened the log keeps a ProcessLock on a file `*.lock` in its folder. That
/// proves to the others that the machine was not started anew, whatever their `boot` is.
///
/// Not thread-safe. Owns a thread that syncs the file.
class SharedLog final : public Log {
 public:
  /// Brings the state machine to the present state. It must outlive the log.
  static base::Result<std::unique_ptr<Log>> open(SharedLogOptions options, StateMachine& machine,
                                                 base::Random random);

  /// Writes the first file of a log that nobody uses. The first process calls reboot().
  static base::Result<void> begin_with(const SharedLogOptions& options, base::ByteView snapshot);

  base::Result<void> append(base::ByteView entry) override;
  base::Result<void> read() override;
  void sync(const Synced& done) override;

 private:
  struct Own {
    base::Bytes entry;
    std::uint64_t at = 0;  ///< in the present file; 0: not there yet
  };

  SharedLog(SharedLogOptions options, StateMachine& machine, base::Random random);
  [[nodiscard]] std::string path(std::uint64_t number) const;
  [[nodiscard]] std::pair<std::uint64_t, std::string> number_of(const std::string& file) const;
  /// The numbers of all files, the newest first.
  [[nodiscard]] base::Result<std::vector<std::uint64_t>> numbers() const;
  base::Result<void> append_own();
  base::Result<void> apply_loaded();
  base::Result<void> sync_if_needed();
  [[nodiscard]] base::Result<void> check_read_part() const;
  base::Result<void> follow();
  base::Result<void> enter_newest(const std::vector<std::uint64_t>& all);
  base::Result<void> enter_next();
  base::Result<bool> enter(std::uint64_t number);
  base::Result<void> leave_earlier_boot();
  base::Result<void> make(std::uint64_t number);
  void remove_before(std::uint64_t synced) const;

  const SharedLogOptions options_;
  StateMachine& machine_;
  base::Random random_;
  std::uint64_t number_ = 0;  ///< of the present file
  std::shared_ptr<LogFile> file_;
  bool is_over_ = true;  ///< the present file takes no more entries
  /// Everything up to the seal was applied, so the next file begins with the state that we have.
  bool knows_next_ = false;
  std::uint64_t seal_at_ = 0;
  std::vector<Own> own_;  ///< appended here and not yet applied
  std::uint64_t last_at_ = 0;  ///< the last entry that was read from the present file
  bool is_of_this_boot_ = true;  ///< the present file
  /// A living process has used the log. So the newest file is of this boot, and all later ones.
  bool is_in_use_;
  std::string boot_;  ///< as the files of this boot name it
  /// No sync has covered the beginning of the present file, and no earlier file can stand in.
  bool needs_synced_file_ = false;
  const ProgressMark::Point synced_;  ///< an entry that was on the disk when the log was opened
  LogSync sync_;
};

}  // namespace troupe::store

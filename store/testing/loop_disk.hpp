#pragma once

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/major.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "base/check.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store::testing {

/// An ext4 file system on a loop device, whose syncs can fail and whose power can be cut. The
/// device is thin: it lies in a sparse file in memory.
///
/// Not thread-safe. Only the thread that makes it sees it, and the threads and processes that this
/// one starts afterwards. It needs root and mkfs.ext4.
class LoopDisk {
 public:
  LoopDisk() : is_there_(make()) {}
  ~LoopDisk() {
    ::umount2(path_.c_str(), MNT_DETACH);
    ::umount2(pool_.c_str(), MNT_DETACH);
  }
  LoopDisk(const LoopDisk&) = delete;
  LoopDisk& operator=(const LoopDisk&) = delete;
  LoopDisk(LoopDisk&&) = delete;
  LoopDisk& operator=(LoopDisk&&) = delete;

  /// The device gets no more room. Writes still succeed, but a sync fails if it needs a block that
  /// was free. Linux then takes the pages for written.
  void fail_syncs() const {
    // The file system would stop for good if one of its own blocks could not be written.
    const int root = open_root();
    ::syncfs(root);
    fstrim_range all{.start = 0, .len = pool_bytes, .minlen = 0};
    ::ioctl(root, FITRIM, &all);  // blocks that were freed lose their room too
    ::close(root);
    bool is_full = false;
    for (int attempt = 0; attempt < 1'000 && !is_full; ++attempt) {  // others may be writing
      struct statvfs about{};
      ::statvfs(pool_.c_str(), &about);
      is_full = resize_pool((about.f_blocks - about.f_bfree) * about.f_frsize);
    }
    TROUPE_CHECK(is_full, "the room of the loop device cannot be taken away");
  }
  void mend_syncs() const { TROUPE_CHECK(resize_pool(pool_bytes), "the loop device gets no room"); }

  /// From now on, nothing reaches the device. What was not synced is lost.
  void cut_power() const {
    constexpr auto shut_down = _IOR('X', 125, std::uint32_t);  // EXT4_IOC_SHUTDOWN
    std::uint32_t without_flush = 2;
    const int root = open_root();
    TROUPE_CHECK(::ioctl(root, shut_down, &without_flush) == 0, "the power cannot be cut");
    ::close(root);
  }
  /// Call it after cut_power(), when all files are closed.
  void power_on() const {
    TROUPE_CHECK(::umount(path_.c_str()) == 0, "a file of the loop device is still open");
    mend_syncs();
    TROUPE_CHECK(mount_image(), "the loop device cannot be mounted again");
  }

  /// False if this user or machine cannot have such a disk. Call nothing else then.
  [[nodiscard]] bool is_there() const { return is_there_; }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  static constexpr std::uint64_t pool_bytes = std::uint64_t{520} << 20U;

  static bool run(const std::string& command) {
    // NOLINTNEXTLINE(bugprone-command-processor,concurrency-mt-unsafe): fixed commands of a test
    return std::system(("PATH=$PATH:/usr/sbin:/sbin; " + command).c_str()) == 0;
  }

  [[nodiscard]] bool make() const {
    std::filesystem::create_directory(path_);
    std::filesystem::create_directory(pool_);
    // The journal and the tables lie in front of the first free block, and get their room now.
    return ::unshare(CLONE_NEWNS) == 0 &&
           ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
           ::mount("none", pool_.c_str(), "tmpfs", 0, "size=1m") == 0 && resize_pool(pool_bytes) &&
           run("cd '" + pool_ +
               "' && mkfs.ext4 -q -b 4096 -N 2048 -J size=8 -E packed_meta_blocks=1 image 512M"
               " >/dev/null && free=$(dumpe2fs image 2>/dev/null |"
               " sed -n 's/^  Free blocks: \\([0-9][0-9]*\\)-.*/\\1/p' | head -n 1) &&"
               " fallocate -l $((free * 4096)) image") &&
           mount_image();
  }

  [[nodiscard]] bool mount_image() const {
    return run("mount -o loop,noinit_itable '" + pool_ + "/image' '" + path_ + "'");
  }

  [[nodiscard]] bool resize_pool(std::uint64_t bytes) const {
    const std::string size = "size=" + std::to_string(bytes);
    return ::mount("none", pool_.c_str(), nullptr, MS_REMOUNT, size.c_str()) == 0;
  }

  /// Aborts unless the loop device is mounted there: a cut must never hit the machine's own disk.
  [[nodiscard]] int open_root() const {
    const int root = ::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat own{};
    struct stat above{};
    TROUPE_CHECK(::fstat(root, &own) == 0 && ::stat(folder_.path().c_str(), &above) == 0 &&
                     own.st_dev != above.st_dev && major(own.st_dev) == LOOP_MAJOR,
                 "the loop device is not mounted");
    return root;
  }

  TestFolder folder_;
  std::string path_ = folder_.path() + "/disk";
  std::string pool_ = folder_.path() + "/pool";
  bool is_there_;
};

}  // namespace troupe::store::testing

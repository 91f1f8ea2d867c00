#pragma once

#include <sched.h>
#include <sys/mount.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <utility>

namespace troupe::cluster_tests {

/// A small disk for this thread and the processes that it starts.
class SmallDisk {
 public:
  explicit SmallDisk(std::string folder, int megabytes = 32) : folder_(std::move(folder)) {
    std::filesystem::create_directories(folder_);
    const std::string size = "size=" + std::to_string(megabytes) + "m";
    is_there_ = ::unshare(CLONE_NEWNS) == 0 &&
                ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
                ::mount("none", folder_.c_str(), "tmpfs", 0, size.c_str()) == 0;
  }
  ~SmallDisk() {
    if (is_there_) {
      ::umount2(folder_.c_str(), MNT_DETACH);
    }
  }
  SmallDisk(const SmallDisk&) = delete;
  SmallDisk& operator=(const SmallDisk&) = delete;

  [[nodiscard]] bool is_there() const { return is_there_; }
  void fill() const {
    std::ofstream filler{folder_ + "/filler"};
    while (filler << std::string(4096, 'x') << std::flush) {
    }
  }
  void empty() const { std::filesystem::remove(folder_ + "/filler"); }

 private:
  const std::string folder_;
  bool is_there_ = false;
};

}  // namespace troupe::cluster_tests

#include "base/cgroup.hpp"

#include <sys/wait.h>

#include <charconv>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <string_view>

namespace troupe::base {

namespace {

constexpr Duration oom_poll_interval = std::chrono::milliseconds{200};
/// A shell exits only when its killed command has given back its memory.
constexpr Duration oom_shell_delay_max = std::chrono::seconds{5};

/// The number that follows the word `key` in a file of the kernel.
std::optional<std::uint64_t> number_in_kernel_file(const std::string& path, std::string_view key,
                                                   int radix) {
  std::ifstream file{path};
  for (std::string word; file >> word;) {
    if (std::uint64_t number = 0; word == key && file >> word) {
      std::from_chars(word.data(), word.data() + word.size(), number, radix);
      return number;
    }
  }
  return std::nullopt;
}

std::optional<std::uint64_t> oom_kills_in(const std::string& file) {
  return number_in_kernel_file(file, "oom_kill", 10);
}

std::string find_oom_file(const std::string& root) {
  for (const std::string& folder : memory_cgroups(root)) {
    for (const char* name : {"/memory.events", "/memory.oom_control"}) {
      if (oom_kills_in(folder + name)) {
        return folder + name;
      }
    }
  }
  return {};
}

const std::string& own_oom_file() {
  // Never destroyed, because threads may start children until the program ends.
  static const auto* const file = new std::string{find_oom_file("/")};
  return *file;
}

/// A large process takes seconds to die. Its SIGKILL stays pending until it is reaped.
bool has_pending_sigkill(pid_t process) {
  const auto pending =
      number_in_kernel_file("/proc/" + std::to_string(process) + "/status", "ShdPnd:", 16);
  return (pending.value_or(0) & (1U << (SIGKILL - 1U))) != 0;
}

}  // namespace

std::vector<std::string> memory_cgroups(const std::string& root) {
  namespace fs = std::filesystem;
  std::vector<std::string> folders;
  std::ifstream groups{fs::path{root} / "proc/self/cgroup"};
  for (std::string line; std::getline(groups, line);) {  // NUMBER:CONTROLLERS:PATH
    const std::size_t first = line.find(':');
    const std::size_t second = line.find(':', first + 1);
    const std::string controllers = line.substr(first + 1, second - first - 1);
    const bool is_version_2 = controllers.empty();
    if (second == std::string::npos || !(is_version_2 || controllers == "memory")) {
      continue;
    }
    const fs::path mount = fs::path{root} / "sys/fs/cgroup" / controllers;
    // A container may see only the lower end of the path, as the root of the mount.
    for (fs::path group = fs::path{line.substr(second + 1)}.relative_path();;
         group = group.parent_path()) {
      folders.push_back((mount / group).string());
      if (group.empty()) {
        break;
      }
    }
  }
  return folders;
}

OomWatch::OomWatch() : file_(own_oom_file()), survived_(oom_kills_in(file_)) {}

OomWatch::OomWatch(const std::string& root)
    : file_(find_oom_file(root)), survived_(oom_kills_in(file_)) {}

void OomWatch::poll(pid_t child, TimePoint now) {
  if (now < next_poll()) {
    return;
  }
  next_poll_ = now + oom_poll_interval;
  if (const auto kills = oom_kills_in(file_); kills > survived_ && !has_pending_sigkill(child)) {
    survived_ = kills;
    survived_at_ = now;
  }
}

bool OomWatch::explains(int status, TimePoint now) const {
  const bool is_killed = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
  const bool reports_kill = WIFEXITED(status) && WEXITSTATUS(status) == 128 + SIGKILL;
  if (reports_kill && survived_at_ && now - *survived_at_ < oom_shell_delay_max) {
    return true;
  }
  return (is_killed || reports_kill) && survived_ && oom_kills_in(file_) > survived_;
}

}  // namespace troupe::base

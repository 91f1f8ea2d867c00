#include "node/child/memory_of_tree.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace troupe::node {

namespace {

constexpr std::size_t tree_processes_max = 4'096;

std::uint64_t memory_of_process(const std::filesystem::path& process) {
  std::uint64_t bytes = 0;
  std::ifstream status{process / "status"};
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("RssAnon:") || line.starts_with("RssShmem:") ||
        line.starts_with("VmSwap:")) {
      bytes += std::strtoull(&line[line.find(':') + 1], nullptr, 10) << 10U;
    }
  }
  return bytes;
}

}  // namespace

std::vector<pid_t> processes_of_tree(pid_t root) {
  std::vector<pid_t> processes{root};
  for (std::size_t at = 0; at < processes.size() && at < tree_processes_max; ++at) {
    const std::filesystem::path threads = "/proc/" + std::to_string(processes[at]) + "/task";
    std::error_code gone;
    for (std::filesystem::directory_iterator thread{threads, gone}, end; !gone && thread != end;
         thread.increment(gone)) {
      std::ifstream children{thread->path() / "children"};
      for (pid_t child = 0; children >> child;) {
        processes.push_back(child);
      }
    }
  }
  return processes;
}

std::uint64_t memory_of_tree(pid_t root) {
  std::uint64_t bytes = 0;
  for (const pid_t process : processes_of_tree(root)) {
    bytes += memory_of_process("/proc/" + std::to_string(process));
  }
  return bytes;
}

}  // namespace troupe::node

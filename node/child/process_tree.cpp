#include "node/child/process_tree.hpp"

#include <linux/kcmp.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <string>

#include "base/text/classic_locale.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t tree_processes_max = 4'096;

std::filesystem::path folder_of_process(pid_t process) {
  return "/proc/" + std::to_string(process);
}

/// Empty if the folder is gone.
std::vector<std::filesystem::path> entries_in_proc(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> entries;
  std::error_code gone;
  for (std::filesystem::directory_iterator entry{folder, gone}, end; !gone && entry != end;
       entry.increment(gone)) {
    entries.push_back(entry->path());
  }
  return entries;
}

/// Of all processes of the machine.
std::vector<pid_t> processes_where(const auto& fits) {
  std::vector<pid_t> found;
  for (const std::filesystem::path& entry : entries_in_proc("/proc")) {
    const auto process = static_cast<pid_t>(std::strtol(entry.filename().c_str(), nullptr, 10));
    if (process > 0 && fits(process)) {
      found.push_back(process);
    }
  }
  return found;
}

std::vector<pid_t> children_of_thread(const std::filesystem::path& thread) {
  auto file = base::classic_stream<std::ifstream>(thread / "children");
  return {std::istream_iterator<pid_t>{file}, std::istream_iterator<pid_t>{}};
}

/// See proc_pid_stat(5).
struct ProcessStat {
  char state = 0;
  pid_t parent = 0;
  bool awaits_exec = false;
  long threads = 0;
  long ticks = 0;  ///< utime, stime, cutime and cstime
};

ProcessStat process_stat_in(const std::filesystem::path& folder) {
  constexpr long forked_without_exec = 0x40;  // PF_FORKNOEXEC
  constexpr int flags_field = 9;
  constexpr int first_time_field = 14;
  constexpr int last_time_field = 17;
  constexpr int threads_field = 20;
  std::string line;
  std::getline(std::ifstream{folder / "stat"}, line, '\0');
  auto fields = base::classic_stream<std::istringstream>(
      line.substr(line.rfind(')') + 1));  // a name may contain anything
  ProcessStat about;
  fields >> about.state >> about.parent;
  long value = 0;
  for (int field = 5; field <= threads_field && fields >> value; ++field) {
    about.awaits_exec |= field == flags_field && (value & forked_without_exec) != 0;
    about.ticks += field >= first_time_field && field <= last_time_field ? value : 0;
  }
  about.threads = value;
  return about;
}

/// Of lines such as "Pss: 4 kB", in bytes.
std::map<std::string, std::uint64_t> sizes_in_proc(const std::filesystem::path& path) {
  std::map<std::string, std::uint64_t> sizes;
  std::ifstream file{path};
  for (std::string line; std::getline(file, line);) {
    if (line.ends_with(" kB")) {
      const std::size_t colon = line.find(':');
      sizes[line.substr(0, colon)] = std::strtoull(&line[colon + 1], nullptr, 10) << 10U;
    }
  }
  return sizes;
}

std::uint64_t resident_bytes_of(pid_t process) {
  auto sizes = sizes_in_proc(folder_of_process(process) / "status");
  return sizes["RssAnon"] + sizes["RssShmem"] + sizes["VmSwap"];
}

/// A page that n processes share counts as 1/n. The kernel visits each page for this.
std::uint64_t proportional_bytes_of(pid_t process) {
  auto sizes = sizes_in_proc(folder_of_process(process) / "smaps_rollup");
  if (sizes.contains("Pss_Anon")) {
    return sizes["Pss_Anon"] + sizes["Pss_Shmem"] + sizes["SwapPss"];
  }
  // Older kernels do not tell files apart. A process that hides its maps must not escape its bound.
  const std::uint64_t resident = resident_bytes_of(process);
  return sizes.contains("Pss") ? std::min(resident, sizes["Pss"] + sizes["SwapPss"]) : resident;
}

/// Between vfork() and execve(), a child shows all the memory of its parent as its own.
bool borrows_memory_of_parent(pid_t process) {
  const ProcessStat about = process_stat_in(folder_of_process(process));
  if (!about.awaits_exec) {
    return false;
  }
  if (const long order = ::syscall(SYS_kcmp, about.parent, process, KCMP_VM, 0, 0); order >= 0) {
    return order == 0;
  }
  // Containers may forbid that call. A thread in vfork() sleeps deeply for its youngest child.
  return std::ranges::any_of(entries_in_proc(folder_of_process(about.parent) / "task"),
                             [process](const std::filesystem::path& thread) {
                               const std::vector<pid_t> children = children_of_thread(thread);
                               return !children.empty() && children.back() == process &&
                                      process_stat_in(thread).state == 'D';
                             });
}

}  // namespace

std::vector<pid_t> processes_of_trees(std::vector<pid_t> roots) {
  std::set<pid_t> known{roots.begin(), roots.end()};
  for (std::size_t at = 0; at < roots.size() && at < tree_processes_max; ++at) {
    for (const auto& thread : entries_in_proc(folder_of_process(roots[at]) / "task")) {
      for (const pid_t child : children_of_thread(thread)) {
        if (known.insert(child).second) {
          roots.push_back(child);
        }
      }
    }
  }
  return roots;
}

std::vector<pid_t> processes_of_groups(const std::vector<pid_t>& groups) {
  return processes_where(
      [&](pid_t process) { return std::ranges::contains(groups, ::getpgid(process)); });
}

std::vector<pid_t> processes_that_print_to(const std::vector<int>& pipes) {
  std::error_code gone;
  std::set<std::filesystem::path> names;  // such as pipe:[4711]
  for (const int pipe : pipes) {
    names.insert(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(pipe), gone));
  }
  names.erase(std::filesystem::path{});  // of a closed pipe, and of each process that hides its own
  const pid_t session = ::getsid(0);
  return processes_where([&](pid_t process) {
    // No other descriptor counts: a child that another thread is just starting holds all pipes.
    return ::getsid(process) == session && ::getpgid(process) != ::getpgrp() &&
           (names.contains(
                std::filesystem::read_symlink(folder_of_process(process) / "fd/1", gone)) ||
            names.contains(
                std::filesystem::read_symlink(folder_of_process(process) / "fd/2", gone)));
  });
}

bool is_zombie(pid_t process) {
  // The state is that of the first thread, which may have left the work to the others.
  const ProcessStat about = process_stat_in(folder_of_process(process));
  return about.state == 'Z' && about.threads <= 1;
}

std::chrono::milliseconds processor_time_of(const std::vector<pid_t>& processes) {
  std::int64_t ticks = 0;
  for (const pid_t process : processes) {
    ticks += process_stat_in(folder_of_process(process)).ticks;
  }
  return std::chrono::milliseconds{ticks * 1'000 / ::sysconf(_SC_CLK_TCK)};
}

std::uint64_t memory_of_processes(std::vector<pid_t> processes, std::uint64_t bound_bytes) {
  std::uint64_t bytes = 0;
  for (const pid_t process : processes) {
    bytes += resident_bytes_of(process);
  }
  // When a process ends between two readings, the shares of the later ones grow, and the sum is too
  // high. A second round finds that process gone.
  std::map<pid_t, std::uint64_t> shares;
  for (int round = 0; round < 2 && bytes > bound_bytes && processes.size() > 1; ++round) {
    std::erase_if(processes, borrows_memory_of_parent);
    bytes = 0;
    for (const pid_t process : processes) {
      const std::uint64_t share = proportional_bytes_of(process);
      bytes += std::min(share, shares.try_emplace(process, share).first->second);
    }
  }
  return bytes;
}

}  // namespace troupe::node

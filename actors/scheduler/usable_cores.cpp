#include "actors/scheduler/usable_cores.hpp"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <thread>

#include "base/text/classic_locale.hpp"

namespace troupe::actors {

namespace {

std::uint32_t within_quota_of(const std::string& group, std::uint32_t cores) {
  std::int64_t quota = 0;  // without one, cgroup v2 says "max" and v1 says -1
  std::int64_t period = 0;
  if (!(base::classic_stream<std::ifstream>(group + "/cpu.max") >> quota >> period)) {
    base::classic_stream<std::ifstream>(group + "/cpu.cfs_quota_us") >> quota;
    base::classic_stream<std::ifstream>(group + "/cpu.cfs_period_us") >> period;
  }
  return quota > 0 && period > 0
             ? static_cast<std::uint32_t>(std::min<std::int64_t>(cores, (quota - 1) / period + 1))
             : cores;
}

}  // namespace

std::uint32_t within_cpu_quota(std::uint32_t cores, const std::string& root) {
  std::ifstream groups{root + "/proc/self/cgroup"};
  std::string number;
  std::string controllers;
  std::string path;
  while (std::getline(groups, number, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, path)) {
    const std::string mount = (root + "/sys/fs/cgroup/").append(controllers);
    cores = within_quota_of(mount, cores);
    for (; path.starts_with('/'); path.erase(path.rfind('/'))) {
      cores = within_quota_of(mount + path, cores);
    }
  }
  return cores;
}

bool has_cores_to_spin(std::uint32_t cores, const std::string& root) {
  constexpr std::uint32_t unlimited = std::numeric_limits<std::uint32_t>::max();
  return cores > 1 && within_cpu_quota(unlimited, root) == unlimited;
}

std::uint32_t usable_cores() {
  cpu_set_t allowed;
  const std::uint32_t cores = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                                  ? static_cast<std::uint32_t>(CPU_COUNT(&allowed))
                                  : std::thread::hardware_concurrency();
  return within_cpu_quota(std::max(cores, 1U), "");
}

}  // namespace troupe::actors

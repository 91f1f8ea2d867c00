#include "bench/nodes/later_work.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <sstream>
#include <string>
#include <vector>

#include "bench/figure.hpp"
#include "bench/nodes/measuring.hpp"

namespace troupe::bench {

namespace {

constexpr int window_ms = 10'000;
/// A receiver forgets a sender after five quiet minutes, and 30 s more.
constexpr std::size_t windows_min = 35;
constexpr std::size_t windows_max = 360;
constexpr double quiet_window_seconds = 0.05;

struct ProcessTime {
  std::string name;
  pid_t id = 0;
  pid_t parent = 0;
  double ticks = 0;  ///< with those of its children that have ended
};

/// See proc_pid_stat(5). All is 0 if the folder is not that of a process.
ProcessTime read_process_time(const std::filesystem::path& folder) {
  ProcessTime process;
  std::string line;
  std::ifstream file{folder / "stat"};
  if (folder.filename().string().ends_with("self") || !std::getline(file, line) ||
      line.find(") ") == std::string::npos) {
    return process;
  }
  const std::size_t open = line.find('(');
  const std::size_t close = line.rfind(')');
  process.id = std::stoi(line);
  process.name = line.substr(open + 1, close - open - 1);
  std::istringstream fields{line.substr(close + 1)};
  std::string field;
  for (int number = 3; number <= 17 && fields >> field; ++number) {
    if (number == 4) {
      process.parent = std::stoi(field);
    } else if (number >= 14) {
      process.ticks += std::stod(field);
    }
  }
  return process;
}

}  // namespace

LaterWork::LaterWork(const Arguments& arguments)
    : is_skipped_(arguments.skips_later),
      has_database_(arguments.store.starts_with("postgres")),
      before_(processor_seconds()) {}

double LaterWork::processor_seconds() const {
  double ticks = 0;
  for (const auto& folder : std::filesystem::directory_iterator{"/proc"}) {
    const ProcessTime process = read_process_time(folder.path());
    if (process.id == getpid() || process.parent == getpid() ||
        (has_database_ && process.name == "postgres")) {
      ticks += process.ticks;
    }
  }
  return ticks / static_cast<double>(sysconf(_SC_CLK_TCK));
}

void LaterWork::count() const {
  if (is_skipped_) {
    return;
  }
  const double ended = processor_seconds();
  std::vector<double> windows;
  // Later work comes in bursts, so the median window is an idle one.
  for (double last = ended; windows.size() < windows_min ||
                            windows.back() > 2 * median(windows) + quiet_window_seconds;) {
    require(windows.size() < windows_max, "the nodes do not come to rest");
    poll(nullptr, 0, window_ms);
    windows.push_back(processor_seconds() - last);
    last += windows.back();
  }
  const double idle = median(windows) * static_cast<double>(windows.size());
  const double later = std::max(std::accumulate(windows.begin(), windows.end(), 0.0) - idle, 0.0);
  print_figure("with-later-work", 1 + later / (ended - before_), "times the processor time");
}

}  // namespace troupe::bench

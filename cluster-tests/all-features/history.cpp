#include "cluster-tests/all-features/history.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <fstream>
#include <iomanip>
#include <sstream>

#include "base/check.hpp"

namespace troupe::all_features {

std::ostream& operator<<(std::ostream& out, const Event& event) {
  return out << event.what << ' ' << event.id << ' ' << event.count << ' '
             << std::quoted(event.actor) << ' ' << std::quoted(event.text);
}

std::istream& operator>>(std::istream& in, Event& event) {
  return in >> event.what >> event.id >> event.count >> std::quoted(event.actor) >>
         std::quoted(event.text);
}

FileHistory::FileHistory(const std::string& folder)
    : path_(folder + "/history"),
      events_file_(open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)),
      phase_file_(open((folder + "/phase").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)) {
  TROUPE_CHECK(events_file_ >= 0 && phase_file_ >= 0, "the history cannot be opened");
}

FileHistory::~FileHistory() {
  close(events_file_);
  close(phase_file_);
}

void FileHistory::add(const Event& event) {
  std::ostringstream out;
  out << '\n' << event;  // a kill may cut the line before this one
  const std::string line = out.str();
  const auto written = write(events_file_, line.data(), line.size());
  TROUPE_CHECK(written == std::ssize(line), "the history cannot be written");
}

std::vector<Event> FileHistory::events() const {
  std::vector<Event> events;
  std::ifstream file{path_};
  for (std::string line; std::getline(file, line);) {
    std::istringstream in{line};
    if (Event event; in >> event) {
      events.push_back(std::move(event));
    }
  }
  return events;
}

void FileHistory::set_phase(Phase phase) {
  const auto written = pwrite(phase_file_, &phase, 1, 0);
  TROUPE_CHECK(written == 1, "the phase cannot be written");
}

Phase FileHistory::phase() const {
  Phase phase = Phase::forming;
  return pread(phase_file_, &phase, 1, 0) == 1 ? phase : Phase::forming;
}

}  // namespace troupe::all_features

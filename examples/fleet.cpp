// Devices with the readings of a year, and an alarm when one is silent.
//   fleet --store state
//   troupe send device/7 Report '{"value": 21.5, "patience": "10s"}'
//   troupe ask device/7 History                     # the last hour
//   troupe ask day/7/$(date -u +%Y%m%d) History     # one day
//   troupe state ls device/ --where silent=true
//
// An actor loads its whole state when it wakes. So no actor here holds the year: a device keeps an
// hour, and each of its days is an actor of its own. A report costs as much in December as in
// January, and the past days only take room on the disk.
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Report {
  double value = 0;
  std::chrono::milliseconds patience = 5min;
  TROUPE_MESSAGE(Report, value, patience)
};
struct Reading {
  troupe::WallTime at;
  double value = 0;
  TROUPE_MESSAGE(Reading, at, value)
};
struct History {
  using Reply = std::vector<Reading>;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(History)
};
struct Silence {
  TROUPE_MESSAGE(Silence)
};
struct Expire {
  TROUPE_MESSAGE(Expire)
};

using Readings = troupe::StoredMap<troupe::WallTime, double>;

std::vector<Reading> list_of(const Readings& readings) {
  std::vector<Reading> list;
  for (const auto& [at, value] : readings) {
    list.push_back({at, value});
  }
  return list;
}

/// In UTC, such as "20270131".
std::string date_of(troupe::WallTime time) {
  const std::chrono::year_month_day date{std::chrono::floor<std::chrono::days>(time)};
  const unsigned month_and_day = unsigned{date.month()} * 100 + unsigned{date.day()};
  return std::to_string(int{date.year()} * 10'000 + static_cast<int>(month_and_day));
}

/// The readings of one device on one day.
class Day : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<History>;
  using Internal = troupe::Protocol<Reading, Expire>;

  void on(const Reading& m) {
    if (readings_.empty()) {
      remind(366 * 24h, Expire{});
    }
    readings_[m.at] = m.value;
  }
  std::vector<Reading> on(const History&) const { return list_of(readings_); }
  void on(const Expire&) { erase_state(); }

 private:
  Readings readings_;
  TROUPE_STATE(readings_)
};

class Device : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Report, History>;
  using Internal = troupe::Protocol<Silence>;

  void on(const Report& m) {
    const troupe::WallTime now = wall_now();
    history_[now] = m.value;  // the other items are not saved again
    history_.erase(history_.begin(), history_.lower_bound(now - 1h));
    deliver(find<Day>("day", key(), date_of(now)), Reading{now, m.value});
    silent_ = false;
    remind(m.patience, Silence{});  // replaces the reminder of the last report
  }
  void on(const Silence&) {
    silent_ = true;
    ++alarms_;
  }
  std::vector<Reading> on(const History&) const { return list_of(history_); }
  void on(const troupe::Undelivered&) { troupe::log_warning("a reading was not archived"); }

 private:
  troupe::StoredMap<troupe::WallTime, double> history_;
  bool silent_ = false;
  int alarms_ = 0;
  TROUPE_STATE(history_, silent_, alarms_)
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Device>("device/*", {.idle = 10s});  // its history then leaves the memory
  node.host<Day>("day/*", {.idle = 5min});       // today's stays awake between two reports
  return node.run();
}

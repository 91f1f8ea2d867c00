// Devices with a long history, and an alarm when one is silent.
//   fleet --store state
//   troupe send device/7 Report '{"value": 21.5, "patience": "10s"}'
//   troupe ask device/7 History '{"last": "1h"}'
//   troupe state ls device/ --where silent=true
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Report {
  double value = 0;
  std::chrono::milliseconds patience = 5min;
  TROUPE_MESSAGE(Report, value, patience)
};
struct History {
  using Reply = std::vector<double>;
  static constexpr bool idempotent = true;
  std::chrono::seconds last = 1h;
  TROUPE_MESSAGE(History, last)
};
struct Silence {
  TROUPE_MESSAGE(Silence)
};

class Device : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Report, History, Silence>;

  void on(const Report& m) {
    history_[wall_now()] = m.value;  // only this item is saved
    history_.erase(history_.begin(), history_.lower_bound(wall_now() - 365 * 24h));
    silent_ = false;
    remind(m.patience, Silence{});  // replaces the reminder of the last report
  }
  void on(const Silence&) {
    silent_ = true;
    ++alarms_;
  }
  std::vector<double> on(const History& m) const {
    std::vector<double> values;
    for (auto at = history_.lower_bound(wall_now() - m.last); at != history_.end(); ++at) {
      values.push_back(at->second);
    }
    return values;
  }

 private:
  troupe::StoredMap<troupe::WallTime, double> history_;
  bool silent_ = false;
  int alarms_ = 0;
  TROUPE_STATE(history_, silent_, alarms_)
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Device>("device/*", {.idle = 10s});  // its history then leaves the memory
  return node.run();
}

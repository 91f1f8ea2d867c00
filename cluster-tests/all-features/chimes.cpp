#include "cluster-tests/all-features/chimes.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe::all_features {

namespace {

struct Strike {
  TROUPE_MESSAGE(Strike)
};

class Chime final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<WindChime, Strike, ShowChime>;
  explicit Chime(History& history) : history_(history) {}

  void on_start() override {
    if (wound_ && !(strikes_once_ && !strikes_.empty())) {
      remind(actors::CronSchedule{"* * * * *", "Europe/Berlin"}, Strike{});
    }
  }
  void on(const WindChime& m) {
    if (!wound_) {
      wound_ = seconds_of(wall_now());
      strikes_once_ = m.strikes_once;
      on_start();
    }
  }
  void on(const Strike& /*unused*/) {
    strikes_.push_back(seconds_of(wall_now()));
    if (strikes_once_) {
      cancel_reminder<Strike>();
    }
    if (history_.phase() == Phase::load && random().chance(0.3)) {
      throw std::runtime_error{"a bug"};
    }
  }
  void on(const ShowChime& /*unused*/) {
    const Id id = std::stoll(key());
    if (wound_) {
      history_.add({"wound", id, 1, name(), std::to_string(*wound_)});
    }
    for (const Id time : strikes_) {
      history_.add({"struck", id, 1, name(), std::to_string(time)});
    }
  }

 private:
  History& history_;
  std::optional<Id> wound_;
  bool strikes_once_ = false;
  std::vector<Id> strikes_;
  TROUPE_STATE(wound_, strikes_once_, strikes_)
};

}  // namespace

void host_chimes(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Chime>("chime/*", options, std::ref(history));
}

}  // namespace troupe::all_features

#include "cluster-tests/all-features/mills.hpp"

#include <chrono>
#include <functional>
#include <stdexcept>
#include <string>

#include "cluster-tests/all-features/application.hpp"

namespace troupe::all_features {

namespace {

class Gear final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  explicit Gear(History& history) : history_(history) {}

  void on_start() override {
    history_.add({"geared", 0, 1, name()});
    for (const std::string gear : gears) {
      if (gear != name() && gear.substr(0, gear.rfind('/')) == name()) {
        start<Gear>(gear);
      }
    }
    every(std::chrono::seconds{1}, Tick{});
  }
  void on(const Tick& /*tick*/) {
    if (history_.phase() == Phase::read_receivers) {
      history_.add({"turns", 0, 1, name()});
    } else if (history_.phase() == Phase::load && !history_.is_in_long_outage &&
               random().chance(0.06)) {
      history_.add({"jammed", 0, 1, name()});
      throw std::runtime_error{"a bug"};
    }
  }

 private:
  History& history_;
};

}  // namespace

void host_mills(node::Node& node, History& history, actors::SpawnOptions options) {
  node.host<Gear>("mill/*", options, std::ref(history));
  options.strategy = actors::Strategy::rest_for_one;
  options.restarts_subtree = true;
  node.host<Gear>("mill", options, std::ref(history));
}

}  // namespace troupe::all_features

#include "cluster-tests/all-features/lounges.hpp"

#include <chrono>
#include <functional>

#include "cluster-tests/all-features/application.hpp"

namespace troupe::all_features {

namespace {

struct Furnish {
  TROUPE_MESSAGE(Furnish)
};
struct Murmur {
  TROUPE_MESSAGE(Murmur)
};

class Lounge final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<OpenLounge, Furnish, Murmur, Tick>;
  static constexpr bool restores_on_start = true;
  explicit Lounge(History& history) : history_(history) {}

  void on_start() override {
    handle_first(Furnish{});
    every(std::chrono::milliseconds{500}, Tick{});
    listen();
  }
  actors::Task<> on(Furnish /*unused*/) {
    co_await saved();
    is_furnished_ = true;
    history_.add({"furnished", 0, 1, name()});
  }
  void on(const OpenLounge& /*unused*/) {
    if (!is_furnished_) {
      history_.add({"wrong", 0, 1, name(), "unfurnished"});
    }
  }
  void on(const actors::ReceiveTimeout& /*unused*/) {
    if (history_.phase() == Phase::load) {
      unsubscribe(name());
      listen();
    }
  }
  void on(const Tick& /*unused*/) {
    if (history_.phase() >= Phase::read_receivers) {
      (void)publish(name(), Murmur{});
    }
  }
  void on(const Murmur& /*unused*/) {
    history_.add({"lively", 0, 1, name()});
    erase_state();  // the simulation goes on for long, and its ticks would only cost time
  }

 private:
  void listen() {
    subscribe<Murmur>(name());
    set_receive_timeout(std::chrono::seconds{2}, {.ignores_timers = true});
  }

  History& history_;
  bool is_furnished_ = false;
  TROUPE_STATE()
};

}  // namespace

void host_lounges(node::Node& node, History& history, actors::SpawnOptions options) {
  options.fails_over = true;
  node.host<Lounge>("lounge/*", options, std::ref(history));
}

}  // namespace troupe::all_features

// CAF's actors in one process. Usage: bench-caf_local WORK COUNT [THREADS]; without THREADS CAF's
// own default.

#include <cstdlib>
#include <string_view>

#include "bench/fan_out.hpp"
#include "bench/peers/caf_works.hpp"

namespace {

/// In each round it sends to eight receivers, and waits for their replies.
class FanOut : public caf::event_based_actor {
 public:
  FanOut(caf::actor_config& config, std::uint64_t microseconds, std::uint64_t rounds,
         std::promise<double>* median)
      : event_based_actor(config), microseconds_(microseconds), rounds_(rounds), median_(median) {}

  caf::behavior make_behavior() override {
    for (caf::actor& receiver : receivers_) {
      receiver = spawn([]() -> caf::behavior {
        return {[](std::uint64_t time) { return troupe::bench::compute_for(time), time; }};
      });
    }
    begin_round();
    return {[this](std::uint64_t) {
      if (++replies_ % receivers_.size() == 0) {
        times_.push_back(watch_.seconds() * 1e6);
        times_.size() < rounds_ ? begin_round()
                                : median_->set_value(troupe::bench::median_of(times_));
      }
    }};
  }

 private:
  void begin_round() {
    watch_ = {};
    for (const caf::actor& receiver : receivers_) {
      send(receiver, microseconds_);
    }
  }

  std::uint64_t microseconds_;
  std::uint64_t rounds_;
  std::promise<double>* median_;
  std::vector<caf::actor> receivers_{8};
  std::uint64_t replies_ = 0;
  troupe::bench::Stopwatch watch_;
  std::vector<double> times_;
};

template <std::uint64_t microseconds>
void fan_out(caf::actor_system& system, std::uint64_t rounds) {
  std::promise<double> median;
  const auto asker = system.spawn<FanOut>(microseconds, rounds, &median);
  troupe::bench::print_figure("fan-out", median.get_future().get(), "us");
}

struct Work {
  std::string_view name;
  void (*run)(caf::actor_system& system, std::uint64_t count);
};

constexpr Work works[] = {
    {"flood", &troupe::bench::flood},
    {"flood-window", &troupe::bench::flood_window},
    {"fan-in-8", &troupe::bench::fan_in_8},
    {"fan-in-64", &troupe::bench::fan_in_64},
    {"ping-pong", &troupe::bench::ping_pong},
    {"ring-100", &troupe::bench::ring_100},
    {"ring-1000", &troupe::bench::ring_1000},
    {"ask-1", &troupe::bench::ask_1},
    {"ask-64", &troupe::bench::ask_64},
    {"spawn", &troupe::bench::spawn},
    {"idle", &troupe::bench::idle},
    {"skynet", &troupe::bench::skynet},
    {"fork-join", &troupe::bench::fork_join},
    {"chameneos", &troupe::bench::chameneos_meet},
    {"big", &troupe::bench::big},
    {"philosophers", &troupe::bench::philosophers_dine},
    {"bounded-buffer", &troupe::bench::bounded_buffer},
    {"tail", &troupe::bench::tail},
    {"fan-out-10", &fan_out<10>},
    {"fan-out-100", &fan_out<100>},
    {"fan-out-1000", &fan_out<1000>},
    {"fan-out-10000", &fan_out<10000>},
};

}  // namespace

int main(int argc, char** argv) {
  troupe::bench::require(argc == 3 || argc == 4, "usage: bench-caf_local WORK COUNT [THREADS]");
  caf::actor_system_config config;
  if (argc == 4) {
    config.set("scheduler.max-threads", static_cast<std::size_t>(std::atoi(argv[3])));
  }
  caf::actor_system system{config};
  for (const Work& work : works) {
    if (work.name == argv[1]) {
      work.run(system, std::strtoull(argv[2], nullptr, 10));
      std::_Exit(0);  // its actors are not ended one by one
    }
  }
  troupe::bench::require(false, "no such work");
}

#include <sys/resource.h>

#include <algorithm>
#include <map>
#include <string>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>
#include <vector>

#include "bench/figure.hpp"
#include "bench/nodes/forked_cluster.hpp"
#include "bench/nodes/later_work.hpp"
#include "bench/nodes/works.hpp"

// Batches of a client on three nodes: how busy they keep the workers, and how they grow.

namespace troupe::bench {

namespace {
namespace batches {

using namespace std::chrono_literals;

constexpr int nodes = 3;
constexpr std::uint32_t workers = 4;
/// So that the expiry of a batch counts as its later work.
constexpr Duration retention = 3min;

struct Chore {
  using Reply = double;  ///< the seconds that its worker was busy
  static constexpr bool idempotent = true;
  int milliseconds = 0;
  Bytes input{};
  static constexpr auto key = &Chore::milliseconds;
  TROUPE_MESSAGE(Chore, milliseconds, input)
};
struct GetPeak {
  using Reply = double;
  TROUPE_MESSAGE(GetPeak)
};

double peak_megabytes() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return static_cast<double>(usage.ru_maxrss) * 1024 / 1e6;
}

class Hand : public Actor {
 public:
  using Protocol = troupe::Protocol<Chore, GetPeak>;
  Task<double> on(Chore m) {
    const Stopwatch watch;
    if (m.milliseconds > 0) {
      co_await delay(m.milliseconds * 1ms);
    }
    co_return watch.seconds();
  }
  double on(const GetPeak&) { return peak_megabytes(); }
};

class Works {
 public:
  Works(const std::string& server, std::uint64_t count) : cluster_(server), count_(count) {}

  void busy() {
    (void)run(500, {10});
    for (const std::uint32_t attempts : {0U, 3U}) {
      const Stopwatch watch;
      const double worked = run(count_, {10}, attempts);
      print_figure(attempts == 0 ? "busy" : "busy-with-attempts",
                   100 * worked / (nodes * workers) / watch.seconds(), "% of the time");
    }
  }

  void growth() {
    (void)run(2'000, {});
    const auto seconds_of = [this](std::uint64_t count) {
      const Stopwatch watch;
      (void)run(count, {});
      return watch.seconds();
    };
    const double tenth = seconds_of(count_ / 10);
    const double all = seconds_of(count_);
    print_figure("rate", static_cast<double>(count_) / all, "1/s");
    print_figure("ten-times-the-jobs", all / tenth, "times as long (at most 12)");
    print_peaks();
  }

  /// All jobs have one routing key, so each waits for the one before it.
  void hot_key() {
    (void)run(500, {});
    for (const std::uint32_t attempts : {0U, 3U}) {
      const Stopwatch watch;
      (void)run(count_, {}, attempts);
      print_figure(attempts == 0 ? "hot-key" : "hot-key-with-attempts",
                   static_cast<double>(count_) / watch.seconds(), "1/s");
    }
  }

  /// They wait behind jobs that hang, and then run.
  void large() {
    auto hanging = cluster_.submit<Hand>(
        "pool", std::vector(std::size_t{nodes} * workers, Chore{1'000'000'000}));
    const Stopwatch watch;
    auto batch = cluster_.submit<Hand>(
        "pool", count_, [](std::uint64_t) { return Chore{0, Bytes(4'000'000, std::byte{7})}; },
        {.attempts = 3, .priority = -1, .retention = retention});
    print_figure("submitting", 4.0 * static_cast<double>(count_) / watch.seconds(), "MB/s");
    print_peaks();
    hanging.cancel();
    for (const auto& done : batch) {
      require(done.reply.ok(), "a job has failed");
    }
    print_peaks();
  }

 private:
  /// Returns the seconds that workers were busy.
  double run(std::uint64_t count, const Chore& chore, std::uint32_t attempts = 3) {
    double worked = 0;
    std::uint64_t ended = 0;
    const auto make = [&](std::uint64_t) { return chore; };
    for (const auto& done : cluster_.submit<Hand>("pool", count, make,
                                                  {.attempts = attempts, .retention = retention})) {
      worked += done.reply.value();
      ++ended;
    }
    require(ended == count, "results are missing");
    return worked;
  }
  void print_peaks() {
    double most = 0;
    for (int i = 0; i < nodes; ++i) {
      most = std::max(
          most, cluster_.find<Hand>("meter" + std::to_string(i)).ask(GetPeak{}).get().value());
    }
    print_figure("largest-node", most, "MB at its peak so far (at most 200)");
    print_figure("client", peak_megabytes(), "MB at its peak so far (at most 200)");
  }

  Client cluster_;
  const std::uint64_t count_;
};

}  // namespace batches
}  // namespace

void measure_batches(const Arguments& arguments) {
  using namespace batches;
  const std::map<std::string, void (Works::*)()> all{{"busy", &Works::busy},
                                                     {"growth", &Works::growth},
                                                     {"large", &Works::large},
                                                     {"hot-key", &Works::hot_key}};
  const Routing routing = arguments.choice == "hot-key" ? Routing::by_key : Routing::on_demand;
  const auto host = [routing](Node& node, int number) {
    node.host<Hand>("pool", {.workers = workers, .routing = routing});
    node.host<Hand>("meter" + std::to_string(number));
  };
  const ForkedCluster cluster{{.store = arguments.store, .nodes = nodes, .is_member = false}, host};
  Works chosen{cluster.address(0), static_cast<std::uint64_t>(arguments.count)};
  const LaterWork later{arguments};
  (chosen.*all.at(arguments.choice))();
  later.count();
  cluster.end();
}

}  // namespace troupe::bench

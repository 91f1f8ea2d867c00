#include <poll.h>

#include <algorithm>
#include <ctime>
#include <map>
#include <string>
#include <troupe/troupe.hpp>
#include <vector>

#include "bench/figure.hpp"
#include "bench/nodes/forked_cluster.hpp"
#include "bench/nodes/later_work.hpp"
#include "bench/nodes/measuring.hpp"
#include "bench/nodes/running_command.hpp"
#include "bench/nodes/works.hpp"

// Jobs on a bad day, on three nodes with four workers each: some throw, many wait, one is urgent.

namespace troupe::bench {

namespace {
namespace steering {

using namespace std::chrono_literals;

constexpr int nodes = 3;
constexpr std::uint32_t workers = 4;
constexpr int rounds = 5;

struct Step {
  using Reply = int;
  static constexpr bool idempotent = true;
  Duration time{};
  bool throws = false;
  TROUPE_MESSAGE(Step, time, throws)
};
struct Give {
  int count = 1;
  Duration time{};
  bool each_tenth_throws = false;
  std::uint32_t attempts = 0;
  int rank = 0;  ///< the priority
  std::string to = "pool";
  TROUPE_MESSAGE(Give, count, time, each_tenth_throws, attempts, rank, to)
};
struct Ends {
  int replied = 0;
  int undelivered = 0;
  int quick = 0;  ///< those of `replied` that take no time
  TROUPE_MESSAGE(Ends, replied, undelivered, quick)
};
struct GetEnds {
  using Reply = Ends;
  TROUPE_MESSAGE(GetEnds)
};
/// The processor time that a node has used, in seconds.
struct GetTime {
  using Reply = double;
  TROUPE_MESSAGE(GetTime)
};

class Worker : public Actor {
 public:
  using Protocol = troupe::Protocol<Step>;
  Task<int> on(Step m) {
    if (m.time > 0s) {
      co_await delay(m.time);
    }
    if (m.throws) {
      throw std::runtime_error{"bad input"};
    }
    co_return 1;
  }
};

class Sender : public Actor {
 public:
  using Protocol = troupe::Protocol<Give, GetEnds>;
  void on(const Give& m) {
    DeliveryOptions options;
    options.priority = m.rank;
    options.attempts = m.attempts;
    for (int i = 1; i <= m.count; ++i) {
      deliver(find<Worker>(m.to), Step{m.time, m.each_tenth_throws && i % 10 == 0}, options);
    }
  }
  void on(const Replied<Step>& r) {
    ends_.replied += r.reply;
    ends_.quick += r.message.time == 0s ? 1 : 0;
  }
  void on(const Undelivered&) { ++ends_.undelivered; }
  Ends on(const GetEnds&) const { return ends_; }

 private:
  Ends ends_;
  TROUPE_STATE(ends_)
};

class Meter : public Actor {
 public:
  using Protocol = troupe::Protocol<GetTime>;
  double on(const GetTime&) { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }
};

class Works {
 public:
  Works(const ForkedCluster& cluster, int count)
      : node_(cluster.node()), count_(count), server_(cluster.address(0)) {}

  void throwing() {
    std::vector<double> ratios;
    (void)rate({.count = 2'000});
    for (int round = 0; round < rounds; ++round) {
      const double sound = rate({count_, 0s, false, 1});
      ratios.push_back(rate({count_, 0s, true, 1}) / sound);
    }
    print_figure("good-jobs", median(ratios), "of the rate without bad ones");
  }

  /// Counts the other jobs that end from the order to the end of one job, which takes no time.
  void urgent() {
    give("queue", {count_, 200ms});
    poll(nullptr, 0, 1'000);
    const auto passed = [&](const std::string& sender, int priority) {
      double most = 0;
      for (int round = 0; round < rounds; ++round) {
        const int before = ends("queue").replied;
        const int quick = ends(sender).quick;
        give(sender, {.count = 1, .rank = priority});
        wait_until([&] { return ends(sender).quick != quick; }, 1);
        most = std::max(most, 1.0 * (ends("queue").replied - before) / (nodes * workers));
      }
      return most;
    };
    print_figure("urgent", passed("queue", 9), "jobs of each worker (at most 2)");
    print_figure("other-sender", passed("other", 0), "jobs of each worker (at most 2)");
  }

  /// Behind jobs that hang.
  void waiting() {
    occupy_workers();
    give_to_many({});
    print_idle_time("waiting");
  }
  void waiting_for_a_node() {
    give_to_many({.to = "absent"});
    print_idle_time("waiting-for-a-node");
  }

  void commands() {
    occupy_workers();
    give_to_many({});
    poll(nullptr, 0, 15'000);
    run_command("summing-up", {"ls", "--to", "pool"});
    run_command("listing", {"ls", "--to", "pool", "-o", "jsonl"});
    run_command("cancelling", {"cancel", "--sender", "sender/many/*"});
    const Stopwatch watch;
    for (int i = 0; i < count_; ++i) {
      require(await("many/" + std::to_string(i), 1).undelivered == 1, "a cancelled job has run");
    }
    print_figure("reading-the-notices", watch.seconds(), "s");
  }

 private:
  ActorRef<Sender> sender(const std::string& name) { return node_.find<Sender>("sender", name); }
  void give(const std::string& name, const Give& jobs) {
    require(sender(name).ask(jobs, 1min).get().ok(), "the jobs were not stored");
  }
  void occupy_workers() {
    give("hog", {static_cast<int>(nodes * workers), 1000h});
    poll(nullptr, 0, 3'000);  // else other senders would take their turns first
  }
  void give_to_many(const Give& job) {
    ask_each(count_, 1'000,
             [&](int i) { return sender("many/" + std::to_string(i)).ask(job, 1min); });
  }
  Ends ends(const std::string& name) { return sender(name).ask(GetEnds{}, 1min).get().value(); }
  Ends await(const std::string& name, int count) {
    Ends now;
    const auto have_ended = [&] {
      now = ends(name);
      return now.replied + now.undelivered >= count;
    };
    wait_until(have_ended, 5);
    return now;
  }
  /// Of the jobs that reply.
  double rate(const Give& jobs) {
    const std::string name = std::to_string(++senders_);
    const Stopwatch watch;
    give(name, jobs);
    const Ends all = await(name, jobs.count);
    require(all.undelivered == (jobs.each_tenth_throws ? jobs.count / 10 : 0), "wrong ends");
    return all.replied / watch.seconds();
  }

  std::vector<double> times() {
    std::vector<double> all;
    all.reserve(nodes);
    for (int i = 0; i < nodes; ++i) {
      all.push_back(node_.find<Meter>("meter" + std::to_string(i)).ask(GetTime{}).get().value());
    }
    return all;
  }
  void print_idle_time(const char* work) {
    poll(nullptr, 0, 15'000);
    const std::vector<double> before = times();
    const Stopwatch watch;
    poll(nullptr, 0, 300'000);  // longer than the period of any work that they cause
    std::vector<double> used = times();
    std::ranges::transform(used, before, used.begin(), std::minus{});
    print_figure(work, 100 * std::ranges::max(used) / watch.seconds(),
                 "% of a core on the busiest node (at most 2 more than with one job)");
  }
  void run_command(const char* work, std::vector<std::string> words) {
    words.insert(words.begin(), {"--timeout", "1m", "-s", server_, "work"});
    const Stopwatch watch;
    RunningCommand command{std::move(words)};
    wait_until([&] { return command.has_ended(); });
    print_figure(work, watch.seconds(), "s");
  }

  Node& node_;
  const int count_;
  const std::string server_;
  int senders_ = 0;
};

}  // namespace steering
}  // namespace

void measure_steering(const Arguments& arguments) {
  using namespace steering;
  const std::map<std::string, void (Works::*)()> all{{"throwing", &Works::throwing},
                                                     {"urgent", &Works::urgent},
                                                     {"waiting", &Works::waiting},
                                                     {"absent", &Works::waiting_for_a_node},
                                                     {"commands", &Works::commands}};
  const auto host = [](Node& node, int number) {
    node.host<Sender>("sender/*");
    node.host<Worker>("pool", {.workers = workers});
    node.host<Meter>("meter" + std::to_string(number));
  };
  const ForkedCluster cluster{{arguments.store, nodes}, host};
  Works chosen{cluster, arguments.count};
  const LaterWork later{arguments};
  (chosen.*all.at(arguments.choice))();
  later.count();
  cluster.end();
}

}  // namespace troupe::bench

#include <poll.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <map>
#include <numeric>
#include <string>
#include <troupe/troupe.hpp>
#include <vector>

#include "bench/figure.hpp"
#include "bench/steps.hpp"

// Jobs on a bad day, on three nodes with four workers each: some throw, many wait, one is urgent.
// With -DPLAIN_JOBS_ONLY it compiles against the release bb915d7, for the work "plain".

namespace troupe::bench {

namespace {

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
#ifndef PLAIN_JOBS_ONLY
    options.priority = m.rank;
#endif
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

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

class Works {
 public:
  Works(Node& node, int count, std::string command)
      : node_(node), count_(count), command_(std::move(command)) {}

  /// Of jobs that use none of the options.
  void plain() {
    (void)rate({.count = 2'000});
    const std::vector<double> before = times();
    const double one_sender = rate({.count = count_});
    const std::vector<double> between = times();
    give_to_many({});
    for (int i = 0; i < count_; ++i) {
      (void)await("many/" + std::to_string(i), 1);
    }
    print_figure("one-sender", one_sender, "1/s");
    print_figure("one-sender-time", sum_since(before, between) * 1e6 / count_, "us a job");
    print_figure("many-senders-time", sum_since(between, times()) * 1e6 / count_, "us a job");
  }

  void throwing() {
    std::vector<double> ratios;
    (void)rate({.count = 2'000});
    for (int round = 0; round < rounds; ++round) {
      const double sound = rate({count_, 0s, false, 1});
      ratios.push_back(rate({count_, 0s, true, 1}) / sound);
    }
    print_figure("good-jobs", median(ratios), "of the rate without bad ones (gate: 0.8)");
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
        for (const Stopwatch watch; ends(sender).quick == quick; poll(nullptr, 0, 1)) {
          require(watch.seconds() < 600, "the job has not ended");
        }
        most = std::max(most, 1.0 * (ends("queue").replied - before) / (nodes * workers));
      }
      return most;
    };
    print_figure("urgent", passed("queue", 9), "jobs of each worker (gate: 2)");
    print_figure("other-sender", passed("other", 0), "jobs of each worker (gate: 2)");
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
    run_command("summing-up", "work ls --to pool", "s (gate: 2)");
    run_command("listing", "work ls --to pool -o jsonl", "s (gate: 2)");
    run_command("cancelling", "work cancel --sender sender/many/", "s (gate: 10)");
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
    for (int first = 0; first < count_; first += 1'000) {
      std::vector<Ask<void>> open;
      for (int i = first; i < std::min(first + 1'000, count_); ++i) {
        open.push_back(sender("many/" + std::to_string(i)).ask(job, 1min));
      }
      for (Ask<void>& ask : open) {
        require(ask.get().ok(), "a job was not stored");
      }
    }
  }
  Ends ends(const std::string& name) { return sender(name).ask(GetEnds{}, 1min).get().value(); }
  Ends await(const std::string& name, int count) {
    for (const Stopwatch watch;; poll(nullptr, 0, 5)) {
      if (const Ends now = ends(name); now.replied + now.undelivered >= count) {
        return now;
      }
      require(watch.seconds() < 600, "jobs have not ended");
    }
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
  static double sum_since(const std::vector<double>& before, const std::vector<double>& after) {
    return std::transform_reduce(after.begin(), after.end(), before.begin(), 0.0, std::plus{},
                                 std::minus{});
  }
  void print_idle_time(const char* work) {
    poll(nullptr, 0, 15'000);
    const std::vector<double> before = times();
    const Stopwatch watch;
    poll(nullptr, 0, 300'000);  // longer than the period of any work that they cause
    std::vector<double> used = times();
    std::ranges::transform(used, before, used.begin(), std::minus{});
    print_figure(work, 100 * std::ranges::max(used) / watch.seconds(),
                 "% of a core on the busiest node (gate: 2 more than with one job)");
  }
  void run_command(const char* work, const std::string& words, const char* unit) {
    const Stopwatch watch;
    const std::string line = command_ + " " + words + " >/dev/null";
    // NOLINTNEXTLINE(bugprone-command-processor,concurrency-mt-unsafe): its own line, one caller
    require(std::system(line.c_str()) == 0, "troupe has failed");
    print_figure(work, watch.seconds(), unit);
  }

  Node& node_;
  const int count_;
  const std::string command_;
  int senders_ = 0;
};

std::string address(int number, int first_port) {
  return "tcp://127.0.0.1:" + std::to_string(first_port + number);
}

Config config_of(int number, const std::string& store, int first_port) {
  Config config;
  config.name = "n" + std::to_string(number);
  config.listen = address(number, first_port);
  config.seeds = {address(0, first_port), address(1, first_port), address(2, first_port)};
  config.store = store;
  config.log_level = base::LogLevel::error;
  return config;
}

}  // namespace

}  // namespace troupe::bench

int main(int argc, char** argv) {
  using namespace troupe::bench;
  const std::map<std::string, void (Works::*)()> works{{"plain", &Works::plain},
                                                       {"throwing", &Works::throwing},
                                                       {"urgent", &Works::urgent},
                                                       {"waiting", &Works::waiting},
                                                       {"absent", &Works::waiting_for_a_node},
                                                       {"commands", &Works::commands}};
  const int count = argc == 4 ? static_cast<int>(std::strtol(argv[3], nullptr, 10)) : 0;
  if (count <= 0 || !works.contains(argv[1])) {
    std::fprintf(stderr,
                 "usage: bench-steering plain|throwing|urgent|waiting|absent|commands "
                 "NEW_STORE JOBS\n");
    return 64;
  }
  // Different works can run at once.
  const auto first_port =
      static_cast<int>(7500 + nodes * std::distance(works.begin(), works.find(argv[1])));
  const std::string program = argv[0];
  const std::string command = program.substr(0, program.rfind('/') + 1) +
                              "troupe --timeout 1m -s " + address(0, first_port);
  const Steps steps{nodes, [&](int number, int parent) {
                      troupe::Node node{config_of(number, argv[2], first_port)};
                      node.host<Sender>("sender/*");
                      node.host<Worker>("pool", {.workers = workers});
                      node.host<Meter>("meter" + std::to_string(number));
                      require(node.wait_for_nodes(nodes, 30s), "the nodes form no cluster");
                      Steps::next_step(parent);
                      if (number == 0) {
                        Works all{node, count, command};
                        (all.*works.at(argv[1]))();
                      }
                      Steps::next_step(parent);
                      std::_Exit(0);
                    }};
  for (int step = 0; step < 2; ++step) {
    steps.wait_for_all();
    steps.begin();
  }
  return 0;
}

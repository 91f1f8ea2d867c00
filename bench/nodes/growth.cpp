#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <ctime>
#include <filesystem>
#include <functional>
#include <span>
#include <stdexcept>
#include <string>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>
#include <vector>

#include "bench/nodes/forked_cluster.hpp"
#include "bench/nodes/measuring.hpp"
#include "bench/nodes/works.hpp"

// The processor time of one operation beside 1, 10 and 100 times as many things. Each size has a
// process of its own, with one node, its store and its clients.

namespace troupe::bench {

namespace {
namespace growth {

using namespace std::chrono_literals;

constexpr double ratio_max = 2;
constexpr std::array factors{1, 10, 100};

struct Counts {
  std::atomic<int> started = 0;
  std::atomic<int> stopped = 0;
  std::atomic<int> handled = 0;
};

struct Ping {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Ping)
};
struct Crash {
  TROUPE_MESSAGE(Crash)
};
struct Listen {
  TROUPE_MESSAGE(Listen)
};

class Unit : public Actor {
 public:
  using Protocol = troupe::Protocol<Ping, Crash, Listen>;
  Unit(Counts* counts, int children) : counts_(counts), children_(children) {}
  void on_start() override {
    for (int i = 0; i < children_; ++i) {
      start<Unit>("group", i);
    }
    ++counts_->started;
  }
  void on_stop(ExitReason /*unused*/) override { ++counts_->stopped; }
  void on(const Ping& /*unused*/) { ++counts_->handled; }
  static void on(const Crash& /*unused*/) { throw std::runtime_error{"a planned crash"}; }
  Task<> on(Listen /*unused*/) { (void)co_await subscribe<Ping>("news", 1min); }

 private:
  Counts* const counts_;
  const int children_;
};

class Trial;
struct Subject {
  std::string name;
  int size;
  std::vector<std::string> operations;
  std::function<void(Trial&)> work;
  SpawnOptions group{};
};

/// One size of one subject. Each of its works notes its costs in the order of Subject::operations.
class Trial {
 public:
  Trial(const std::string& store, int size, const Subject& subject, std::span<double> costs)
      : size_(size), costs_(costs), cluster_({.store = store, .nodes = 1}, [&](Node& node, int) {
          node.host<Unit>("group", subject.group, &counts_, size);
          for (int i = 0; subject.name == "patterns" && i < size; ++i) {
            node.host<Unit>(fmt::format("kind{}/*", i), {}, &counts_, 0);
          }
          node.host<Unit>("pool", {.workers = 4}, &counts_, 0);
          node.host<Unit>("pools/*", {.workers = 1}, &counts_, 0);
          for (const char* const pattern : {"group/*", "old/*", "new/*"}) {
            node.host<Unit>(pattern, {}, &counts_, 0);
          }
        }) {}

  void actors() {
    ask_all<Ping>("old", size_);
    measure(256, [&] { ask_all<Ping>("new", 256); });
  }

  void patterns() {
    for (int i = 0; i < size_; ++i) {
      ask_all<Ping>(fmt::format("kind{}", i), 64);
    }
    measure(256, [&] { ask_all<Ping>("new", 256); });
  }

  void batches() {
    constexpr int jobs = 200;
    const Client client{cluster_.address(0)};
    (void)client.pause_pool("pool");
    measure(size_, [&] {
      for (int i = 0; i < size_; ++i) {
        (void)client.submit<Unit>("pool", std::vector<Ping>(jobs));
      }
    });
    measure(size_ * jobs, counts_.handled, [&] { (void)client.resume_pool("pool"); });
  }

  /// `crashing` is the name whose crash restarts all children.
  void children(const std::string& crashing) {
    const auto start = [&] { node().start<Unit>("group"); };
    measure(size_ + 1, counts_.started, start);
    measure(crashing == "group" ? size_ + 1 : size_, counts_.started,
            [&] { (void)node().find<Unit>(crashing).tell(Crash{}); });
    measure(size_ + 1, counts_.stopped, [&] { node().stop("group"); });
    await(size_ + 1, counts_.started, start);
    measure(size_ + 1, counts_.stopped, [&] { (void)node().leave(); });
  }

  void pauses() {
    constexpr int further = 100;
    const Client client{cluster_.address(0)};
    const auto pause = [&](int i) { (void)client.pause_pool(fmt::format("pools/{}", i)); };
    ask_all<Ping>("pools", size_);
    for (int i = 0; i < size_; ++i) {
      pause(i + 1);
    }
    measure(further, [&] {
      for (int i = 0; i < further; ++i) {
        pause(0);
        (void)client.resume_pool("pools/0");
      }
    });
  }

  void schedules() {
    constexpr int runs = 100;
    const Client client{cluster_.address(0)};
    const auto set = [&](int first, int count) {
      for (int i = first; i < first + count; ++i) {
        (void)client.set_schedule<Unit>(fmt::format("s{}", i), "0 3 29 2 *", "pool", Ping{});
      }
    };
    set(runs, size_);
    measure(runs, counts_.handled, [&] {
      for (int i = 0; i < runs; ++i) {
        set(i, 1);
        (void)client.run_schedule(fmt::format("s{}", i));
        (void)client.remove_schedule(fmt::format("s{}", i));
      }
    });
  }

  void subscribers() {
    constexpr int deliveries = 1'000'000;
    constexpr int further = 256;
    ask_all<Listen>("old", size_);
    measure(deliveries, [&] {
      for (int i = 0; i < deliveries / size_ / 10; ++i) {
        await(10 * size_, counts_.handled, [&] {
          for (int each = 0; each < 10; ++each) {
            require(node().publish("news", Ping{}) == Outcome::accepted, "a publish has failed");
          }
        });
      }
    });
    ask_all<Ping>("new", further);
    measure(further, [&] { ask_all<Listen>("new", further, 1); });
  }

  void clients() {
    constexpr int asks = 5'000;
    constexpr int visits = 50;
    const auto ask = [](const Client& client) {
      require(client.find<Unit>("old/0").ask(Ping{}).get().ok(), "an ask has failed");
    };
    std::vector<Client> all;
    while (std::ssize(all) < size_) {
      ask(all.emplace_back(cluster_.address(0)));
    }
    measure(asks, [&] {
      for (int i = 0; i < asks; ++i) {
        ask(all.front());
      }
    });
    measure(visits, [&] {
      for (int i = 0; i < visits; ++i) {
        ask(Client{cluster_.address(0)});
      }
    });
  }

  [[noreturn]] void end() const { cluster_.end(); }

 private:
  [[nodiscard]] Node& node() const { return cluster_.node(); }

  template <class M>
  void ask_all(const std::string& prefix, int count, std::size_t open_max = 64) {
    ask_each(count, open_max, [&](int i) { return node().find<Unit>(prefix, i).ask(M{}, 1min); });
  }

  static void await(int count, const std::atomic<int>& counter, const std::function<void()>& work) {
    const int goal = counter + count;
    work();
    wait_until([&] { return counter >= goal; });
  }

  void measure(int operations, const std::function<void()>& work) {
    poll(nullptr, 0, 200);  // the last writes of the step before must not count
    const std::clock_t before = std::clock();
    work();
    costs_[measured_++] =
        static_cast<double>(std::clock() - before) * 1e6 / CLOCKS_PER_SEC / operations;
  }
  /// Each operation adds one to the counter.
  void measure(int operations, const std::atomic<int>& counter, const std::function<void()>& work) {
    measure(operations, [&] { await(operations, counter, work); });
  }

  const int size_;
  const std::span<double> costs_;
  std::size_t measured_ = 0;
  Counts counts_;
  const ForkedCluster cluster_;
};

Subject children(const std::string& name, const SpawnOptions& group, const char* crashing) {
  return {"children, " + name,
          10,
          {"start one", "restart one", "stop one", "drain one"},
          [crashing](Trial& trial) { trial.children(crashing); },
          group};
}

/// Microseconds, by operation.
std::vector<double> costs_of(const Subject& subject, int size) {
  const std::size_t bytes = subject.operations.size() * sizeof(double);
  void* const shared =
      mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  std::string store = std::filesystem::temp_directory_path() / "troupe-growth-XXXXXX";
  require(shared != MAP_FAILED && mkdtemp(store.data()) != nullptr, "no memory or no folder");
  const std::span costs{static_cast<double*>(shared), subject.operations.size()};
  (void)std::fflush(stdout);
  const pid_t child = fork();
  if (child == 0) {
    Trial trial{store, size, subject, costs};
    subject.work(trial);
    trial.end();
  }
  int status = 0;
  const bool has_ended = child > 0 && waitpid(child, &status, 0) == child;
  std::filesystem::remove_all(store);
  require(has_ended && status == 0, "a node has failed");
  std::vector<double> copy{costs.begin(), costs.end()};
  munmap(shared, bytes);
  return copy;
}

void print_rows(const Subject& subject) {
  constexpr int rounds = 3;
  using Rounds = std::array<std::vector<double>, factors.size()>;
  std::vector<Rounds> rows(subject.operations.size());
  for (int round = 0; round < rounds; ++round) {
    for (std::size_t i = 0; i < factors.size(); ++i) {
      const std::vector<double> costs = costs_of(subject, subject.size * factors.at(i));
      for (std::size_t row = 0; row < rows.size(); ++row) {
        rows[row].at(i).push_back(costs[row]);
      }
    }
  }
  fmt::print("{} to {} {}\n", subject.size, subject.size * factors.back(), subject.name);
  for (std::size_t row = 0; row < rows.size(); ++row) {
    const auto cost = [&](std::size_t i) { return median(rows[row].at(i)); };
    const double ratio = std::max(cost(1) / cost(0), cost(2) / cost(1));
    fmt::print("  {:30} {:8.1f} {:8.1f} {:8.1f} us {:6.2f} times (at most {}){}\n",
               subject.operations[row], cost(0), cost(1), cost(2), ratio, ratio_max,
               ratio > ratio_max ? " MISSED" : "");
  }
}

}  // namespace growth
}  // namespace

void measure_growth(const Arguments& arguments) {
  using namespace growth;
  rlimit files{};  // each client has several
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  const std::vector<Subject> subjects{
      {"actors", 1'000, {"wake an actor in a new slot"}, &Trial::actors},
      {"patterns", 3, {"wake an actor in a new slot"}, &Trial::patterns},
      {"batches", 5, {"submit a batch of 200", "run a job"}, &Trial::batches},
      children("rest_for_one", {.strategy = Strategy::rest_for_one}, "group/0"),
      children("one_for_all", {.strategy = Strategy::one_for_all}, "group/0"),
      children("restarts_subtree", {.restarts_subtree = true}, "group"),
      {"paused pools", 20, {"pause and resume another"}, &Trial::pauses},
      {"schedules", 10, {"set, run and remove one"}, &Trial::schedules},
      {"subscribers", 100, {"publish, for each subscriber", "subscribe"}, &Trial::subscribers},
      {"clients", 3, {"ask", "connect, ask and leave"}, &Trial::clients}};
  for (const Subject& subject : subjects) {
    if (subject.name.contains(arguments.choice)) {
      print_rows(subject);
    }
  }
}

}  // namespace troupe::bench

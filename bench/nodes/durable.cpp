#include <malloc.h>
#include <poll.h>

#include <algorithm>
#include <atomic>
#include <ctime>
#include <map>
#include <string>
#include <troupe/troupe.hpp>
#include <vector>

#include "bench/figure.hpp"
#include "bench/nodes/later_work.hpp"
#include "bench/nodes/measuring.hpp"
#include "bench/nodes/works.hpp"

// What reminders, a StoredMap, ids of `once` and jobs cost on one node. See docs/benchmarks.md.

namespace troupe::bench {

namespace {
namespace durable {

using namespace std::chrono_literals;

constexpr int rounds = 5;
constexpr std::size_t open_max = 256;

/// What the actors tell the measuring thread, once it is stored.
struct Tally {
  std::atomic<int> count{0};
  std::vector<double> late_ms;
};

struct Touch {
  bool reminds = false;
  WallTime at{};
  int items = 0;
  TROUPE_MESSAGE(Touch, reminds, at, items)
};
struct Alarm {
  WallTime at{};
  TROUPE_MESSAGE(Alarm, at)
};

struct Silence {
  TROUPE_MESSAGE(Silence)
};

/// As in examples/fleet.cpp.
class Watchdog : public Actor {
 public:
  using Protocol = troupe::Protocol<Touch, Silence>;
  void on(const Touch& m) {
    ++touches_;
    if (m.reminds) {
      remind(5min, Silence{});
    }
  }
  static void on(const Silence&) { require(false, "a reminder was not renewed"); }

 private:
  std::int64_t touches_ = 0;
  TROUPE_STATE(touches_)
};

class Device : public Actor {
 public:
  using Protocol = troupe::Protocol<Touch, Alarm>;
  explicit Device(Tally* tally) : tally_(*tally) {}
  void on(const Touch& m) {
    ++touches_;
    if (m.reminds) {
      remind(m.at, Alarm{m.at});
    }
  }
  void on(const Alarm& m) {
    tally_.late_ms.at(std::stoul(key())) =
        std::chrono::duration<double, std::milli>{wall_now() - m.at}.count();
    ++tally_.count;
  }

 private:
  Tally& tally_;
  std::int64_t touches_ = 0;
  TROUPE_STATE(touches_)
};

class Document : public Actor {
 public:
  using Protocol = troupe::Protocol<Touch>;
  void on(const Touch& m) {
    while (std::ssize(lines_) < m.items) {
      lines_["line " + std::to_string(lines_.size())];
    }
    ++lines_.at("line " + std::to_string(random().below(lines_.size())));
  }

 private:
  StoredMap<std::string, std::int64_t> lines_;
  TROUPE_STATE(lines_)
};

struct Pay {
  using Reply = std::int64_t;
  std::uint64_t id = 0;
  static constexpr auto once = &Pay::id;
  TROUPE_MESSAGE(Pay, id)
};

/// Counts its objects, so that a measurement knows that it has slept.
class Till : public Actor {
 public:
  using Protocol = troupe::Protocol<Pay, Touch>;
  explicit Till(Tally* tally) : tally_(*tally) { ++tally_.count; }
  ~Till() override { --tally_.count; }
  std::int64_t on(const Pay&) { return ++payments_; }
  static void on(const Touch&) {}

 private:
  Tally& tally_;
  std::int64_t payments_ = 0;
  TROUPE_STATE(payments_)
};

struct Double {
  using Reply = int;
  static constexpr bool idempotent = true;
  int number = 0;
  TROUPE_MESSAGE(Double, number)
};
struct Submit {
  int number = 0;
  std::uint32_t attempts = 0;
  TROUPE_MESSAGE(Submit, number, attempts)
};

struct Doubler : Actor {
  using Protocol = troupe::Protocol<Double>;
  static int on(const Double& m) { return 2 * m.number; }
};

struct Counter : Actor {
  using Protocol = troupe::Protocol<Done>;
  explicit Counter(Tally* given) : tally(*given) {}
  void on(const Done&) { ++tally.count; }
  Tally& tally;
};

class Job : public Actor {
 public:
  using Protocol = troupe::Protocol<Submit>;
  void on(const Submit& m) {
    deliver(find<Doubler>("doublers"), Double{m.number}, {.attempts = m.attempts});
  }
  void on(const Replied<Double>& r) {
    require(r.reply == 2 * r.message.number, "a result is wrong");
    result_ = r.reply;
    require(find<Counter>("counter").tell(Done{}) == Outcome::accepted, "a result is not counted");
  }
  void on(const Undelivered&) { require(false, "a job has failed"); }

 private:
  int result_ = 0;
  TROUPE_STATE(result_)
};

double heap_bytes() {
  return static_cast<double>(mallinfo2().uordblks + mallinfo2().hblkhd);
}

/// Prints the median ratio of processor time. The first round only warms up.
void compare(const char* work, const char* unit, const std::function<void(bool is_second)>& run) {
  std::vector<double> ratios;
  for (int round = 0; round <= rounds; ++round) {
    const std::clock_t before = std::clock();
    run(false);
    const std::clock_t between = std::clock();
    run(true);
    ratios.push_back(static_cast<double>(std::clock() - between) /
                     static_cast<double>(between - before));
  }
  print_figure(work, median({ratios.begin() + 1, ratios.end()}), unit);
}

class Works {
 public:
  Works(const Config& config, int count, bool has_workers) : count_(count), node_(config) {
    node_.host<Watchdog>("awake/*");
    node_.host<Device>("device/*", {.idle = 100ms}, &tally_);
    node_.host<Document>("document/*");
    node_.host<Counter>("counter", {}, &tally_);
    node_.host<Job>("job/*");
    node_.host<Till>("till/*", {.idle = 300ms}, &tally_);
    if (has_workers) {
      node_.host<Doubler>("doublers", {.workers = 4});
    }
    require(node_.wait_for_nodes(1, 30s), "the node is not ready");
    if (!has_workers) {
      std::printf("%s waits for workers of the pool doublers\n", node_.address().c_str());
      std::fflush(stdout);
    }
  }

  void renew() {
    compare("renew", "times a plain save", [this](bool reminds) {
      ask_each(count_, open_max, [&](int i) {
        return touch("awake", i % 10'000 + (reminds ? 10'000 : 0), {reminds});
      });
    });
  }

  void map() {
    compare("map", "times a change among 3 (at most 2)", [this](bool is_large) {
      for (int i = 0; i < count_; ++i) {
        const int items = is_large ? 30'000 : 3;
        require(touch("document", items, {.items = items}).get().ok(), "an ask has failed");
      }
    });
  }

  void sleeping() {
    const auto heap_after = [this](bool reminds) {
      ask_each(count_, open_max, [&](int i) { return touch("device", i, {reminds, now() + 24h}); });
      poll(nullptr, 0, 65'000);  // all sleep, and the timers of their asks and ends are over
      return heap_bytes();
    };
    const double without = heap_after(false);
    print_figure("sleeping", (heap_after(true) - without) / count_, "B a reminder (at most 16)");
  }

  void late() {
    tally_.late_ms.resize(static_cast<std::size_t>(count_));
    const WallTime first = now() + 65s + count_ * 100us;  // so that only the store knows of them
    ask_each(count_, open_max, [&](int i) { return touch("device", i, {true, first + i * 1ms}); });
    wait_until([this] { return tally_.count == count_; });
    std::ranges::sort(tally_.late_ms);
    require(tally_.late_ms.front() > 0, "a reminder was early, or did not come");
    print_figure("late", tally_.late_ms[tally_.late_ms.size() * 99 / 100], "ms at p99");
  }

  /// The time of a request with a new id to a sleeping actor, and the heap of its ids.
  void ids() {
    constexpr int few = 1'000;
    for (const int ids : {few, count_}) {
      ask_each(ids, open_max, [&](int i) { return pay(ids, i + 1); });
    }
    // Until the deadlines have passed, Troupe itself may repeat them, and they stay in memory.
    for (const Stopwatch watch; watch.seconds() < 15; poll(nullptr, 0, 50)) {
      require(touch("till", count_, {}).get().ok(), "an ask has failed");
    }
    std::map<int, std::vector<double>> wakes;
    for (int round = 1; round <= 21; ++round) {
      for (const int ids : {few, count_}) {
        wait_for_sleep();
        const Stopwatch watch;
        require(pay(ids, ids + round).get().value() == ids + round, "a payment is wrong");
        wakes[ids].push_back(1e3 * watch.seconds());
      }
    }
    print_figure("wake-few", median(wakes[few]), "ms");
    print_figure("wake-many", median(wakes[count_]), "ms");
    print_figure("wake", median(wakes[count_]) / median(wakes[few]),
                 "times that with 1,000 (at most 2)");
    wait_for_sleep();
    const double asleep = heap_bytes();
    // Old ids from all parts of the index, so that all of that is in memory.
    for (int id = count_; id > count_ / 50; id -= std::max(count_ / 1'000, 1)) {
      require(pay(count_, id).get().value() == id, "an id was forgotten");
    }
    print_figure("heap", (heap_bytes() - asleep) / count_, "B an id (at most 16)");
  }

  void jobs() {
    wait_until([this] { return node_.find<Doubler>("doublers").ask(Double{}).get().ok(); });
    (void)job_rate(0, 2'000);
    print_figure("jobs", job_rate(0, count_), "1/s");
    print_figure("jobs-with-attempts", job_rate(3, count_), "1/s");
  }

 private:
  WallTime now() { return node_.system().clock().wall_now(); }
  Ask<void> touch(const char* kind, int key, const Touch& message) {
    return node_.find<Protocol<Touch>>(kind, key).ask(message, 30s);
  }
  Ask<std::int64_t> pay(int till, int id) {
    return node_.find<Till>("till", till).ask(Pay{static_cast<std::uint64_t>(id)});
  }
  void wait_for_sleep() {
    wait_until([this] { return tally_.count == 0; });
    poll(nullptr, 0, 50);  // its object ends before its memory is free
  }
  double job_rate(std::uint32_t attempts, int count) {
    const int before = tally_.count;
    const Stopwatch watch;
    ask_each(count, open_max, [&](int i) -> Ask<void> {
      return node_.find<Job>("job", before + i).ask(Submit{i, attempts}, 1min);
    });
    wait_until([&] { return tally_.count == before + count; });
    return count / watch.seconds();
  }

  const int count_;
  Tally tally_;
  Node node_;
};

}  // namespace durable
}  // namespace

void measure_durable(const Arguments& arguments) {
  using namespace durable;
  const std::map<std::string, void (Works::*)()> all{
      {"renew", &Works::renew}, {"map", &Works::map},   {"sleeping", &Works::sleeping},
      {"late", &Works::late},   {"jobs", &Works::jobs}, {"python-jobs", &Works::jobs},
      {"ids", &Works::ids}};
  Config config;
  config.listen = "tcp://127.0.0.1:0";
  config.store = arguments.store;
  config.log_level = base::LogLevel::error;
  Works chosen{config, arguments.count, arguments.choice != "python-jobs"};
  const LaterWork later{arguments};
  (chosen.*all.at(arguments.choice))();
  later.count();
  std::_Exit(0);
}

}  // namespace troupe::bench

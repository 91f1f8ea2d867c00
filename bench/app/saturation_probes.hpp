#pragma once

#include <chrono>
#include <cstdint>
#include <iostream>
#include <latch>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <syncstream>
#include <troupe/troupe.hpp>

// The work that must go on beside a flood. Each piece prints "began WHAT NUMBER TIME" and "ended
// WHAT NUMBER TIME", so that saturation.py also sees those that never end.

namespace troupe::bench {

inline void say(const std::string& line) {
  std::osyncstream{std::cout} << line << '\n' << std::flush;
}

inline void note(const char* event, const std::string& what, std::int64_t number,
                 std::chrono::milliseconds later = {}) {
  const std::chrono::duration<double> time =
      std::chrono::steady_clock::now().time_since_epoch() + later;
  say(event + (" " + what + " " + std::to_string(number) + " ") + std::to_string(time.count()));
}

struct Mark {
  static constexpr bool idempotent = true;
  std::string what;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Mark, what, number)
};
struct Knock {
  using Reply = std::int64_t;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Knock, number)
};
struct Round {
  TROUPE_MESSAGE(Round)
};
struct Hang {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Hang)
};

struct Echo : Actor {
  using Protocol = troupe::Protocol<Knock>;
  std::int64_t on(const Knock& m) { return last = m.number; }
  std::int64_t last = 0;
  TROUPE_STATE(last)
};

struct Mill : Actor {
  using Protocol = troupe::Protocol<Mark, Hang>;
  static void on(const Mark& m) { note("ended", m.what, m.number); }
  static void on(const Hang& /*unused*/, const JobContext& job) {
    note("began", "hang", 0);
    std::latch stopped{1};
    const std::stop_callback on_stop{job.stop_token(), [&stopped] { stopped.count_down(); }};
    stopped.wait();
    note("ended", "hang", 0);
  }
};

/// Throws once, and ends after its restart.
struct Mayfly : Actor {
  using Protocol = troupe::Protocol<Round>;
  explicit Mayfly(std::int64_t its_number) : number(its_number) {}
  void on(const Round& /*unused*/) const {
    note("began", "restart", number);
    throw std::runtime_error{"as planned"};
  }
  void on_restart(const std::string& /*why*/) override {
    note("ended", "restart", number);
    note("began", "Terminated", number);
    stop();
  }
  std::int64_t number;
};

struct Spare : Actor {
  using Protocol = troupe::Protocol<Round>;
  void on_start() override { note("ended", "failover", 0); }
  void on(const Round& /*unused*/) const {}
};

/// On a node that is not flooded, it uses only topics, some of whose actors run on the other node.
struct Probe : Actor {
  using Protocol = troupe::Protocol<Round, Mark>;
  static constexpr std::chrono::milliseconds pause{500};
  static constexpr int topics = 8;

  explicit Probe(bool flooded) : is_flooded(flooded) {}
  void on_start() override {
    for (int topic = 0; topic < topics; ++topic) {
      subscribe<Mark>(name() + "-" + std::to_string(topic));
    }
    after(4 * pause, Round{});
  }
  void on(const Round& /*unused*/) {
    ++round;
    after(pause, Round{});
    (void)publish(name() + "-" + std::to_string(round % topics),
                  begin(is_flooded ? "topic" : "topic_of_an_idle_node"));
    if (!is_flooded) {
      return;
    }
    after(pause, begin("timer", pause));
    remind(pause, begin("reminder", pause), std::to_string(round));
    deliver(find<Echo>("echo"), Knock{begin("delivery").number});
    deliver(find<troupe::Protocol<Mark>>("mill"), begin("job"));
    if (!has_child) {
      const ActorRef<Mayfly> child = spawn<Mayfly>({}, round).value();
      watch(child);
      has_child = child.tell(Round{}) == Outcome::accepted;
      child_round = round;
    }
  }
  static void on(const Mark& m) { note("ended", m.what, m.number); }
  static void on(const Replied<Knock>& m) { note("ended", "delivery", m.reply); }
  static void on(const Undelivered& /*unused*/) {}
  void on(const Terminated& /*unused*/) {
    note("ended", "Terminated", child_round);
    has_child = false;
  }

  [[nodiscard]] Mark begin(const std::string& what, std::chrono::milliseconds later = {}) const {
    note("began", what, round, later);
    return {.what = what, .number = round};
  }

  bool is_flooded;
  bool has_child = false;
  std::int64_t child_round = 0;
  std::int64_t round = 0;
  TROUPE_STATE(round)
};

/// Only "probed" and "n0" have probes. The first is idle, and the second is flooded.
inline void host_probes(Node& node, const std::string& name) {
  if (name == "n0") {
    node.host<Probe>("flooded", {}, true);
    node.host<Echo>("echo");
    node.host<Mill>("mill", {.own_thread = true, .workers = 3});
  } else if (name == "probed") {
    node.host<Probe>("idle", {}, false);
  } else {
    return;
  }
  node.host<Spare>("spare");
}

}  // namespace troupe::bench

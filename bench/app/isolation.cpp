// bench-isolation: the node of isolation.py and plans.py. The pools of Squarer differ only in where
// their workers run.

#include <chrono>
#include <csignal>
#include <cstdint>
#include <troupe/troupe.hpp>

namespace {

struct Square {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Square, number)
};
/// Not idempotent, so that no pool repeats it.
struct Crash {
  TROUPE_MESSAGE(Crash)
};

struct Squarer : troupe::Actor {
  using Protocol = troupe::Protocol<Square, Crash>;
  std::int64_t on(const Square& m) { return m.number * m.number; }
  void on(const Crash&) { (void)std::raise(SIGSEGV); }
};

struct Count {
  using Reply = std::uint32_t;  ///< the attempt that has finished
  static constexpr bool idempotent = true;
  int seconds = 0;
  TROUPE_MESSAGE(Count, seconds)
};

struct Counter : troupe::Actor {
  using Protocol = troupe::Protocol<Count>;
  troupe::Task<std::uint32_t> on(Count m, troupe::JobContext job) {
    for (int done = job.last_checkpoint<int>().value_or(0); done < m.seconds;) {
      co_await delay(std::chrono::seconds{1});
      job.checkpoint(++done);
    }
    co_return job.attempt();
  }
};

}  // namespace

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Squarer>("threads", {.own_thread = true, .workers = 4});
  node.host<Squarer>("processes", {.workers = 4, .own_process = true});
  node.host<Squarer>("lone", {.workers = 1, .own_process = true});
  node.host<Counter>("counters", {.workers = 1});
  return node.run();
}

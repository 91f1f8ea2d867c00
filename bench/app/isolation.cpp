// bench-isolation: the node of isolation.py. Its pools differ only in where their workers run.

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

}  // namespace

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Squarer>("threads", {.own_thread = true, .workers = 4});
  node.host<Squarer>("processes", {.workers = 4, .own_process = true});
  node.host<Squarer>("lone", {.workers = 1, .own_process = true});
  return node.run();
}

#include <troupe/troupe.hpp>

#include <iostream>

#include "base/clock.hpp"  // the program's own, although Troupe has a header of this path

static_assert(shop::opening_hour == 9);

struct Double {
  using Reply = std::int64_t;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Double, number)
};

class Doubler : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Double>;
  std::int64_t on(const Double& m) { return 2 * m.number; }
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  const auto doubler = node.spawn<Doubler>({.name = "doubler"}).value();
  std::cout << doubler.ask(Double{21}, std::chrono::seconds{10}).get().value() << '\n';
}

// The nodes of door.py. With the argument "far" a node has only askers, else also the tallies.
#include <troupe/troupe.hpp>

namespace {

struct Add {
  using Reply = std::int64_t;
  std::int64_t by = 0;
  TROUPE_MESSAGE(Add, by)
};
struct Go {
  std::uint32_t asks = 0;
  std::uint32_t tallies = 0;
  TROUPE_MESSAGE(Go, asks, tallies)
};

class Tally : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Add>;
  std::int64_t on(const Add& m) { return count_ += m.by; }

 private:
  std::int64_t count_ = 0;
  TROUPE_STATE(count_)
};

/// One ask after another, each to a random tally.
class Asker : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Go>;
  troupe::Task<> on(Go m) {
    for (std::uint32_t i = 0; i < m.asks; ++i) {
      const auto tally = find<Tally>("tally", std::to_string(random().below(m.tallies)));
      const auto count = co_await tally.ask<Add>(1);
      if (!count.ok()) {
        throw troupe::Refusal{count.error().text()};
      }
    }
  }
};

}  // namespace

int main(int argc, char** argv) {
  const auto config = troupe::Config::from_command_line(argc, argv);
  troupe::Node node{config};
  if (config.arguments.empty()) {
    node.host<Tally>("tally/*");
    node.host<Asker>("near/*");
  } else {
    node.host<Asker>("far/*");
  }
  return node.run();
}

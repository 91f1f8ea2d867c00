// A plugin that logs, and whose inline code reads what the node knows about the running handler.

#include <spdlog/spdlog.h>

#include <troupe/asio.hpp>
#include <troupe/troupe.hpp>

namespace {

struct Count {
  using Reply = int;
  TROUPE_MESSAGE(Count)
};

struct Probe : troupe::Actor {
  using Protocol = troupe::Protocol<Count>;

  static troupe::Task<int> one() { co_return 1; }
  troupe::Task<int> on(Count /*request*/) {
    (void)troupe::ActorExecutor::of_current_actor();
    for (int round = 0; round < 300'000; ++round) {
      count += co_await one();
    }
    spdlog::default_logger()->clone("probe")->info("counted {}", count);
    co_return count;
  }

  int count = 0;
  TROUPE_STATE(count)
};

}  // namespace

TROUPE_PLUGIN(kinds) {
  kinds.host<Probe>("probe", {}).value();
}

#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

#include "actors/testing/stepped_test.hpp"
#include "actors/testing/test_actors.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using namespace testing;

struct Watch {
  AnyRef actor;
  TROUPE_MESSAGE(Watch, actor)
};
struct Unwatch {
  AnyRef actor;
  TROUPE_MESSAGE(Unwatch, actor)
};

/// Whether an actor must still get a Terminated, by the number of the watched actor.
using Awaited = std::map<std::uint64_t, bool>;

class Watcher : public Actor {
 public:
  using Protocol = actors::Protocol<Watch, Unwatch, Crash, Finish>;
  explicit Watcher(std::shared_ptr<Awaited> awaited) : awaited_(std::move(awaited)) {}
  void on(const Watch& m) {
    (*awaited_)[m.actor.id().value] = true;
    watch(m.actor);
  }
  void on(const Unwatch& m) {
    (*awaited_)[m.actor.id().value] = false;
    unwatch(m.actor);
  }
  void on(const Crash&) { throw std::runtime_error{"trouble"}; }
  void on(const Finish&) { stop(); }
  void on(const Terminated& notice) {
    EXPECT_TRUE(std::exchange((*awaited_)[notice.actor.id().value], false));
  }

 private:
  std::shared_ptr<Awaited> awaited_;
};

/// For any order of watch(), unwatch(), restarts and ends.
TEST(WatchingRandom, EachWatchGetsExactlyOneTerminated) {
  const std::uint64_t first = testing::seed_or(0);
  for (std::uint64_t seed = first; seed < first + (first == 0 ? 200 : 1); ++seed) {
    SCOPED_TRACE("TROUPE_SEED=" + std::to_string(seed));
    testing::TestSystem world{{.seed = seed}};
    world.allow_exception("trouble");
    base::Random random{seed};
    std::vector<std::shared_ptr<Awaited>> awaited;
    std::vector<ActorRef<Watcher>> watchers;
    std::vector<ActorRef<Watcher>> others;
    for (int i = 0; i < 3; ++i) {
      awaited.push_back(std::make_shared<Awaited>());
      watchers.push_back(world.spawn<Watcher>(
          {.restart = {.restarts_max = RestartPolicy::restarts_unlimited}}, awaited.back()));
    }
    for (int i = 0; i < 5; ++i) {
      others.push_back(world.spawn<Watcher>({.restart = {.restart = Restart::temporary}},
                                            std::make_shared<Awaited>()));
    }
    for (int i = 0; i < 60; ++i) {
      const auto& watcher = watchers[random.below(watchers.size())];
      const auto& other = others[random.below(others.size())];
      switch (random.below(20)) {
        case 0:
        case 1: (void)watcher.tell(Crash{}); break;
        case 2: (void)other.tell(Crash{}); break;
        case 3: (void)other.tell(Finish{}); break;
        case 4:
        case 5:
        case 6: (void)watcher.tell(Unwatch{other}); break;
        case 7: world.advance(std::chrono::milliseconds{random.below(300)}); break;
        default: (void)watcher.tell(Watch{other});
      }
      for (std::uint64_t steps = random.below(4); steps > 0; --steps) {
        world.step();
      }
    }
    world.advance(1min);
    for (const auto& other : others) {
      world.system().stop(other, ExitReason::crashed);
    }
    world.advance(1min);
    for (const auto& one : awaited) {
      for (const auto& [number, is_awaited] : *one) {
        EXPECT_FALSE(is_awaited) << "actor " << number;
      }
    }
  }
}

/// Counts those of its children that have ended.
class Hub : public Actor {
 public:
  using Protocol = actors::Protocol<Watch>;
  explicit Hub(int* ended) : ended_(ended) {}
  void on(const Watch& m) { watch(m.actor); }
  void on(const Terminated&) { ++*ended_; }

 private:
  int* ended_;
};

class Watching : public testing::SteppedTest {};

/// Would take minutes if each operation searched all watches.
TEST_F(Watching, AnActorMayWatchVeryMany) {
  constexpr int count = 50'000;
  int ended = 0;
  const auto hub = spawn<Hub>({.mailbox_messages_max = count}, &ended);
  const auto nothing = std::make_shared<Awaited>();
  std::vector<ActorRef<Watcher>> many;
  for (int i = 0; i < count; ++i) {
    many.push_back(spawn<Watcher>({}, nothing));
    EXPECT_EQ(hub.tell(Watch{many.back()}), base::Outcome::accepted);
  }
  run();
  for (const auto& one : many) {
    EXPECT_EQ(one.tell(Finish{}), base::Outcome::accepted);
  }
  run();
  EXPECT_EQ(ended, count);
}

}  // namespace
}  // namespace troupe::actors

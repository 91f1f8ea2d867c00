#include "actors/system/activations.hpp"

#include <gtest/gtest.h>

#include <thread>

#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Introduce {
  using Reply = AnyRef;
  bool stops = false;
  TROUPE_MESSAGE(Introduce, stops)
};

struct Guest : Actor {
  using Protocol = actors::Protocol<Introduce>;
  AnyRef on(const Introduce& m) {
    if (m.stops) {
      stop();
    }
    return self();
  }
  TROUPE_STATE()
};

ActorRef<Guest> introduce(testing::TestSystem& world, bool stops) {
  world.host<Guest>("guest/*", {.idle = 1s});
  return ActorRef<Guest>{world.ask(world.find<Guest>("guest/1"), Introduce{stops}).value()};
}

class SelfOfAName : public testing::SteppedTest {
 protected:
  ActorRef<Guest> decode(const base::Bytes& bytes) {
    return base::from_wire<ActorRef<Guest>>(bytes, system.core().resolver()).value();
  }
};

TEST_F(SelfOfAName, ReachesTheNextActivationAndEqualsIt) {
  const auto first = introduce(world, false);
  EXPECT_EQ(first, system.ref_of(first.id()));
  advance(3s);
  const AnyRef second = ask(decode(base::to_wire(first)), Introduce{}).value();
  EXPECT_EQ(second, first);
  EXPECT_FALSE(same_activation(second, first));
  EXPECT_EQ(second.address().name, first.address().name);
}

TEST_F(SelfOfAName, KnowsOfAStopWhileItIsEncodedAndForEverWhileItIsHeld) {
  const base::Bytes bytes = base::to_wire(introduce(world, true));
  {
    const auto held = decode(bytes);
    for (std::uint64_t other = 1; other <= Activations::stops_max; ++other) {
      system.core().activations().note_stop({"other", 1}, {other});
    }
    EXPECT_EQ(held.tell(Introduce{}), base::Outcome::stopped);
    EXPECT_EQ(decode(bytes).tell(Introduce{}), base::Outcome::stopped);
  }
  EXPECT_TRUE(ask(decode(bytes), Introduce{}).ok());
}

TEST_F(SelfOfAName, IsMadeAndDroppedByManyThreads) {
  const base::Bytes bytes = base::to_wire(introduce(world, true));
  const auto decode_often = [&] {
    for (int i = 0; i < 5'000; ++i) {
      ASSERT_TRUE(ActivationSink::of(decode(bytes))->is_stopped());
    }
  };
  const std::jthread other{decode_often};
  decode_often();
}

TEST(SelfOfANameAlone, OutlivesItsSystem) {
  ActorRef<Guest> ref;
  {
    testing::TestSystem world;
    ref = introduce(world, false);
    world.advance(3s);
  }
  EXPECT_FALSE(ref);
  EXPECT_EQ(ref.tell(Introduce{}), base::Outcome::stopped);
  EXPECT_FALSE(ref.ask(Introduce{}).get().ok());
}

}  // namespace
}  // namespace troupe::actors

#include "node/sleep/page_pacer.hpp"

#include <cstdint>
#include <string>

#include "node/hosting/testing/bounded_node.hpp"

namespace troupe::node::lone {
namespace {

/// The test plays the actors, which it names by letters.
class PagePacerTest : public BoundedNode {
 protected:
  using Step = actors::PageRequest::Step;

  void tell(char actor, Step step, std::uint64_t kilobytes = 0) {
    system.core().page_gate()({.actor = {static_cast<std::uint64_t>(actor)},
                               .step = step,
                               .bytes = kilobytes << 10U,
                               .go = [this, actor] { granted_ += actor; }});
  }
  /// Who may read within this time.
  std::string granted(base::Duration time = 100ms) {
    run_for(time);
    return std::exchange(granted_, {});
  }

  std::string granted_;
};

TEST_F(PagePacerTest, LetsTheOldestLoadGrowAndSmallOnesPassTheOthers) {
  for (const char actor : {'a', 'b', 'c'}) {
    tell(actor, Step::read, 3'000);
  }
  EXPECT_EQ(granted(), "abc");
  for (const char actor : {'c', 'b', 'a'}) {
    tell(actor, Step::read, 30'000);
  }
  tell('d', Step::read, 1'000);
  EXPECT_EQ(granted(10s), "ad");
  tell('a', Step::decode, 30'000);
  EXPECT_EQ(granted(), "");
  tell('a', Step::leave);
  EXPECT_EQ(granted(), "b");
}

TEST_F(PagePacerTest, BoundsThePagesThatAreUnderWay) {
  for (char actor = 'a'; actor <= 'z'; ++actor) {
    tell(actor, Step::read, 1);
  }
  EXPECT_EQ(granted().size(), PagePacer::reading_max + 1);
  tell('c', Step::leave);
  EXPECT_EQ(granted(), "r");
}

TEST_F(PagePacerTest, WaitsAtTheBoundUntilThereIsRoom) {
  other_megabytes = 100;
  tell('a', Step::read, 1);
  tell('b', Step::read, 1);
  EXPECT_EQ(granted(500ms), "");
  other_megabytes = 50;
  EXPECT_EQ(granted(), "ab");
}

TEST_F(PagePacerTest, LetsAStateLoadThatIsLargerThanTheBound) {
  tell('a', Step::read, 50'000);
  EXPECT_EQ(granted(), "a");
  other_megabytes = 100;
  tell('a', Step::read, 100'000);
  tell('b', Step::read, 1);
  EXPECT_EQ(granted(2 * PagePacer::patience), "a");
  other_megabytes = 200;
  tell('a', Step::read, 200'000);
  EXPECT_EQ(granted(), "a");
}

TEST_F(PagePacerTest, GoesBeyondTheBoundEverSlowerUnlessTheActorsSleepAgain) {
  other_megabytes = 110;
  for (char actor = 'a'; actor <= 'e'; ++actor) {
    tell(actor, Step::read, 10'000);
  }
  EXPECT_EQ(granted(1'500ms), "a");
  tell('a', Step::leave);
  EXPECT_EQ(granted(), "b");
  char leader = 'b';
  for (const auto wait : {1s, 2s, 4s}) {
    other_megabytes += 10;
    tell(leader++, Step::leave);
    EXPECT_EQ(granted(wait - 100ms), "");
    EXPECT_EQ(granted(200ms), std::string{leader});
  }
}

TEST_F(PagePacerTest, PassesALeaderWhoseStartHangs) {
  tell('a', Step::read, 30'000);
  tell('b', Step::read, 30'000);
  tell('a', Step::decode, 30'000);
  EXPECT_EQ(granted(), "a");
  EXPECT_EQ(granted(PagePacer::patience), "b");
}

}  // namespace
}  // namespace troupe::node::lone

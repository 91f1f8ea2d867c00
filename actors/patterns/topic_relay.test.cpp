#include "actors/patterns/topic_relay.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "actors/testing/test_system.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using Counts = std::vector<std::uint64_t>;

constexpr std::uint32_t type = 7;
constexpr std::uint64_t first_series = 100;

/// Ends in order as soon as a relay has joined.
class FirstLife : public Actor {
 public:
  using Protocol = actors::Protocol<TopicRelayHere>;
  void on(const TopicRelayHere& m) {
    const ActorRef<TopicRelay> relay{m.relay};
    (void)relay.tell(TopicJoined{"prices", self(), first_series, {}});
    (void)relay.tell(TopicClosed{"prices", first_series, {}});
    stop();
  }
};

class Reader : public Actor {
 public:
  using Protocol = actors::Protocol<Missed>;
  explicit Reader(Counts* missed) : missed_(missed) {}
  void on(const Missed& m) { missed_->push_back(m.count); }

 private:
  Counts* missed_;
};

/// A relay knows the first life of a topic, and has asked the present one.
class TopicRelayAfterMoves : public ::testing::Test {
 protected:
  TopicRelayAfterMoves() {
    world.host<TopicActor>("topic/*");
    home = world.spawn<FirstLife>();
    topics.subscribe("prices", {world.spawn<Reader>({}, &missed), type, true, [] {}});
    world.run_until_idle();
    home = world.find<TopicActor>("topic/prices");
    world.advance(1100ms);
  }
  void tell_of(const TopicLife& life) {
    EXPECT_EQ(ActorRef<TopicActor>{home}.tell(TopicBefore{life.series, {life}}),
              base::Outcome::accepted);
    world.run_until_idle();
  }
  Counts missed_in_the_end() {
    world.advance(5s);
    return missed;
  }

  const TopicLife first{.series = first_series, .epoch = 2};
  const TopicLife second{.series = 200, .epoch = 3, .numbers = {{type, 5}, {type + 1, 9}}};
  Counts missed;
  testing::TestSystem world;
  AnyRef home;
  Topics topics{world.system(), [this](const std::string&) { return home; }};
};

TEST_F(TopicRelayAfterMoves, CountsALifeThatTellsOfItselfAfterTheRelayHasJoined) {
  tell_of(first);
  tell_of(second);
  tell_of(second);
  EXPECT_EQ(missed_in_the_end(), Counts{5});
}

TEST_F(TopicRelayAfterMoves, CountsALifeOnceThatHasToldOfItselfBefore) {
  tell_of(second);
  tell_of(first);
  tell_of(second);
  EXPECT_EQ(missed_in_the_end(), Counts{5});
}

TEST_F(TopicRelayAfterMoves, MissesNothingOfALifeBeforeTheOneThatItKnew) {
  tell_of(first);
  tell_of({.series = 50, .epoch = 1, .numbers = {{type, 5}}});
  EXPECT_EQ(missed_in_the_end(), Counts{});
}

}  // namespace
}  // namespace troupe::actors

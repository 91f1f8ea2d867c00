#include "actors/mailbox/topic_gaps.hpp"

#include <gtest/gtest.h>

#include "actors/testing/testing.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Bulletin {
  std::string topic;
  std::uint64_t number = 0;
  TROUPE_MESSAGE(Bulletin, topic, number)
};
struct Newsflash {
  static constexpr int priority = 5;
  std::uint64_t number = 0;
  TROUPE_MESSAGE(Newsflash, number)
};
struct Interruption {
  static constexpr int priority = 2;
  bool throws = false;
  TROUPE_MESSAGE(Interruption, throws)
};
using CountsByTopic = std::map<std::string, std::uint64_t>;

/// Expects that what it gets and what it misses add up, at each message.
class GapCounter : public Actor {
 public:
  using Protocol = actors::Protocol<Bulletin, Newsflash, Interruption, Missed>;
  explicit GapCounter(CountsByTopic* heard) : heard_(*heard) {}
  void on_start() override {
    subscribe<Bulletin>("north");
    subscribe<Bulletin>("south");
    subscribe<Newsflash>("flash");
  }
  Task<> on(Bulletin m) {
    EXPECT_EQ(m.number, ++heard_[m.topic]);
    co_await rest();
  }
  Task<> on(Newsflash m) {
    EXPECT_EQ(m.number, ++heard_["flash"]);
    co_await rest();
  }
  Task<> on(Missed m) {
    heard_[m.topic] += m.count;
    co_await rest();
  }
  void on(const Interruption& m) {
    if (m.throws) {
      throw std::runtime_error{"interrupted"};
    }
  }

 private:
  Delay rest() { return delay(random().below(4) * 400ms); }

  CountsByTopic& heard_;
};

TEST(TopicGaps, AreToldInTheirPlaceWhateverTheMailboxDrops) {
  troupe::testing::for_each_seed(100, [](std::uint64_t seed) {
    CountsByTopic heard;
    CountsByTopic published;
    troupe::testing::TestSystem world{{.seed = seed}};
    world.allow_exception("interrupted");
    base::Random random{seed};
    SpawnOptions options;
    options.mailbox_messages_max = static_cast<std::uint32_t>(1 + random.below(6));
    options.overflow = static_cast<Overflow>(random.below(3));
    options.mailbox_by_priority = random.chance(0.5);
    options.keep_mailbox = random.chance(0.5);
    const auto counter = world.spawn<GapCounter>(options, &heard);
    for (int step = 1; step <= 100; ++step) {
      world.advance(random.below(3) * 300ms);
      const std::uint64_t choice = random.below(4);
      const std::string topic = choice == 0 ? "north" : "south";
      if (choice == 3 || step % 40 == 0) {
        (void)counter.tell(Interruption{step % 40 == 0});
      } else if (choice == 2) {
        world.publish("flash", Newsflash{++published["flash"]});
      } else {
        world.publish(topic, Bulletin{topic, ++published[topic]});
      }
    }
    world.advance(1min);
    EXPECT_EQ(heard, published);
  });
}

TEST(TopicGaps, IncludeAMessageThatTheSubscriberCannotRead) {
  CountsByTopic heard;
  troupe::testing::TestSystem world;
  world.spawn<GapCounter>({}, &heard);
  world.run_until_idle();
  EXPECT_EQ(world.system().core().names()->publish_any(
                "flash", Envelope::encoded(BlockKind::message, message_type<Newsflash>.id, 0,
                                           base::to_wire(std::string{"no map"}))),
            base::Outcome::accepted);
  world.publish("flash", Newsflash{2});
  world.advance(1min);
  EXPECT_EQ(heard, (CountsByTopic{{"flash", 2}}));
}

}  // namespace
}  // namespace troupe::actors

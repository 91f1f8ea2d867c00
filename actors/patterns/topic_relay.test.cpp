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

TEST_F(TopicRelayAfterMoves, CountsAnIncarnationThatTellsOfItselfAfterTheRelayHasJoined) {
  tell_of(first);
  tell_of(second);
  tell_of(second);
  EXPECT_EQ(missed_in_the_end(), Counts{5});
}

TEST_F(TopicRelayAfterMoves, CountsAnIncarnationOnceThatHasToldOfItselfBefore) {
  tell_of(second);
  tell_of(first);
  tell_of(second);
  EXPECT_EQ(missed_in_the_end(), Counts{5});
}

TEST_F(TopicRelayAfterMoves, MissesNothingOfAnIncarnationBeforeTheOneThatItKnew) {
  tell_of(first);
  tell_of({.series = 50, .epoch = 1, .numbers = {{type, 5}}});
  EXPECT_EQ(missed_in_the_end(), Counts{});
}

struct Bulletin {
  std::string text;
  TROUPE_MESSAGE(Bulletin, text)
};

/// Takes a second for each bulletin.
class BulletinReader : public Actor {
 public:
  using Protocol = actors::Protocol<Bulletin, Missed>;
  BulletinReader(Counts* sizes, Counts* missed) : sizes_(sizes), missed_(missed) {}
  Task<> on(Bulletin m) {
    sizes_->push_back(m.text.size());
    co_await delay(1s);
  }
  void on(const Missed& m) { missed_->push_back(m.count); }

 private:
  Counts* sizes_;
  Counts* missed_;
};

/// A relay that gets its messages as bytes, as on a node.
class TopicRelayOfLargeMessages : public ::testing::Test {
 protected:
  TopicRelayOfLargeMessages() { world.host<TopicActor>("topic/*"); }
  AnyRef subscribe(SpawnOptions options, bool wants_missed = true) {
    AnyRef reader = world.spawn<BulletinReader>(std::move(options), &sizes, &missed);
    topics.subscribe("news", {reader, message_type<Bulletin>.id, wants_missed, [] {}});
    world.run_until_idle();
    return reader;
  }
  void publish(std::uint32_t shape, const base::Bytes& body) {
    Envelope message =
        Envelope::encoded(BlockKind::message, message_type<Bulletin>.id, shape, body);
    EXPECT_EQ(topics.publish("news", std::move(message)), base::Outcome::accepted);
    world.run_until_idle();
  }
  void publish(std::size_t text_bytes) {
    publish(message_type<Bulletin>.shape(), base::to_wire(Bulletin{std::string(text_bytes, 'x')}));
  }

  Counts sizes;
  Counts missed;
  std::vector<Envelope> left;
  testing::TestSystem world;
  Topics topics{world.system(), [this](const std::string&) -> AnyRef {
                  return world.find<TopicActor>("topic/news");
                }};
};

TEST_F(TopicRelayOfLargeMessages, GivesAllMailboxesOneBody) {
  const auto keep = [this](Envelope&& message) { left.push_back(std::move(message)); };
  const std::vector readers{subscribe({.on_left = keep}), subscribe({.on_left = keep}, false),
                            subscribe({.mailbox_bytes_max = 50'000, .on_left = keep})};
  publish(1);
  publish(10'000);
  for (const AnyRef& reader : readers) {
    world.stop(reader);
  }
  world.run_until_idle();
  ASSERT_EQ(left.size(), readers.size());
  for (const Envelope& message : left) {
    EXPECT_EQ(message->body().data(), left.front()->body().data());
    EXPECT_EQ(message->shape(), message_type<Bulletin>.shape());
    EXPECT_EQ(base::from_wire<Bulletin>(message->body()).value().text.size(), 10'000U);
  }
}

TEST_F(TopicRelayOfLargeMessages, CountsASharedBodyInEachMailbox) {
  subscribe({.mailbox_bytes_max = 25'000});
  subscribe({.mailbox_bytes_max = 25'000, .overflow = Overflow::drop_oldest});
  for (int i = 0; i < 10; ++i) {
    publish(10'000);
  }
  world.advance(10s);
  EXPECT_EQ(sizes, Counts(6, 10'000));
  EXPECT_EQ(missed, (Counts{7, 7}));
}

TEST_F(TopicRelayOfLargeMessages, LetsNoSubscriberReadAListOfAnotherShape) {
  subscribe({});
  subscribe({});
  publish(message_type<Bulletin>.shape() + 1, base::to_wire(Bulletin{std::string(10'000, 'x')}));
  EXPECT_EQ(sizes, Counts{});
  EXPECT_EQ(missed, (Counts{1, 1}));
}

}  // namespace
}  // namespace troupe::actors

#include "actors/patterns/topic.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "actors/system/system_events.hpp"
#include "actors/testing/probe.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using Prices = std::vector<std::int64_t>;

struct Price {
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Price, cents)
};
struct Closed {
  std::string market;
  ActorRef<Protocol<Price>> broker;
  TROUPE_MESSAGE(Closed, market, broker)
};
struct Break {
  TROUPE_MESSAGE(Break)
};

struct Seen {
  Prices prices;
  std::vector<std::string> closed;
  std::vector<Missed> missed;
};

class Listener : public Actor {
 public:
  using Protocol = actors::Protocol<Price, Closed, Missed, Break>;
  explicit Listener(std::shared_ptr<Seen> seen) : seen_(std::move(seen)) {}
  void on_start() override {
    subscribe<Price>("prices");
    subscribe<Closed>("prices");
    subscribe<Price>("prices");
  }
  void on(const Price& m) { seen_->prices.push_back(m.cents); }
  void on(const Closed& m) {
    seen_->closed.push_back(m.market);
    (void)m.broker.tell(Price{0});
  }
  void on(const Missed& m) { seen_->missed.push_back(m); }
  void on(const Break&) { throw std::runtime_error{"broken"}; }

 private:
  std::shared_ptr<Seen> seen_;
};

/// Takes a second for each price.
class SlowListener : public Actor {
 public:
  using Protocol = actors::Protocol<Price, Missed>;
  explicit SlowListener(std::shared_ptr<Seen> seen) : seen_(std::move(seen)) {}
  void on_start() override { subscribe<Price>("prices"); }
  Task<> on(Price m) {
    seen_->prices.push_back(m.cents);
    co_await delay(1s);
  }
  void on(const Missed& m) { seen_->missed.push_back(m); }

 private:
  std::shared_ptr<Seen> seen_;
};

class TopicTest : public ::testing::Test {
 protected:
  void publish(std::int64_t first, std::int64_t last) {
    for (std::int64_t cents = first; cents <= last; ++cents) {
      world.publish("prices", Price{cents});
      world.run_until_idle();
    }
  }
  [[nodiscard]] std::uint64_t dead(base::Outcome reason) {
    return world.system().ledger().dead[static_cast<std::size_t>(reason)];
  }

  std::shared_ptr<Seen> seen = std::make_shared<Seen>();
  testing::TestSystem world;
};

TEST_F(TopicTest, GivesEachSubscriberEachMessageOnceAndInOrder) {
  const auto other = std::make_shared<Seen>();
  publish(0, 0);
  world.spawn<Listener>({}, seen);
  world.spawn<Listener>({}, other);
  world.run_until_idle();
  publish(1, 3);
  EXPECT_EQ(seen->prices, (Prices{1, 2, 3}));
  EXPECT_EQ(other->prices, seen->prices);
}

TEST_F(TopicTest, GivesByType) {
  testing::Probe probe = world.probe();
  probe.subscribe<Closed>("prices");
  world.spawn<Listener>({}, seen);
  world.run_until_idle();
  world.publish("prices", Price{5});
  world.publish("prices", Closed{"Tokyo", probe.as<Protocol<Price>>()});
  world.publish("prices", Break{});  // nobody has subscribed to these
  world.publish("news", Closed{"Paris", {}});
  EXPECT_EQ(probe.expect<Closed>().market, "Tokyo");
  EXPECT_EQ(probe.expect<Price>().cents, 0);
  probe.expect_none();
  EXPECT_EQ(seen->prices, (Prices{5}));
  EXPECT_EQ(seen->closed, (std::vector<std::string>{"Tokyo"}));
}

/// Tells its host that it listens, in the handler after the one that subscribes.
class Newcomer : public Actor {
 public:
  using Protocol = actors::Protocol<Price, Break>;
  explicit Newcomer(AnyRef host) : host_(host) {}
  void on_start() override {
    (void)self_as<Newcomer>().tell(Break{});
    subscribe<Price>("prices");
  }
  void on(const Break&) { (void)ActorRef<actors::Protocol<Break>>{host_}.tell(Break{}); }
  void on(const Price& m) { (void)ActorRef<actors::Protocol<Price>>{host_}.tell(m); }

 private:
  AnyRef host_;
};
class Host : public Actor {
 public:
  using Protocol = actors::Protocol<Price, Break>;
  explicit Host(std::shared_ptr<Seen> seen) : seen_(std::move(seen)) {}
  void on(const Break&) { (void)publish("prices", Price{7}); }
  void on(const Price& m) { seen_->prices.push_back(m.cents); }

 private:
  std::shared_ptr<Seen> seen_;
};

TEST(TopicSeeds, KnowASubscriberBeforeItsNextHandler) {
  testing::for_each_seed(100, [](std::uint64_t seed) {
    const auto seen = std::make_shared<Seen>();
    testing::TestSystem world{{.seed = seed}};
    const auto host = world.spawn<Host>({}, seen);
    world.spawn<Newcomer>({}, AnyRef{host});
    world.run_until_idle();
    EXPECT_EQ(seen->prices, (Prices{7}));
  });
}

TEST_F(TopicTest, RefusesSubscribersThatDoNotUnderstandTheMessage) {
  world.allow_exception("wants this message in the Protocol");
  struct Deaf : Actor {
    using Protocol = actors::Protocol<Break>;
    void on(const Break&) { subscribe<Price>("prices"); }
  };
  const auto deaf = world.spawn<Deaf>({.restart = {.restart = Restart::temporary}});
  EXPECT_EQ(world.ask(deaf, Break{}).error().reason,
            "the actor crashed: subscribe<Price>() wants this message in the Protocol of Deaf");
}

TEST_F(TopicTest, LetsASlowSubscriberMissAndTellsIt) {
  const auto fast = std::make_shared<Seen>();
  world.spawn<SlowListener>({.mailbox_messages_max = 2}, seen);
  world.spawn<Listener>({}, fast);
  world.run_until_idle();
  publish(1, 6);  // one in hand, two in the mailbox
  EXPECT_EQ(fast->prices.size(), 6U);
  EXPECT_TRUE(fast->missed.empty());
  world.advance(5s);
  publish(7, 7);
  world.advance(5s);
  EXPECT_EQ(seen->prices, (Prices{1, 2, 3, 7}));
  ASSERT_EQ(seen->missed.size(), 1U);
  EXPECT_EQ(seen->missed[0].topic, "prices");
  EXPECT_EQ(seen->missed[0].count, 3U);
  EXPECT_EQ(dead(base::Outcome::mailbox_full), 3U);
}

TEST_F(TopicTest, TellsOfAGapInThePlaceOfTheNextMessage) {
  world.spawn<SlowListener>({.mailbox_messages_max = 1}, seen);
  world.run_until_idle();
  publish(1, 5);  // one in hand, one in the mailbox
  for (std::int64_t cents = 6; cents <= 10; ++cents) {
    world.advance(2s);
    publish(cents, cents);
  }
  world.advance(2s);
  EXPECT_EQ(seen->prices, (Prices{1, 2, 6, 7, 8, 9, 10}));
  ASSERT_EQ(seen->missed.size(), 1U);
  EXPECT_EQ(seen->missed[0].count, 3U);
}

struct Headline {
  static constexpr int priority = 5;
  std::int64_t number = 0;
  std::string text;
  TROUPE_MESSAGE(Headline, number, text)
};

/// Takes 100 ms for each headline. Notes its number, and the count of a gap below 0.
class NewsReader : public Actor {
 public:
  using Protocol = actors::Protocol<Headline, Missed>;
  explicit NewsReader(std::vector<std::int64_t>* lines) : lines_(lines) {}
  void on_start() override { subscribe<Headline>("news"); }
  Task<> on(Headline m) {
    lines_->push_back(m.number);
    co_await delay(100ms);
    if (m.text == "bad") {
      throw std::runtime_error{"bad news"};
    }
  }
  void on(const Missed& m) { lines_->push_back(-static_cast<std::int64_t>(m.count)); }

 private:
  std::vector<std::int64_t>* lines_;
};

class MessageAfterAGap : public ::testing::Test {
 protected:
  using Lines = std::vector<std::int64_t>;
  using Texts = std::vector<std::string>;

  void publish(int count, const std::string& text = {}) {
    for (; count > 0; --count) {
      world.run_until_idle();
      world.publish("news", Headline{++last, text});
    }
    world.run_until_idle();
  }
  /// The reader handles 3, which has this text. It has missed 4 and 5, and 6 is in its mailbox.
  AnyRef lagging_reader(SpawnOptions options, const std::string& text = {}) {
    options.mailbox_messages_max = 2;
    AnyRef reader = world.spawn<NewsReader>(std::move(options), &lines);
    publish(2);
    publish(3, text);
    world.advance(250ms);
    publish(1);
    return reader;
  }
  Texts dead_letters(base::Outcome reason) {
    Texts names;
    for (const DeadLetter& letter : world.system().recent_dead_letters()) {
      if (letter.reason == reason) {
        names.push_back(letter.message);
      }
    }
    return names;
  }

  std::int64_t last = 0;
  Lines lines;
  testing::TestSystem world;
};

TEST_F(MessageAfterAGap, KeepsItsPriority) {
  lagging_reader({.mailbox_by_priority = true});
  publish(1);
  world.advance(5s);
  EXPECT_EQ(lines, (Lines{1, 2, 3, -2, 6, 7}));
}

TEST_F(MessageAfterAGap, KeepsItsSize) {
  world.spawn<NewsReader>({.mailbox_bytes_max = 15'000}, &lines);
  publish(10, std::string(10'000, 'x'));
  world.advance(5s);
  EXPECT_EQ(lines, (Lines{1, 2, -8}));
}

TEST_F(MessageAfterAGap, SurvivesARestart) {
  world.allow_exception("bad news");
  lagging_reader({}, "bad");
  world.advance(5s);
  EXPECT_EQ(lines, (Lines{1, 2, 3, -2, 6}));
}

TEST_F(MessageAfterAGap, IsADeadLetterByItsNameAfterARestartWithoutTheMailbox) {
  world.allow_exception("bad news");
  lagging_reader({.keep_mailbox = false}, "bad");
  world.advance(5s);
  EXPECT_EQ(dead_letters(base::Outcome::stopped), (Texts{"Missed", "Headline"}));
}

TEST_F(MessageAfterAGap, IsADeadLetterByItsNameIfItMakesRoom) {
  world.spawn<NewsReader>({.mailbox_bytes_max = 15'000, .overflow = Overflow::drop_oldest}, &lines);
  publish(1);
  publish(1, std::string(20'000, 'x'));
  publish(2, std::string(10'000, 'x'));
  EXPECT_EQ(dead_letters(base::Outcome::mailbox_full), (Texts{"Headline", "Missed", "Headline"}));
}

TEST_F(MessageAfterAGap, IsLeftBehindItsNotice) {
  std::vector<std::uint32_t> left;
  world.stop(
      lagging_reader({.on_left = [&](Envelope&& message) { left.push_back(message->type_id); }}));
  world.run_until_idle();
  EXPECT_EQ(left, (std::vector{message_type<Missed>.id, message_type<Headline>.id}));
}

TEST_F(TopicTest, ForgetsSubscribersThatEnd) {
  const auto listener = world.spawn<Listener>({}, seen);
  world.run_until_idle();
  world.stop(listener);
  publish(1, 1);
  EXPECT_EQ(dead(base::Outcome::stopped), 0U);
}

TEST_F(TopicTest, KeepsASubscriberThatRestarts) {
  world.allow_exception("broken");
  const auto listener = world.spawn<Listener>({}, seen);
  EXPECT_FALSE(world.ask(listener, Break{}).ok());
  world.advance(1s);
  publish(1, 1);
  EXPECT_EQ(seen->prices, (Prices{1}));
}

/// Now fast, now slow. Adds up what it gets and what it misses.
class Moody : public Actor {
 public:
  using Protocol = actors::Protocol<Price, Missed>;
  explicit Moody(std::int64_t* heard) : heard_(heard) {}
  void on_start() override { subscribe<Price>("prices"); }
  Task<> on(Price m) {
    EXPECT_EQ(m.cents, ++*heard_);
    co_await delay(std::chrono::milliseconds{random().below(4)});
  }
  Task<> on(Missed m) {
    *heard_ += static_cast<std::int64_t>(m.count);
    co_await delay(std::chrono::milliseconds{random().below(2)});
  }

 private:
  std::int64_t* heard_;
};

TEST(TopicRandom, EachGetsItsMessagesInOrderAndHearsOfEveryGap) {
  testing::for_each_seed(100, [](std::uint64_t seed) {
    std::vector<std::int64_t> heard(4);
    testing::TestSystem world{{.seed = seed}};
    base::Random random{seed};
    std::uint32_t room = 0;
    for (std::int64_t& one : heard) {
      world.spawn<Moody>({.mailbox_messages_max = ++room}, &one);
    }
    world.run_until_idle();
    for (std::int64_t published = 1; published <= 100; ++published) {
      world.publish("prices", Price{published});
      for (std::uint64_t steps = random.below(6); steps > 0; --steps) {
        world.step();
      }
      world.advance(std::chrono::milliseconds{random.below(3)});
    }
    world.advance(1s);
    world.publish("prices", Price{101});
    world.advance(1s);
    EXPECT_EQ(heard, std::vector<std::int64_t>(4, 101));
  });
}

class Fragile : public Actor {
 public:
  using Protocol = actors::Protocol<Break>;
  void on(const Break&) { throw std::runtime_error{"broken"}; }
};

/// Writes down what the system tells.
class Chronicler : public Actor {
 public:
  using Protocol = actors::Protocol<ActorFailed, ActorGivenUp, MessageLost>;
  explicit Chronicler(std::shared_ptr<std::vector<std::string>> lines) : lines_(std::move(lines)) {}
  void on_start() override {
    subscribe<ActorFailed>("system/events");
    subscribe<ActorGivenUp>("system/events");
    subscribe<MessageLost>("system/events");
  }
  void on(const ActorFailed& m) { lines_->push_back(m.actor + " failed: " + m.text); }
  void on(const ActorGivenUp& m) { lines_->push_back(m.actor + " is given up"); }
  void on(const MessageLost& m) {
    lines_->push_back("lost " + m.message + ", " + std::string{base::to_string(m.reason)});
  }

 private:
  std::shared_ptr<std::vector<std::string>> lines_;
};

TEST(SystemEvents, TellOfFailuresAndLosses) {
  testing::TestSystem world;
  world.allow_exception("broken");
  const auto lines = std::make_shared<std::vector<std::string>>();
  world.spawn<Chronicler>({}, lines);
  world.run_until_idle();
  const auto fragile = world.spawn<Fragile>({.name = "vase", .restart = {.restarts_max = 0}});
  EXPECT_EQ(fragile.tell(Break{}), base::Outcome::accepted);
  world.run_until_idle();
  EXPECT_EQ(fragile.tell(Break{}), base::Outcome::stopped);
  world.run_until_idle();
  EXPECT_EQ(*lines, (std::vector<std::string>{"vase failed: broken", "vase is given up",
                                              "lost Break, stopped"}));
}

TEST(SystemEvents, DoNotBreedWhereNobodyHasRoom) {
  testing::TestSystem world;
  struct Deaf : Actor {
    using Protocol = actors::Protocol<MessageLost>;
    void on_start() override { subscribe<MessageLost>("system/events"); }
    Task<> on(MessageLost) { co_await delay(1h); }
  };
  world.spawn<Deaf>({.mailbox_messages_max = 1});
  const auto gone = world.spawn<Fragile>();
  world.stop(gone);
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(gone.tell(Break{}), base::Outcome::stopped);
  }
  world.run_until_idle();
  EXPECT_LT(world.system().recent_dead_letters().size(), 20U);
}

/// Takes a millisecond for each price.
class Viewer : public Actor {
 public:
  using Protocol = actors::Protocol<Price, MessageLost>;
  explicit Viewer(std::shared_ptr<Seen> seen) : seen_(std::move(seen)) {}
  void on_start() override {
    subscribe<Price>("prices");
    subscribe<MessageLost>("system/events");
  }
  Task<> on(Price m) {
    seen_->prices.push_back(m.cents);
    co_await delay(1ms);
  }
  void on(const MessageLost& m) { seen_->closed.push_back(m.message); }

 private:
  std::shared_ptr<Seen> seen_;
};

TEST_F(TopicTest, ASubscriberThatDropsOneDoesNotDropTheOthersToHearOfIt) {
  constexpr std::int64_t room = 100;
  world.spawn<Viewer>({.mailbox_messages_max = room, .overflow = Overflow::drop_oldest}, seen);
  world.run_until_idle();
  publish(1, room + 2);  // one is in its hands
  world.advance(1s);
  EXPECT_EQ(seen->prices.size(), static_cast<std::size_t>(room));  // one made room for news
  EXPECT_EQ(seen->closed, (std::vector<std::string>{"Price"}));
}

}  // namespace
}  // namespace troupe::actors

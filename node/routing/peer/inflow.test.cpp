#include "node/routing/peer/inflow.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/cell/actor_cell.hpp"
#include "actors/testing/testing.hpp"
#include "base/random.hpp"
#include "node/routing/name_directory.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using actors::Envelope;
using base::Credit;
using base::Outcome;
using testing::TestSystem;

struct Note {
  std::int64_t sender = 0;
  std::int64_t number = 0;
  std::string text;
  TROUPE_MESSAGE(Note, sender, number, text)
};
/// Keeps the reader from its mailbox for this time.
struct Hold {
  std::int64_t milliseconds = 1'000;
  TROUPE_MESSAGE(Hold, milliseconds)
};

/// Of each sender: how many notes were handled.
using Handled = std::map<std::int64_t, std::int64_t>;

class Reader : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Note, Hold>;
  explicit Reader(std::shared_ptr<Handled> handled) : handled_(std::move(handled)) {}
  void on(const Note& m) { EXPECT_EQ(m.number, (*handled_)[m.sender]++); }
  actors::Task<> on(Hold m) { co_await delay(std::chrono::milliseconds{m.milliseconds}); }

 private:
  std::shared_ptr<Handled> handled_;
};

/// Another node: sends as much as its credit allows. Records and credits take their time.
class Peer {
 public:
  Peer(actors::SystemCore& to, std::int64_t number)
      : number_(number),
        system_(to),
        names(to),
        inflow(std::make_shared<Inflow>(to, names,
                                        [this](const Credit& told) { credits.push_back(told); })) {}
  ~Peer() { inflow->lose(); }
  Peer(const Peer&) = delete;
  Peer& operator=(const Peer&) = delete;

  struct Flow {
    std::uint32_t sent = 0;
    std::uint32_t total = base::first_credit;
    std::uint32_t arrived = 0;
  };

  /// Returns false if there is no credit.
  bool tell(base::ActorId actor, std::size_t text_bytes = 0) {
    Flow& flow = flows[actor.value];
    if (static_cast<std::int32_t>(flow.total - flow.sent) <= 0) {
      return false;
    }
    const Envelope note =
        Envelope::of(actors::BlockKind::message, actors::message_type<Note>,
                     Note{number_, accepted[actor.value]++, std::string(text_bytes, 'x')});
    base::Bytes body;
    encode_body(*note, body, false);
    flow.sent += base::places_for(body.size());
    Envelope message =
        Envelope::encoded(actors::BlockKind::message, note->type_id, note->type->shape(), body);
    message->target = actor;
    records.push_back({actor, std::move(message)});
    return true;
  }
  /// The next record reaches the actors' node.
  bool arrive() {
    if (records.empty()) {
      return false;
    }
    auto [actor, message] = std::move(records.front());
    records.pop_front();
    if (!message) {
      inflow->done(actor.value);
      return true;
    }
    if (const auto flow = flows.find(actor.value); flow != flows.end()) {
      flow->second.arrived += base::places_for(message->body().size());
    }
    last_outcome = inflow->deliver(std::move(message));
    if (last_outcome != Outcome::accepted) {
      system_.reject(message, last_outcome);
    }
    return true;
  }
  /// The next credit reaches the peer.
  bool hear() {
    if (credits.empty()) {
      return false;
    }
    const Credit told = credits.front();
    credits.pop_front();
    const auto flow = flows.find(told.target);
    if (flow == flows.end()) {
      return true;
    }
    if (told.outcome == 0) {
      if (static_cast<std::int32_t>(told.total - flow->second.total) > 0) {
        flow->second.total = told.total;
      }
    } else if (told.outcome != Credit::idle || flow->second.sent == told.total) {
      flows.erase(flow);
      records.emplace_back(base::ActorId{told.target}, Envelope{});
    }
    return true;
  }

  std::deque<std::pair<base::ActorId, Envelope>> records;  ///< without an envelope: `done`
  std::deque<Credit> credits;
  std::map<std::uint64_t, Flow> flows;
  std::map<std::uint64_t, std::int64_t> accepted;
  Outcome last_outcome = Outcome::accepted;

 private:
  const std::int64_t number_;
  actors::SystemCore& system_;

 public:
  NameDirectory names;
  const std::shared_ptr<Inflow> inflow;
};

class InflowTest : public ::testing::Test {
 protected:
  actors::ActorRef<Reader> reader(std::uint32_t messages_max) {
    return system.spawn<Reader>({.mailbox_messages_max = messages_max}, handled);
  }
  void hold(const actors::ActorRef<Reader>& reader) {
    EXPECT_EQ(reader.tell(Hold{}), Outcome::accepted);
    system.run_until_idle();
  }
  /// Sends without pause, and returns how many messages were accepted.
  int flood(Peer& from, const actors::ActorRef<Reader>& to) {
    int sent = 0;
    while (from.tell(to.id())) {
      ++sent;
      while (from.arrive() || from.hear()) {
      }
    }
    return sent;
  }

  TestSystem system;
  const std::shared_ptr<Handled> handled = std::make_shared<Handled>();
};

TEST_F(InflowTest, GivesMoreCreditBeforeItIsUsedUp) {
  const auto fast = reader(10'000);
  Peer peer{system.system().core(), 1};
  std::size_t credits = 0;
  for (int i = 0; i < 100'000; ++i) {
    ASSERT_TRUE(peer.tell(fast.id())) << i;
    (void)peer.arrive();
    if (i % 8 == 0) {
      system.run_until_idle();
    }
    credits += peer.credits.size();
    while (peer.hear()) {
    }
  }
  system.run_until_idle();
  EXPECT_EQ((*handled)[1], 100'000);
  EXPECT_LT(credits, 100U);
}

TEST_F(InflowTest, StopsOnlyTheSendersToASlowActor) {
  const auto slow = reader(100);
  const auto fast = reader(100);
  Peer peer{system.system().core(), 1};
  hold(slow);
  const int stuck = flood(peer, slow);
  EXPECT_GE(stuck, 100);
  EXPECT_LE(stuck, 100 + static_cast<int>(base::first_credit));
  Peer other{system.system().core(), 2};
  for (int i = 0; i < 1'000; ++i) {
    ASSERT_TRUE(other.tell(fast.id()));
    while (other.arrive() || other.hear()) {
    }
    system.run_until_idle();
  }
  EXPECT_EQ((*handled)[2], 1'000);
  system.advance(1s);
  EXPECT_EQ((*handled)[1], stuck);
  EXPECT_TRUE(peer.hear());
  EXPECT_GT(flood(peer, slow), 0);
  system.run_until_idle();
}

TEST_F(InflowTest, EndsIdleFlows) {
  const auto target = reader(100);
  Peer peer{system.system().core(), 1};
  EXPECT_TRUE(peer.tell(target.id()));
  EXPECT_TRUE(peer.arrive());
  EXPECT_EQ(peer.inflow->size(), 1U);
  system.advance(2 * Inflow::idle_time);
  ASSERT_EQ(peer.credits, (std::deque<Credit>{{target.id().value, 1, Credit::idle}}));
  // The answer and another message cross.
  EXPECT_TRUE(peer.tell(target.id()));
  EXPECT_TRUE(peer.hear());
  EXPECT_EQ(peer.records.size(), 1U);
  EXPECT_TRUE(peer.arrive());
  system.advance(3 * Inflow::idle_time);
  EXPECT_TRUE(peer.hear());
  EXPECT_TRUE(peer.arrive());
  EXPECT_EQ(peer.inflow->size(), 0U);
  EXPECT_TRUE(peer.flows.empty());
  system.run_until_idle();
  EXPECT_EQ((*handled)[1], 2);
}

TEST_F(InflowTest, DoesNotLetAStuckMailboxGrowForEver) {
  const auto stuck = reader(10);
  EXPECT_EQ(stuck.tell(Hold{.milliseconds = 3'600'000}), Outcome::accepted);
  system.run_until_idle();
  Peer peer{system.system().core(), 1};
  int sent = 0;
  for (int i = 0; i < 100; ++i) {
    for (int k = 0; k < 3; ++k) {
      sent += peer.tell(stuck.id()) ? 1 : 0;
    }
    while (peer.arrive() || peer.hear()) {
    }
    system.advance(3 * Inflow::idle_time);
  }
  EXPECT_LE(sent, 10 + static_cast<int>(base::first_credit));
  system.advance(1h);
}

TEST_F(InflowTest, SaysThatAnActorHasEnded) {
  const auto target = reader(10'000);
  Peer peer{system.system().core(), 1};
  for (int i = 0; i < 600; ++i) {
    EXPECT_TRUE(peer.tell(target.id()));
  }
  while (peer.records.size() > 1) {
    EXPECT_TRUE(peer.arrive());
  }
  system.run_until_idle();
  system.stop(target);
  ASSERT_EQ(peer.credits.size(), 2U);
  EXPECT_EQ(peer.credits.back().outcome, static_cast<std::uint32_t>(Outcome::stopped));
  EXPECT_TRUE(peer.arrive());
  EXPECT_EQ(peer.last_outcome, Outcome::stopped);
  EXPECT_EQ(peer.credits.size(), 2U);
  while (peer.hear() || peer.arrive()) {
  }
  EXPECT_EQ(peer.inflow->size(), 0U);

  const base::ActorId nobody{std::uint64_t{7} << 32U | 4'000'000U};
  EXPECT_TRUE(peer.tell(nobody));
  EXPECT_TRUE(peer.arrive());
  ASSERT_EQ(peer.credits.size(), 1U);
  EXPECT_EQ(peer.credits.back().outcome, static_cast<std::uint32_t>(Outcome::no_such_actor));
}

TEST_F(InflowTest, FreesThePlacesOfALostNode) {
  const auto target = reader(2'000);
  hold(target);
  {
    Peer lost{system.system().core(), 1};
    for (int i = 0; i < 600; ++i) {
      EXPECT_TRUE(lost.tell(target.id()));
      EXPECT_TRUE(lost.arrive());
    }
    EXPECT_EQ(lost.credits.size(), 1U);
  }
  int accepted = 0;
  while (target.tell(Note{2, accepted, {}}) == Outcome::accepted) {
    ++accepted;
  }
  EXPECT_EQ(accepted, 1'400);
  system.advance(1s);
}

/// Messages for a name. Its actor starts when the first one comes, and ends when it is told to.
class InflowToAName : public InflowTest, public NameStarter {
 protected:
  [[nodiscard]] Outcome check_start(const std::string&) const override { return Outcome::accepted; }
  void start_for_message(const std::string&) override { ++starts; }

  /// Sends notes until there is no credit, and returns how many.
  int flood(int count_max) {
    int sent = 0;
    while (sent<count_max&& static_cast<std::int32_t>(total - filled)> 0) {
      const Note note{1, number++, {}};
      Envelope message =
          Envelope::encoded(actors::BlockKind::message, actors::message_type<Note>.id,
                            actors::message_type<Note>.shape(), base::to_wire(note));
      message->is_accepted = true;
      filled += base::places_for(message->body().size());
      EXPECT_EQ(inflow->deliver(std::move(message), "name"), Outcome::accepted);
      ++sent;
    }
    return sent;
  }
  void ask() {
    Envelope message =
        Envelope::encoded(actors::BlockKind::message, actors::message_type<Note>.id,
                          actors::message_type<Note>.shape(), base::to_wire(Note{1, number++, {}}));
    actors::PendingRequests& requests = system.system().core().requests();
    const base::ActorId request = requests.open(base::time_never);
    requests.call_when_ready(request, [this](Envelope&& answer) {
      replies += answer->kind == actors::BlockKind::reply ? 1 : 0;
    });
    message->set_reply({&requests, request});
    ++filled;
    EXPECT_EQ(inflow->deliver(std::move(message), "name"), Outcome::accepted);
    system.run_until_idle();
  }
  void start() {
    actors::SpawnOptions options{.mailbox_messages_max = 10};
    options.on_left = [this](Envelope&& message) {
      (void)names.deliver("name", std::move(message), NameDirectory::Origin::former_holder);
    };
    holder = system.spawn<Reader>(std::move(options), handled);
    names.bind("name", holder);
  }

  NameDirectory names{system.system().core(), this};
  std::uint32_t filled = 0;
  std::uint32_t total = base::first_credit;
  std::int64_t number = 0;
  int starts = 0;
  std::uint32_t replies = 0;
  Credit last_told;
  actors::ActorRef<Reader> holder;
  const std::shared_ptr<Inflow> inflow =
      std::make_shared<Inflow>(system.system().core(), names, [this](const Credit& told) {
        EXPECT_EQ(told.target, base::flow_of_name("name"));
        total = told.outcome == 0 ? told.total : total;
        last_told = told;
      });
};

/// Keeps the messages that it gets.
class Collector : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Hold>;
  explicit Collector(std::vector<Envelope>* all) : all_(all) {}
  void on(const Hold&) {}
  void on_unhandled(Envelope&& message) { all_->push_back(std::move(message)); }

 private:
  std::vector<Envelope>* all_;
};

TEST_F(InflowToAName, LetsTheMailboxesOfMovedSubscribersShareTheirBodies) {
  std::vector<Envelope> collected;
  const base::Bytes body = base::to_wire_by_name(Note{1, 2, std::string(10'000, 'x')});
  const auto to_many = std::make_shared<Inflow>(system.system().core(), names, [](const Credit&) {});
  const auto pass_on_to = [&](const char* name) {
    Envelope message =
        Envelope::encoded(actors::BlockKind::message, actors::message_type<Note>.id, 0, body);
    message->by_name = message->is_accepted = true;
    EXPECT_EQ(to_many->deliver(std::move(message), name), Outcome::accepted);
  };
  names.set_ready();
  pass_on_to("early");  // it waits for its actor
  for (const char* name : {"early", "late"}) {
    names.bind(name, system.spawn<Collector>({}, &collected));
  }
  pass_on_to("late");
  system.advance(10ms);
  to_many->lose();
  ASSERT_EQ(collected.size(), 2U);
  EXPECT_EQ(collected[0]->body().data(), collected[1]->body().data());
  EXPECT_EQ(base::as_text(collected[0]->body()), base::as_text(body));
}

TEST_F(InflowToAName, EndsTheFlowOfAFewAsksWhenItIsIdle) {
  names.set_ready();
  start();
  ask();
  ask();
  system.advance(Inflow::idle_time);
  EXPECT_EQ(last_told, Credit{});
  system.advance(Inflow::idle_time);
  EXPECT_EQ(last_told, (Credit{base::flow_of_name("name"), 2, Credit::idle}));
  ask();  // it crosses the credit
  system.advance(2 * Inflow::idle_time);
  EXPECT_EQ(last_told, (Credit{base::flow_of_name("name"), 3, Credit::idle}));
  EXPECT_EQ(inflow->size(), 1U);
  inflow->done(last_told.target);
  EXPECT_EQ(inflow->size(), 0U);
  EXPECT_EQ(replies, 3U);
}

TEST_F(InflowToAName, LooksOnceAtAFlowThatBeginsAgainRightAfterItsEnd) {
  names.set_ready();
  start();
  for (int life = 0; life < 20; ++life) {
    ask();
    system.advance(Inflow::idle_time);
    ASSERT_EQ(last_told, Credit{}) << "life " << life;
    system.advance(Inflow::idle_time);
    ASSERT_EQ(std::exchange(last_told, {}).outcome, Credit::idle);
    inflow->done(base::flow_of_name("name"));
  }
  EXPECT_EQ(inflow->size(), 0U);
}

TEST_F(InflowToAName, CountsTheFirstAsksWhenMoreOrOtherMessagesFollow) {
  names.set_ready();
  for (const std::uint32_t asks : {3U, 2 * BriefFlows::places_max}) {
    filled = 0;
    for (std::uint32_t i = 0; i < asks; ++i) {
      ask();
    }
    if (!holder) {
      EXPECT_EQ(starts, 1);
      start();
    }
    EXPECT_EQ(flood(2), 2);
    EXPECT_EQ(inflow->size(), 1U);
    system.advance(2 * Inflow::idle_time);
    EXPECT_EQ(last_told, (Credit{base::flow_of_name("name"), asks + 2, Credit::idle}));
    inflow->done(last_told.target);
  }
  EXPECT_EQ((*handled)[1], number);
  EXPECT_EQ(replies, 3 + 2 * BriefFlows::places_max);
}

TEST_F(InflowToAName, LosesNothingWhileTheActorSleepsOrStarts) {
  names.set_ready();
  int sent = flood(3'000);
  EXPECT_EQ(sent, 3'000);
  EXPECT_EQ(starts, 1);
  start();
  sent += flood(100'000);
  system.run_until_idle();
  for (int life = 0; life < 5; ++life) {
    sent += flood(500);
    (void)system.step();
    system.stop(holder);
    names.release("name");
    sent += flood(500);
    start();
    sent += flood(500);
    system.advance(2s);
  }
  system.run_until_idle();
  EXPECT_EQ((*handled)[1], sent);
  EXPECT_GT(flood(10), 0);
  system.run_until_idle();
  inflow->lose();
}

/// Some peers, each with a lane of its own, and some actors that are slow at times.
class Crowd {
 public:
  explicit Crowd(std::uint64_t seed) : random_(seed), system{{.seed = seed}} {
    for (int i = 0; i < 3; ++i) {
      const auto messages_max = static_cast<std::uint32_t>(
          std::vector<std::uint64_t>{1, 2, 10, 100, 5'000}[random_.below(5)]);
      const std::size_t bytes_max = random_.chance(0.2) ? 100'000 : 0;
      readers_.push_back(system.spawn<Reader>(
          {.mailbox_messages_max = messages_max, .mailbox_bytes_max = bytes_max},
          handled_.emplace_back(std::make_shared<Handled>())));
      peers_.push_back(std::make_unique<Peer>(system.system().core(), i));
    }
  }

  void step() {
    Peer& peer = *peers_[random_.below(3)];
    const actors::ActorRef<Reader>& reader = readers_[random_.below(3)];
    switch (random_.below(9)) {
      case 0:
      case 1:
        for (std::uint64_t i = random_.below(100); i != 0; --i) {
          (void)peer.tell(reader.id(), random_.chance(0.05) ? random_.below(20'000) : 0);
        }
        return;
      case 2:
      case 3:
        for (std::uint64_t i = random_.below(100); i != 0 && peer.arrive(); --i) {
          EXPECT_EQ(peer.last_outcome, Outcome::accepted);
        }
        return;
      case 4:
      case 5: (void)peer.hear(); return;
      case 6: (void)system.step(); return;
      case 7:
        if (random_.chance(0.1)) {
          (void)reader.tell(Hold{static_cast<std::int64_t>(random_.below(3'000))});
        }
        return;
      case 8: system.advance(std::chrono::milliseconds{random_.below(300)}); return;
      default: return;
    }
  }

  void check() const {
    for (const auto& reader : readers_) {
      const actors::ActorCell& cell = *reader.sink()->local_cell();
      std::int64_t reserved = 0;
      for (const auto& peer : peers_) {
        if (const auto flow = peer->flows.find(reader.id().value); flow != peer->flows.end()) {
          reserved += std::max<std::int64_t>(
              0, static_cast<std::int32_t>(flow->second.total - flow->second.arrived -
                                           base::first_credit));
        }
      }
      ASSERT_LE(reserved, (cell.queued_max() + 1) / 2);
      // And a large message of each.
      ASSERT_LE(cell.queued(), cell.queued_max() + 3 * (base::first_credit + 1));
    }
  }

  /// Everything that was accepted is handled.
  void finish() {
    for (int i = 0; i < 100; ++i) {
      for (const auto& peer : peers_) {
        while (peer->arrive() || peer->hear()) {
        }
      }
      system.advance(3s);
    }
    for (std::size_t reader = 0; reader < 3; ++reader) {
      for (std::size_t peer = 0; peer < 3; ++peer) {
        EXPECT_EQ((*handled_[reader])[static_cast<std::int64_t>(peer)],
                  peers_[peer]->accepted[readers_[reader].id().value]);
      }
    }
    for (const auto& peer : peers_) {
      EXPECT_EQ(peer->inflow->size(), 0U);
      EXPECT_TRUE(peer->tell(readers_[0].id()));
      EXPECT_TRUE(peer->arrive());
    }
    system.run_until_idle();
  }

 private:
  base::Random random_;
  std::vector<std::shared_ptr<Handled>> handled_;
  std::vector<actors::ActorRef<Reader>> readers_;

 public:
  TestSystem system;

 private:
  std::vector<std::unique_ptr<Peer>> peers_;
};

TEST(InflowRandomly, DeliversWhatWasAcceptedAndKeepsItsBounds) {
  for (std::uint64_t seed = testing::seed_or(1), last = seed + 30; seed < last; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Crowd crowd{seed};
    for (int i = 0; i < 3'000; ++i) {
      crowd.step();
      crowd.check();
      if (::testing::Test::HasFailure()) {
        return;
      }
    }
    crowd.finish();
    if (::testing::Test::HasFailure()) {
      return;
    }
  }
}

}  // namespace
}  // namespace troupe::node

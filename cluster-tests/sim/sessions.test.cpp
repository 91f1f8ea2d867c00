// Rooms that fail over and leave topics. No test sends a message to a room that has to wake.

#include <functional>
#include <map>
#include <stdexcept>

#include "base/log.hpp"
#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness::rooms {
namespace {

using namespace std::chrono_literals;

struct Knock {
  TROUPE_MESSAGE(Knock)
};
struct Unlock {
  TROUPE_MESSAGE(Unlock)
};
struct Rumour {
  int number = 0;
  TROUPE_MESSAGE(Rumour, number)
};

class Hall;
using Deed = std::function<void(Hall&)>;
struct HallBook {
  struct Page {
    int starts = 0;
    int objects = 0;
    int gaps = 0;
    std::string node;
    std::vector<int> rumours;
  };
  std::map<std::string, Page> pages;
  Deed at_start = [](Hall& /*me*/) {};
  Deed on_knock;
  Deed on_unlock;
};

class Hall : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Knock, Unlock, Rumour, actors::Missed>;
  using Actor::deliver, Actor::erase_state, Actor::find, Actor::remind, Actor::set_receive_timeout,
      Actor::handle_first, Actor::stop, Actor::subscribe, Actor::unsubscribe, Actor::watch;
  static constexpr bool restores_on_start = true;

  explicit Hall(HallBook* book) : book_(*book), page_(book->pages[name()]) {
    ++page_.starts;
    ++page_.objects;
    page_.node = system().node().name;
  }
  ~Hall() override { --page_.objects; }
  void on_start() override { book_.at_start(*this); }
  void on(const Knock& /*knock*/) { book_.on_knock(*this); }
  actors::Task<> on(Unlock /*unlock*/) {
    co_await delay(10ms);
    book_.on_unlock(*this);
  }
  void on(const Rumour& m) { page_.rumours.push_back(m.number); }
  void on(const actors::Missed& /*gap*/) { ++page_.gaps; }
  void on(const actors::Undelivered& /*notice*/) {}
  void on(const actors::Terminated& /*end*/) {}
  void on(const actors::ReceiveTimeout& /*timeout*/) {}

 private:
  HallBook& book_;
  HallBook::Page& page_;
  TROUPE_STATE()
};

class Rooms : protected HallBook, public WorldTest {
 protected:
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Hall>("hall/*", {.idle = 30s, .fails_over = fails_over}, book);
      node.host<Hall>("plain/*", {}, book);
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  node::Node& any_node() { return world.node(world.running().front()); }
  actors::AskResult<void> knock(const std::string& name, Deed deed = [](Hall& /*me*/) {}) {
    on_knock = std::move(deed);
    return world.finish(any_node().find<Hall>(name).ask(Knock{}));
  }
  void restart_all() {
    for (const std::string& name : world.running()) {
      world.crash(name);
    }
    ASSERT_TRUE(world.start_all()) << world.differences();
    world.run_for(5s);
  }
  void spread(int number) {
    EXPECT_EQ(any_node().publish("news", Rumour{number}), base::Outcome::accepted);
  }
  static void listen(Hall& me) { me.subscribe<Rumour>("news"); }
  static void unlock_first(Hall& me) { me.handle_first(Unlock{}); }
  static void leave(Hall& me) { me.unsubscribe("news"); }

  HallBook* const book = this;
  Page& hall = pages["hall/1"];
  bool fails_over = true;
};

TEST_F(Rooms, BeginAgainAfterAFreezeAKillAndADrain) {
  ASSERT_TRUE(knock("hall/1").ok());
  for (const auto fault : {&World::freeze, &World::crash, &World::leave}) {
    const std::string node = hall.node;
    (world.*fault)(node);
    EXPECT_TRUE(world.run_until([&] { return hall.node != node; }, 5s));
    if (fault == &World::freeze) {
      world.thaw(node);
    }
    world.run_for(10s);
    EXPECT_EQ(hall.objects, 1);
  }
  world.leave(hall.node);  // the last node
  ASSERT_TRUE(world.run_until([&] { return world.running().empty(); }, 40s));
  restart_all();
  EXPECT_EQ(hall.objects, 1);
}

TEST_F(Rooms, BeginAgainWhenTheStoreIsBackAndHearOfTheirGap) {
  at_start = listen;
  ASSERT_TRUE(knock("hall/1").ok());
  world.run_for(3s);
  EXPECT_EQ(hall.gaps, 0);
  world.states().is_away = true;
  world.crash(hall.node);
  world.run_for(10s);
  world.states().is_away = false;
  world.run_for(15s);
  EXPECT_EQ(hall.objects, 1);
  EXPECT_EQ(hall.gaps, 1);
}

TEST_F(Rooms, ThatSleepOrHaveEndedStayAway) {
  ASSERT_TRUE(knock("hall/sleeps").ok());
  ASSERT_TRUE(knock("hall/reminded", [](Hall& me) { me.remind(70s, Rumour{7}); }).ok());
  world.run_for(31s);
  ASSERT_TRUE(knock("hall/stops", [](Hall& me) { me.stop(); }).ok());
  ASSERT_TRUE(knock("hall/erases", [](Hall& me) { me.erase_state(); }).ok());
  for (const char* name : {"hall/stopped", "plain/1", "hall/1"}) {
    ASSERT_TRUE(knock(name).ok());
  }
  any_node().stop("hall/stopped");
  world.run_for(12s);
  restart_all();
  for (const auto& [name, page] : pages) {
    EXPECT_EQ(page.objects, name == "hall/1" ? 1 : 0) << name;
    EXPECT_TRUE(name == "hall/1" || page.starts == 1) << name;
  }
  world.run_for(30s);
  EXPECT_EQ(pages["hall/reminded"].rumours, std::vector{7});
}

TEST_F(Rooms, AreNotWokenForEverIfTheirStartFailsOrTheOptionIsGone) {
  for (const bool keeps_option : {true, false}) {
    at_start = listen;
    ASSERT_TRUE(knock("hall/1").ok());
    fails_over = keeps_option;
    at_start = [=](Hall& me) { keeps_option ? throw std::runtime_error{"a bug"} : me.stop(); };
    restart_all();
    const int starts = hall.starts;
    world.run_for(30s);
    EXPECT_EQ(hall.starts, starts);
  }
}

TEST_F(Rooms, MoveToANewNodeDespiteWatchesOnlyIfTheyFailOver) {
  ASSERT_TRUE(knock("plain/watched").ok());
  at_start = [](Hall& me) { me.watch(me.find<Hall>("plain/watched")); };
  for (int i = 0; i < 30; ++i) {
    ASSERT_TRUE(
        knock("hall/" + std::to_string(i), [](Hall& me) { me.set_receive_timeout(1h); }).ok());
    ASSERT_TRUE(knock("plain/" + std::to_string(i)).ok());
  }
  world.start("n4");
  world.run_for(40s);
  std::map<char, int> moved;
  for (const auto& [name, page] : pages) {
    moved[name[0]] += page.node == "n4" ? 1 : 0;
    EXPECT_EQ(page.objects, 1) << name;
  }
  EXPECT_GT(moved['h'], 0);
  EXPECT_EQ(moved['p'], 0);
}

TEST_F(Rooms, AllBeginAgainAfterTwoDeathsAndADrainBesideABadStore) {
  constexpr int count = 600;  // more than a page of the Waker
  on_knock = [](Hall& /*me*/) {};
  at_start = [](Hall& me) { me.set_receive_timeout(1h); };
  for (int i = 0; i < count; ++i) {
    (void)any_node().find<Hall>("hall/" + std::to_string(i)).tell(Knock{});
  }
  const auto awake = [this] {
    world.run_for(12s);
    return std::ranges::count(pages, 1, [](const auto& page) { return page.second.objects; });
  };
  world.start("n4");
  ASSERT_EQ(awake(), count);
  world.states().failing = world.states().losing_answers = 0.1;
  world.states().time_a_save = 1ms;
  world.crash("n1");
  world.run_for(world.random().next() % 1000 * 1ms);
  world.crash("n2");
  EXPECT_EQ(awake(), count);
  world.leave("n3");
  EXPECT_EQ(awake(), count);
}

TEST_F(Rooms, StayAwayIfStoppedAtAnyMomentOfAFailover) {
  constexpr int count = 60;
  at_start = [](Hall& me) { me.set_receive_timeout(1h); };
  for (const auto& [fault, lost] : {std::pair{&World::crash, "n3"}, {&World::leave, "n2"}}) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(knock("hall/" + std::to_string(i)).ok());
    }
    (world.*fault)(lost);
    for (int i = 0; i < count; ++i) {
      world.node("n1").stop("hall/" + std::to_string(i));
      world.run_for(i * 500us);
    }
    world.run_for(20s);
    for (const auto& [name, page] : pages) {
      EXPECT_EQ(page.objects, 0) << name << " after the end of " << lost;
    }
  }
}

TEST_F(Rooms, StayAwayIfStoppedWhileTheirFirstHostJoins) {
  constexpr int count = 10;
  at_start = [](Hall& me) { me.set_receive_timeout(1h); };
  world.prepare = [host = world.prepare](node::Node& node) {
    if (node.system().node().name != "n1") {
      host(node);
    }
  };
  // Only in some rounds does a stop come before its slot has a holder.
  for (int round = 0; round < 16; ++round) {
    const bool is_store_away = round == 0;
    for (int i = 0; i <= count; ++i) {
      ASSERT_TRUE(knock("hall/" + std::to_string(i)).ok());
    }
    for (const std::string& name : world.running()) {
      world.leave(name);
    }
    ASSERT_TRUE(world.run_until([&] { return world.running().empty(); }, 60s));
    world.states().is_away = is_store_away;
    world.start("n1");
    world.run_for(5s);
    const std::string first = "n" + std::to_string(2 + round);
    world.start(first);
    ASSERT_TRUE(world.run_until([&] { return world.node("n1").members().size() == 2; }, 5s));
    // Without its store, a host does not offer the pattern, so only it knows that a stop must wait.
    node::Node& stopper = world.node(is_store_away ? first : "n1");
    for (int i = 1; i <= count; ++i) {
      stopper.stop("hall/" + std::to_string(i));
      world.run_for(i * 20us);
    }
    world.run_for(2s);
    world.states().is_away = false;
    world.run_for(12s);
    for (const auto& [name, page] : pages) {
      EXPECT_EQ(page.objects, name == "hall/0" ? 1 : 0) << name << " in round " << round;
    }
  }
}

TEST_F(Rooms, StayAwayIfStoppedWhileNoNodeCanRunThem) {
  at_start = [](Hall& me) { me.set_receive_timeout(1h); };
  const auto host = world.prepare;
  for (const bool is_cordoned_host : {false, true}) {
    ASSERT_TRUE(knock("hall/1").ok() && knock("hall/2").ok());
    const int starts = hall.starts;
    const std::vector<std::string> hosts = world.running();
    world.prepare = is_cordoned_host ? host : [](node::Node& /*node*/) {};
    world.start("stopper").core().cordon(true);
    world.run_for(2s);
    for (const std::string& name : hosts) {
      world.crash(name);
    }
    world.run_for(10s);
    world.node("stopper").stop("hall/1");
    world.run_for(1s);
    world.crash("stopper");
    world.prepare = host;
    ASSERT_TRUE(world.start_all()) << world.differences();
    world.run_for(10s);
    EXPECT_EQ(pages["hall/2"].objects, 1) << is_cordoned_host;
    restart_all();
    EXPECT_EQ(hall.starts, starts) << is_cordoned_host;
  }
  ASSERT_TRUE(knock("hall/1").ok());
  restart_all();
  EXPECT_EQ(hall.objects, 1) << "the stop counts once";
}

TEST_F(Rooms, StayAwayIfStoppedWhileTheStoreIsAwayAndKeepTheirReminders) {
  ASSERT_TRUE(knock("hall/1", [](Hall& me) { me.remind(40s, Rumour{7}); }).ok());
  world.states().is_away = true;
  world.crash(hall.node);
  world.run_for(5s);
  any_node().stop("hall/1");
  any_node().stop("hall/never");
  world.run_for(2s);
  world.states().is_away = false;
  world.run_for(20s);
  EXPECT_EQ(hall.starts, 1);
  EXPECT_FALSE(pages.contains("hall/never"));
  EXPECT_FALSE(world.states().has_row("hall/never"));
  world.run_for(20s);
  EXPECT_EQ(hall.rumours, std::vector{7});
}

TEST_F(Rooms, AreForgottenByTheirReceiversWhileTheyStayAwake) {
  const Deed send = [](Hall& me) {
    me.set_receive_timeout(1h);
    me.deliver(me.find<Hall>("plain/1"), Rumour{1});
  };
  ASSERT_TRUE(knock("hall/1", send).ok());
  world.run_for(5s);
  ASSERT_EQ(pages["plain/1"].rumours, std::vector{1});
  ASSERT_TRUE(knock("plain/1", [](Hall& me) { me.erase_state(); }).ok());
  EXPECT_TRUE(world.run_until([this] { return !world.states().has_row("plain/1"); }, 7min));
}

TEST_F(Rooms, BackOffAndTellTheirAskersIfTheirFirstHandlerEndsThem) {
  at_start = unlock_first;
  const std::map<std::string, Deed> ends{
      {"stops", [](Hall& me) { me.stop(); }},
      {"erases", [](Hall& me) { me.erase_state(); }},
      {"refuses", [](Hall& /*me*/) { throw actors::Refusal{"no key"}; }},
      {"throws", [](Hall& /*me*/) { throw std::runtime_error{"no key"}; }}};
  for (const auto& [key, end] : ends) {
    const std::string name = "hall/" + key;
    on_unlock = end;
    (void)any_node().find<Hall>(name).tell(Rumour{1});
    const auto answer = knock(name);
    ASSERT_FALSE(answer.ok());
    EXPECT_EQ(answer.error().kind, actors::AskError::Kind::not_run) << answer.error().text();
    world.run_for(2s);
    EXPECT_LT(pages[name].starts, 20) << name;
    on_unlock = [](Hall& /*me*/) {};
    world.run_for(10s);
    EXPECT_EQ(pages[name].rumours, std::vector{1}) << name;
    // A later end is no failed start, so the next ask is served.
    EXPECT_TRUE(knock(name, [](Hall& me) { me.stop(); }).ok());
    EXPECT_TRUE(knock(name).ok());
  }
}

TEST_F(Rooms, HearOfTheirGapIfTheirFirstHandlerSubscribes) {
  at_start = unlock_first;
  on_unlock = listen;
  ASSERT_TRUE(knock("hall/1").ok());
  world.crash(hall.node);
  world.run_for(10s);
  EXPECT_EQ(hall.gaps, 1);
}

TEST_F(Rooms, HandleTheirFirstMessagesInTheOrderOfTheCalls) {
  at_start = [](Hall& me) {
    for (const int number : {1, 2, 3}) {
      me.handle_first(Rumour{number});
    }
  };
  (void)any_node().find<Hall>("hall/1").tell(Rumour{4});
  world.run_for(1s);
  EXPECT_EQ(hall.rumours, (std::vector{1, 2, 3, 4}));
}

TEST_F(Rooms, HandleTheirFirstMessageBeforeADeliveryThatPassesTheMailbox) {
  at_start = [](Hall& me) { me.handle_first(Rumour{1}); };
  const actors::UrgentDelivery urgent{{.key = {"plain/1", 1, 1},
                                       .type_id = actors::message_type<Rumour>.id,
                                       .body = base::to_wire(Rumour{2})}};
  const actors::AnyRef any = any_node().find<Hall>("hall/1");
  const actors::ActorRef<actors::Protocol<actors::UrgentDelivery>> room{any};
  (void)world.finish(room.ask(urgent));
  EXPECT_EQ(hall.rumours, (std::vector{1, 2}));
}

TEST_F(Rooms, LoseNoMessageByAStopWhileTheyMove) {
  constexpr int count = 20;
  for (int i = 0; i < count; ++i) {
    ASSERT_TRUE(knock("hall/" + std::to_string(i)).ok());
  }
  world.leave("n2");
  std::vector<int> sent;
  for (int round = 0; round < count; ++round) {
    world.node("n1").stop("hall/" + std::to_string(round));
    for (const auto& [name, page] : pages) {
      ASSERT_EQ(world.node("n1").find<Hall>(name).tell(Rumour{round}), base::Outcome::accepted);
    }
    sent.push_back(round);
    world.run_for(2ms);
  }
  world.run_for(5s);
  EXPECT_FALSE(world.is_running("n2"));
  for (const auto& [name, page] : pages) {
    EXPECT_EQ(page.rumours, sent) << name;
  }
}

TEST_F(Rooms, TellAnOperatorThatTheyFailOver) {
  for (const std::string name : {"hall/1", "plain/1"}) {
    ASSERT_TRUE(knock(name).ok());
    const actors::ActorRef<actors::Protocol<node::control::Why>> control{any_node().control()};
    const std::string verdict = world.finish(control.ask(node::control::Why{name})).value().verdict;
    EXPECT_EQ(verdict.find("fails over") != std::string::npos, name == "hall/1") << verdict;
  }
}

TEST_F(Rooms, NeedAPatternAndAState) {
  node::Kinds kinds;
  EXPECT_FALSE(kinds.host<Hall>("single", {.fails_over = true}, book).ok());
  EXPECT_FALSE(kinds.host<Hall>("pool/*", {.workers = 2, .fails_over = true}, book).ok());
  EXPECT_FALSE(kinds.host<Moody>("stateless/*", {.fails_over = true}).ok());
}

TEST_F(Rooms, HearExactlyWhatIsPublishedWhileTheySubscribe) {
  std::map<std::string, bool> listens;
  std::map<std::string, std::vector<int>> expected;
  for (int round = 0; round < 150; ++round) {
    const std::string name = "hall/" + std::to_string(world.random().next() % 4);
    const Deed come_and_go = [&](Hall& me) {
      do {
        listens[name] = world.random().chance(0.5);
        listens[name] ? listen(me) : leave(me);
      } while (world.random().chance(0.7));
    };
    ASSERT_TRUE(knock(name, come_and_go).ok());
    ASSERT_TRUE(knock(name).ok());
    spread(round);
    world.run_for(50ms);
    for (const auto& [each, does] : listens) {
      if (does) {
        expected[each].push_back(round);
      }
    }
  }
  for (const auto& [name, rumours] : expected) {
    EXPECT_EQ(pages[name].rumours, rumours) << name;
    EXPECT_EQ(pages[name].gaps, 0) << name;
  }
}

TEST_F(Rooms, SleepWithTheirTopicAfterTheyHaveLeftIt) {
  ASSERT_TRUE(knock("hall/1", listen).ok());
  ASSERT_TRUE(knock("hall/1", leave).ok());
  const auto topic_runs = [this] {
    return std::ranges::any_of(world.running(), [this](const std::string& node) {
      return static_cast<bool>(world.node(node).core().names().holder_here("system/topic/news"));
    });
  };
  EXPECT_TRUE(topic_runs());
  world.run_for(62s);
  EXPECT_EQ(hall.objects, 0);
  EXPECT_FALSE(topic_runs());
}

TEST_F(Rooms, ThatOnlyTheStoreKnowsAreExplainedOnce) {
  ASSERT_TRUE(knock("hall/1").ok());
  world.prepare = [](node::Node& /*node*/) {};
  restart_all();
  base::Log::configure(base::LogLevel::warn, base::LogFormat::text, "");
  ::testing::internal::CaptureStderr();
  EXPECT_FALSE(knock("hall/1").ok());
  EXPECT_FALSE(knock("hall/2").ok());
  EXPECT_FALSE(world.finish(world.start("n4").find<Hall>("hall/3").ask(Knock{})).ok());
  const std::string log = ::testing::internal::GetCapturedStderr();
  base::Log::configure(base::LogLevel::off, base::LogFormat::text, "");
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "'hall/1' wait: the store knows 'hall/*'", log);
  EXPECT_PRED_FORMAT2(::testing::IsNotSubstring, "'hall/2' wait", log);
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "'hall/3' wait", log);
}

TEST_F(Rooms, WithAMistypedNameAreExplainedOnceAndALateHostIsRefused) {
  base::Log::configure(base::LogLevel::warn, base::LogFormat::text, "");
  ::testing::internal::CaptureStderr();
  EXPECT_EQ(any_node().find<Hall>("hlal/1").tell(Knock{}), base::Outcome::no_such_actor);
  const actors::AskError error = knock("hlal/2").error();
  const auto late = any_node().kinds().host<Hall>("late/*", {}, book);
  const std::string log = ::testing::internal::GetCapturedStderr();
  base::Log::configure(base::LogLevel::off, base::LogFormat::text, "");
  EXPECT_EQ(std::ranges::count(log, '\n'), 1) << log;
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "'late/*' is hosted too late", late.error().context);
  const auto before_joining = world.finish(world.start("n4").find<Hall>("hlal/3").ask(Knock{}));
  for (const std::string& text : {log, error.reason, before_joining.error().reason}) {
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "did you mean 'hall/*'?", text);
  }
}

}  // namespace
}  // namespace troupe::harness::rooms

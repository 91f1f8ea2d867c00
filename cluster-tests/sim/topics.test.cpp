// Topics whose subscribers are on all nodes, while nodes and connections fail.

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <numeric>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/log.hpp"
#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint64_t seeds_default = 10 / sanitizer_share;
constexpr int rounds = 300;
const char* const general = "room/general";

struct Said {
  std::int64_t number = 0;
  std::string text{};
  TROUPE_MESSAGE(Said, number, text)
};

/// What a reader got: the numbers of messages, and between them what it missed, below 0. 0 stands
/// for an unknown count.
struct Diary {
  std::string node;
  std::vector<std::int64_t> lines;
  std::vector<std::string> nodes;  ///< +n1: it came, -n1: it went
  bool is_slow = false;

  [[nodiscard]] std::string text() const {
    return node + ": " + fmt::format("{}", fmt::join(lines, " "));
  }
};

class Reader : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Said, actors::Missed, actors::NodeUp, actors::NodeDown>;
  explicit Reader(std::shared_ptr<Diary> diary) : diary_(std::move(diary)) {}
  void on_start() override {
    subscribe<Said>(general);
    subscribe<actors::NodeUp>("system/nodes");
    subscribe<actors::NodeDown>("system/nodes");
  }
  actors::Task<> on(Said m) {
    diary_->lines.push_back(m.number);
    if (diary_->is_slow) {
      co_await delay(milliseconds{random().below(100)});
    }
  }
  void on(const actors::Missed& m) {
    if (m.topic == general) {
      diary_->lines.push_back(-static_cast<std::int64_t>(m.count));
    }
  }
  void on(const actors::NodeUp& m) { diary_->nodes.push_back('+' + m.node.node); }
  void on(const actors::NodeDown& m) { diary_->nodes.push_back('-' + m.node.node); }

 private:
  std::shared_ptr<Diary> diary_;
};

std::shared_ptr<Diary> read_at(World& world, const std::string& node, bool is_slow = false) {
  auto diary = std::make_shared<Diary>();
  diary->node = node;
  diary->is_slow = is_slow;
  const std::uint32_t room_for = is_slow ? 3 : 10'000;
  (void)world.node(node).system().spawn<Reader>({.mailbox_messages_max = room_for}, diary).value();
  return diary;
}

class Topics : public WorldTest {
 protected:
  void SetUp() override { ASSERT_TRUE(world.start_all()) << world.differences(); }
  void say(const std::string& at, std::int64_t number) {
    const std::string text(text_bytes, static_cast<char>(number));
    EXPECT_EQ(world.node(at).publish(general, Said{number, text}), base::Outcome::accepted);
  }

  std::size_t text_bytes = 0;
};

TEST_F(Topics, ReachSubscribersOnAllNodesInOneOrder) {
  std::vector<std::shared_ptr<Diary>> diaries;
  for (const char* node : {"n1", "n2", "n3", "n3"}) {
    diaries.push_back(read_at(world, node));
  }
  world.run_for(seconds{1});
  for (std::int64_t number = 1; number <= 30; ++number) {
    say("n" + std::to_string(1 + number % 3), number);
  }
  world.run_for(seconds{1});
  EXPECT_EQ(diaries[0]->lines.size(), 30U);
  for (const auto& diary : diaries) {
    EXPECT_EQ(diary->lines, diaries[0]->lines);
  }
}

struct Greet {
  std::string room;
  TROUPE_MESSAGE(Greet, room)
};
/// Publishes a greeting to each guest that says that it is there.
class Host : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Greet>;
  void on(const Greet& m) { EXPECT_EQ(publish(m.room, Said{1}), base::Outcome::accepted); }
};
class Guest : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Said, Greet>;
  Guest(std::string room, actors::AnyRef host, int* greeted)
      : room_(std::move(room)), host_(host), greeted_(greeted) {}
  void on_start() override {
    EXPECT_EQ(self_as<Guest>().tell(Greet{room_}), base::Outcome::accepted);
    subscribe<Said>(room_);
  }
  void on(const Greet& m) { EXPECT_EQ(host_.tell(m), base::Outcome::accepted); }
  void on(const Said&) { ++*greeted_; }

 private:
  std::string room_;
  actors::ActorRef<Host> host_;
  int* greeted_;
};

TEST_F(Topics, KnowASubscriberBeforeItsNextHandler) {
  constexpr int guests = 60;
  int greeted = 0;
  for (int i = 0; i < guests; ++i) {
    const std::string here = "n" + std::to_string(1 + i % 3);
    const std::string there = "n" + std::to_string(1 + (i / 3) % 3);
    const auto host = remote(here, there, spawn<Host>(there));
    (void)world.node(here)
        .system()
        .spawn<Guest>({}, "room/" + std::to_string(i), host, &greeted)
        .value();
  }
  world.run_for(seconds{5});
  EXPECT_EQ(greeted, guests);
}

TEST_F(Topics, LoseNothingWhenTheirNodeLeavesAndSaySoWhenItDies) {
  const auto home = [&](const std::string& at) {
    return world.node(at)
        .core()
        .hosting()
        .status("system/topic/room/general")
        .value_or(node::control::NameRow{})
        .node;
  };
  const auto talk = [&](const std::string& at, std::int64_t first) {
    for (std::int64_t number = first; number < first + 100; ++number) {
      say(at, number);
      world.run_for(milliseconds{20});
    }
    world.run_for(seconds{10});
  };
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
  std::map<std::string, std::shared_ptr<Diary>> diaries;
  for (const char* node : {"n1", "n2", "n3", "n4"}) {
    diaries[node] = read_at(world, node);
  }
  world.run_for(seconds{1});
  const std::string first_home = home("n1");
  diaries.erase(first_home);
  world.leave(first_home);
  talk(diaries.begin()->first, 1);
  std::vector<std::int64_t> all(100);
  std::iota(all.begin(), all.end(), 1);
  for (const auto& [node, diary] : diaries) {
    EXPECT_EQ(diary->lines, all) << node;
  }
  const std::string second_home = home(diaries.begin()->first);
  EXPECT_NE(second_home, first_home);
  diaries.erase(second_home);
  world.crash(second_home);
  talk(diaries.begin()->first, 101);
  for (const auto& [node, diary] : diaries) {
    EXPECT_EQ(std::count(diary->lines.begin(), diary->lines.end(), 0), 1) << node;
    EXPECT_EQ(diary->lines.back(), 200) << node;
  }
}

TEST(TopicMoves, LoseNothingForANodeThatIsTooSlowForSomeLives) {
  std::size_t with_skipped_lives = 0;
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    SCOPED_TRACE(seed);
    WorldOptions options;
    options.seeds = {"n1", "n2", "n3", "n4", "n5"};
    options.shares_store = true;
    World world{seed, options};
    ASSERT_TRUE(world.start_all());
    std::vector<std::string> nodes = world.running();
    const auto home = [&] {
      return world.node(nodes.back())
          .core()
          .hosting()
          .status("system/topic/room/general")
          .value_or(node::control::NameRow{})
          .node;
    };
    std::vector<std::int64_t> said;
    const auto talk = [&] {
      for (int i = 0; i < 10; ++i) {
        said.push_back(std::ssize(said) + 1);
        EXPECT_EQ(world.node(nodes.back()).publish(general, Said{said.back()}),
                  base::Outcome::accepted);
        world.run_for(milliseconds{20});
      }
    };
    talk();
    world.run_for(seconds{20});
    said.clear();
    const std::string slow = nodes.at(seed / 2);
    std::erase(nodes, slow);
    const auto diary = read_at(world, slow);
    if (seed % 2 == 0) {  // otherwise the short lives have no relay at all
      std::ranges::for_each(nodes, [&](const std::string& node) { read_at(world, node); });
    }
    world.run_for(seconds{1});
    talk();
    for (const std::string& node : nodes) {
      world.network().partition(world.address(slow), world.address(node),
                                transport::Direction::one_way);
    }
    std::size_t moves = 0;
    for (std::string from = home(); moves < 3 && std::erase(nodes, from) == 1; from = home()) {
      world.leave(from);
      for (int i = 0; i < 50 && (home() == from || home().empty()); ++i) {
        talk();
      }
      talk();
      moves += home() != from ? 1U : 0U;
    }
    with_skipped_lives += moves > 1 ? 1U : 0U;
    world.network().heal();
    talk();
    world.run_for(seconds{10});
    EXPECT_EQ(diary->lines, said) << diary->text();
  }
  EXPECT_GE(with_skipped_lives, 3U);
}

TEST(TopicMoves, LoseNothingIfTheStoreIsAwayRightAfterOne) {
  World world{1, {.shares_store = true}};
  ASSERT_TRUE(world.start_all());
  std::vector<std::string> nodes = world.running();
  const auto home = [&] {
    return world.node(nodes.back())
        .core()
        .hosting()
        .status("system/topic/room/general")
        .value_or(node::control::NameRow{})
        .node;
  };
  std::vector<std::int64_t> said;
  const auto talk = [&] {
    said.push_back(std::ssize(said) + 1);
    (void)world.node(nodes.back()).publish(general, Said{said.back()});
    world.run_for(milliseconds{100});
  };
  talk();
  world.run_for(seconds{20});
  said.clear();
  const std::string from = home();
  std::erase(nodes, from);
  const std::string slow = nodes.front();
  const auto diary = read_at(world, slow);
  world.run_for(seconds{1});
  const actors::ActorRef<actors::Protocol<node::control::Cordon>> control{
      world.node(slow).control()};
  ASSERT_TRUE(world.finish(control.ask(node::control::Cordon{slow, true})).ok());
  world.run_for(seconds{1});
  for (const std::string& node : {from, nodes.back()}) {
    world.network().partition(world.address(slow), world.address(node),
                              transport::Direction::one_way);
  }
  world.leave(from);
  for (int i = 0; i < 50 && home() != nodes.back(); ++i) {
    talk();
  }
  talk();
  ASSERT_EQ(home(), nodes.back());
  world.names().down_until = world.now() + seconds{20};
  world.run_for(seconds{10});
  world.network().heal();
  world.run_for(seconds{30});
  EXPECT_EQ(diary->lines, said) << diary->text();
}

/// A hosted subscriber that is slow, but whose handlers end in time for a move.
class Screen : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Said, actors::Missed, Greet>;
  static constexpr bool restores_on_start = true;
  Screen(std::map<std::string, Diary>* diaries, std::string node)
      : diaries_(diaries), node_(std::move(node)) {}
  void on_start() override {
    diary().node = node_;
    subscribe<Said>(general);
  }
  actors::Task<> on(Said m) {
    diary().lines.push_back(m.number);
    EXPECT_EQ(m.text.find_first_not_of(static_cast<char>(m.number)), std::string::npos);
    co_await delay(milliseconds{m.number == 1 ? 1000 : 400});
  }
  void on(const actors::Missed& m) {
    if (m.count != 0) {  // each move adds a gap of unknown size
      diary().lines.push_back(-static_cast<std::int64_t>(m.count));
    }
  }
  void on(const Greet&) {}

 private:
  Diary& diary() { return (*diaries_)[std::string{name()}]; }

  std::map<std::string, Diary>* diaries_;
  std::string node_;
  TROUPE_STATE()
};

/// Screens on n2 and n3 are 24 s behind. A notice and a message end each mailbox.
class LaggingSubscribers : public Topics {
 protected:
  static constexpr std::uint32_t room = 60;

  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      if (node.id().name != "n1") {
        node.host<Screen>("screen/*", {.mailbox_messages_max = room}, &diaries, node.id().name);
      }
    };
    Topics::SetUp();
    for (int i = 0; i < 12; ++i) {
      const auto screen = world.node("n1").find<Screen>("screen/" + std::to_string(i));
      ASSERT_TRUE(world.finish(screen.ask(Greet{})).ok());
    }
    for (std::int64_t number = 1; number <= room + 1; ++number) {
      say("n1", number);
      expected.push_back(number);
      world.run_for(milliseconds{10});
    }
    world.run_for(milliseconds{300});
    say("n1", room + 2);
    say("n1", room + 3);
    world.run_for(milliseconds{200});  // the first handler ends
    say("n1", room + 4);
    expected.insert(expected.end(), {-2, room + 4});
    world.run_for(milliseconds{100});
    at_first = diaries;
  }
  void expect_moves_without_loss() {
    const auto moved = [this](const auto& at) { return at.second.node != at_first[at.first].node; };
    EXPECT_TRUE(world.run_until([&] { return std::ranges::any_of(diaries, moved); }, seconds{20}));
    world.run_for(seconds{40});
    for (const auto& [name, diary] : diaries) {
      EXPECT_EQ(diary.lines, expected) << name << " on " << diary.text();
    }
    world.check_ledgers();
  }

  std::map<std::string, Diary> diaries;
  std::map<std::string, Diary> at_first;
  std::vector<std::int64_t> expected;
};

TEST_F(LaggingSubscribers, KeepTheirNoticesInADrain) {
  world.leave("n2");
  expect_moves_without_loss();
}

TEST_F(LaggingSubscribers, KeepTheirNoticesWhenANodeJoins) {
  world.start("n4");
  expect_moves_without_loss();
}

class LaggingSubscribersThatShareBodies : public LaggingSubscribers {
 protected:
  LaggingSubscribersThatShareBodies() { text_bytes = 3'000; }
};

TEST_F(LaggingSubscribersThatShareBodies, KeepTheirMessagesInADrain) {
  world.leave("n2");
  expect_moves_without_loss();
}

TEST_F(LaggingSubscribersThatShareBodies, KeepTheirMessagesWhenANodeJoins) {
  world.start("n4");
  expect_moves_without_loss();
}

TEST_F(LaggingSubscribers, GetNothingStaleAtTheEndOfAFreeze) {
  world.freeze("n2");
  world.run_for(seconds{10});
  world.thaw("n2");
  world.run_for(seconds{40});
  for (const auto& [name, diary] : diaries) {
    EXPECT_EQ(diary.lines, at_first[name].node == "n2" ? at_first[name].lines : expected) << name;
  }
  world.check_ledgers();
}

TEST_F(Topics, TellOfNodesThatComeAndGo) {
  const auto diary = read_at(world, "n1");
  world.run_for(seconds{1});
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return !diary->nodes.empty(); }, seconds{5}));
  world.crash("n3");
  ASSERT_TRUE(world.run_until([&] { return diary->nodes.size() == 2; }, seconds{10}));
  world.leave("n4");
  ASSERT_TRUE(world.run_until([&] { return diary->nodes.size() == 3; }, seconds{10}));
  EXPECT_EQ(diary->nodes, (std::vector<std::string>{"+n4", "-n3", "-n4"}));
}

/// The place of each message in the order of the topic, as far as a reader knows: places have a new
/// beginning after an unknown loss.
std::map<std::int64_t, std::pair<int, std::int64_t>> places(const Diary& diary) {
  std::map<std::int64_t, std::pair<int, std::int64_t>> places;
  int beginning = 0;
  std::int64_t place = 0;
  for (const std::int64_t line : diary.lines) {
    if (line > 0) {
      EXPECT_TRUE(places.emplace(line, std::pair{beginning, ++place}).second)
          << line << " came twice";
    } else {
      beginning += line == 0 ? 1 : 0;
      place -= line;
    }
  }
  return places;
}

/// All readers must agree how far each two messages are from each other. So they have the same
/// order, and know exactly what they missed. Returns the first message for which they do not.
std::int64_t disagreement(const Diary& one, const Diary& other) {
  const auto others = places(other);
  std::map<std::pair<int, int>, std::int64_t> distances;
  for (const auto& [message, place] : places(one)) {
    const auto same = others.find(message);
    if (same != others.end()) {
      const std::int64_t distance = place.second - same->second.second;
      if (distances.emplace(std::pair{place.first, same->second.first}, distance).first->second !=
          distance) {
        return message;
      }
    }
  }
  return 0;
}

/// Four nodes talk, read and fail.
class Party {
 public:
  explicit Party(std::uint64_t seed) : world_(seed) {}

  void run() {
    ASSERT_TRUE(world_.start_all()) << world_.differences();
    for (const char* node : {"n1", "n2", "n3"}) {
      arrive(node);
    }
    for (int round = 0; round < rounds; ++round) {
      say();
      if (round % 15 == 14) {
        fail_something();
      }
      world_.run_for(milliseconds{world_.random().below(100)});
    }
    end_faults();
    const std::int64_t last = last_ + 1;
    for (int i = 0; i < 10; ++i) {
      say();
      world_.run_for(milliseconds{200});
    }
    check(last);
  }

  std::size_t lines = 0;
  std::size_t missed = 0;
  std::size_t unknown = 0;

 private:
  void arrive(const std::string& node) {
    diaries_.push_back(read_at(world_, node));
    present_[node] = diaries_.back();
    diaries_.push_back(read_at(world_, node, true));
  }
  void say() {
    const std::vector<std::string> running = world_.running();
    const std::string& node = running[world_.random().below(running.size())];
    (void)world_.node(node).publish(general, Said{++last_});
  }
  void fail_something() {
    const std::string name = "n" + std::to_string(1 + world_.random().below(4));
    const std::string other = "n" + std::to_string(1 + world_.random().below(4));
    if (frozen_ == name) {
      world_.thaw(std::exchange(frozen_, {}));
    } else if (!world_.is_running(name)) {
      world_.start(name);
      arrive(name);
    } else if (world_.random().chance(0.2)) {
      world_.network().heal();
    } else if (name != other && world_.random().chance(0.4)) {
      if (world_.random().chance(0.5)) {
        world_.network().break_connection(world_.address(name), world_.address(other));
      } else {
        world_.network().partition(world_.address(name), world_.address(other),
                                   world_.random().chance(0.5) ? transport::Direction::both
                                                               : transport::Direction::one_way);
      }
    } else if (frozen_.empty() && world_.random().chance(0.3)) {
      world_.freeze(frozen_ = name);
    } else if (world_.running().size() == 4 && frozen_.empty()) {
      if (world_.random().chance(0.5)) {
        world_.crash(name);
      } else {
        world_.leave(name);
      }
    }
  }
  void end_faults() {
    world_.network().heal();
    if (!frozen_.empty()) {
      world_.thaw(frozen_);
    }
    world_.run_for(seconds{20});
    for (const char* name : {"n1", "n2", "n3", "n4"}) {
      if (!world_.is_running(name)) {
        world_.start(name);
        arrive(name);
      }
    }
    world_.run_for(seconds{10});
  }
  void check(std::int64_t last) {
    for (const auto& [node, diary] : present_) {
      for (std::int64_t number = last; number <= last_; ++number) {
        EXPECT_EQ(std::count(diary->lines.begin(), diary->lines.end(), number), 1)
            << node << " did not get " << number;
      }
    }
    for (const auto& one : diaries_) {
      lines += one->lines.size();
      unknown += static_cast<std::size_t>(std::count(one->lines.begin(), one->lines.end(), 0));
      missed += static_cast<std::size_t>(
          std::ranges::count_if(one->lines, [](std::int64_t line) { return line < 0; }));
      for (const auto& other : diaries_) {
        const std::int64_t message = disagreement(*one, *other);
        ASSERT_EQ(message, 0) << one->text() << '\n' << other->text();
      }
    }
    for (const std::string& problem : world_.problems()) {
      ADD_FAILURE() << problem;
    }
  }

  std::int64_t last_ = 0;
  std::string frozen_;
  std::vector<std::shared_ptr<Diary>> diaries_;
  std::map<std::string, std::shared_ptr<Diary>> present_;  ///< the last fast reader of each node
  World world_;
};

TEST(TopicsWithFaults, EachGetsEveryMessageOnceOrKnowsWhatItMissed) {
  std::size_t lines = 0;
  std::size_t missed = 0;
  std::size_t unknown = 0;
  for (const std::uint64_t seed : seeds(seeds_default)) {
    Party party{seed};
    party.run();
    lines += party.lines;
    missed += party.missed;
    unknown += party.unknown;
    if (testing::Test::HasFailure()) {
      std::printf("replay: TROUPE_SEED=%llu\n", static_cast<unsigned long long>(seed));
      return;
    }
  }
  std::printf("%zu lines, %zu gaps with a count, %zu without\n", lines, missed, unknown);
}

}  // namespace
}  // namespace troupe::harness

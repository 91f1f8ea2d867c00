// What the examples of the release do not show.

#include <gtest/gtest.h>

#include <set>
#include <stdexcept>
#include <string>
#include <troupe/testing.hpp>
#include <troupe/troupe.hpp>
#include <vector>

namespace troupe {
namespace {

using std::chrono::seconds;

struct Crash {
  TROUPE_MESSAGE(Crash)
};
struct Finish {
  TROUPE_MESSAGE(Finish)
};
struct Tie {
  AnyRef other;
  bool is_linked = true;
  TROUPE_MESSAGE(Tie, other, is_linked)
};
struct Who {
  using Reply = AnyRef;
  std::string key;
  TROUPE_MESSAGE(Who, key)
};
struct Nap {
  TROUPE_MESSAGE(Nap)
};

/// Writes its life into a diary: `+a` for a start, `-a` for a stop, `!a` for a notice.
class Part : public Actor {
 public:
  using Protocol = troupe::Protocol<Crash, Finish, Tie, Who, Nap>;
  explicit Part(std::string* diary) : diary_(diary) {}

  void on_start() override { *diary_ += "+" + name(); }
  void on_stop(ExitReason) override { *diary_ += "-" + name(); }
  void on(const Crash&) { throw std::runtime_error{"crash"}; }
  void on(const Finish&) { stop(); }
  void on(const Tie& m) {
    if (m.is_linked) {
      link(m.other);
    } else {
      unlink(m.other);
    }
  }
  AnyRef on(const Who&) { return self(); }
  Task<> on(Nap) { co_await delay(seconds{1}); }
  void on(const Terminated&) { *diary_ += "!" + name(); }

 private:
  std::string* diary_;
};

class Trapper : public Part {
 public:
  using Part::Part;
  static constexpr bool traps_exits = true;
};

class Compat : public ::testing::Test {
 protected:
  ActorRef<Supervisor> supervise(SupervisorOptions options) {
    for (const char* name : {"a", "b", "c"}) {
      options.children.push_back(child_spec<Part>({.name = name}, &diary_));
    }
    options.children.back().significant = true;
    const auto supervisor = test_.spawn<Supervisor>({}, options);
    test_.run_until_idle();
    diary_.clear();
    return supervisor;
  }
  ActorRef<Part> child(const ActorRef<Supervisor>& supervisor, std::size_t place) {
    return ActorRef<Part>{test_.ask(supervisor, WhichChildren{}).value().children.at(place).actor};
  }
  template <class A = Part>
  ActorRef<A> part(const std::string& name) {
    return test_.spawn<A>({.name = name, .restart = {.restart = Restart::temporary}}, &diary_);
  }
  /// Returns what the diary got in the next second.
  template <class A, class M>
  std::string after(const ActorRef<A>& actor, M message) {
    test_.run_until_idle();
    diary_.clear();
    EXPECT_EQ(actor.tell(std::move(message)), Outcome::accepted);
    test_.advance(seconds{1});
    return diary_;
  }
  bool lives(const ActorRef<Part>& actor) { return test_.ask(actor, Who{}).ok(); }

  std::string diary_;
  testing::TestSystem test_;
};

TEST_F(Compat, AChildThatRestartsAloneKeepsItsReference) {
  const auto supervisor = supervise({.strategy = Strategy::dynamic});
  const auto b = child(supervisor, 1);
  EXPECT_EQ(after(b, Crash{}), "+b");
  EXPECT_TRUE(lives(b));
  EXPECT_EQ(after(supervisor, RestartChild{"b"}), "-b+b");
  EXPECT_EQ(after(supervisor, RemoveChild{"b"}), "-b");
  EXPECT_FALSE(test_.ask(supervisor, RestartChild{"b"}).ok());
}

TEST_F(Compat, AGroupStopsInReverseOrderBeforeItStartsAgain) {
  const auto supervisor = supervise({.strategy = Strategy::one_for_all});
  const std::string diary = after(child(supervisor, 1), Crash{});
  EXPECT_EQ(diary.substr(0, 4), "-c-a");
  EXPECT_EQ(std::multiset<char>(diary.begin() + 4, diary.end()),
            (std::multiset<char>{'+', '+', '+', 'a', 'b', 'c'}));
}

TEST_F(Compat, ASupervisorEndsWithItsSignificantChild) {
  const auto supervisor = supervise({.auto_shutdown = AutoShutdown::any_significant});
  EXPECT_EQ(after(child(supervisor, 2), Finish{}), "-c-b-a");
  EXPECT_FALSE(test_.ask(supervisor, WhichChildren{}).ok());
}

TEST_F(Compat, ALinkPassesOnACrashInBothDirections) {
  const auto a = part("a");
  const auto b = part("b");
  const auto c = part("c");
  const auto trapper = part<Trapper>("t");
  after(b, Tie{a});
  after(b, Tie{c});
  after(trapper, Tie{c});
  after(trapper, Tie{c});
  EXPECT_EQ(after(a, Crash{}), "!t");
  EXPECT_FALSE(lives(b));
  EXPECT_FALSE(lives(c));
}

namespace own {
int link(const AnyRef& /*actor*/) {
  return 1;
}
int unlink(const AnyRef& /*actor*/) {
  return 2;
}
int both(const AnyRef& actor) {
  return link(actor) + unlink(actor);
}
}  // namespace own

TEST_F(Compat, AProgramsOwnLinkWins) {
  EXPECT_EQ(own::both(AnyRef{}), 3);
}

TEST_F(Compat, ALinkEndsWithAStopOrAnUnlink) {
  const auto a = part("a");
  const auto b = part("b");
  const auto c = part("c");
  after(b, Tie{a});
  after(b, Tie{c});
  after(c, Tie{b, false});
  after(a, Finish{});
  after(c, Crash{});
  EXPECT_TRUE(lives(b));
}

TEST_F(Compat, APoolKeepsEachKeyAtOneWorker) {
  const auto key = []<class M>(const M& m) -> std::string {
    if constexpr (std::is_same_v<M, Who>) {
      return m.key;
    }
    return "";
  };
  const auto pool =
      spawn_pool<Part>(test_.system(), {.routing = compat::Routing::by_key<Part>(key)}, &diary_)
          .value();
  std::set<base::ActorId> workers;
  for (int number = 0; number < 40; ++number) {
    const Who who{std::to_string(number)};
    const AnyRef worker = test_.ask(pool, who).value();
    EXPECT_EQ(test_.ask(pool, who).value(), worker);
    workers.insert(worker.id());
  }
  EXPECT_EQ(workers.size(), 4U);
  after(pool, Crash{});
  EXPECT_EQ(pool.status().replaced, 1U);
}

TEST_F(Compat, APoolFollowsItsLoad) {
  const PoolOptions options{
      .workers = 1, .routing = Routing::on_demand, .scaling = {.workers_max = 3}};
  const auto pool = spawn_pool<Part>(test_.system(), options, &diary_).value();
  for (int i = 0; i < 9; ++i) {
    ASSERT_EQ(pool.tell(Nap{}), Outcome::accepted);
  }
  test_.advance(std::chrono::milliseconds{900});
  EXPECT_EQ(pool.status().workers, 3U);
  EXPECT_EQ(pool.status().waiting, 6U);
  test_.advance(seconds{20});
  EXPECT_EQ(pool.status().workers, 1U);
}

TEST_F(Compat, ATopicForgetsSubscribersThatLeaveOrEnd) {
  const auto topic = spawn_topic<Nap>(test_.system()).value();
  const std::vector<ActorRef<Part>> parts{part("a"), part("b"), part("c")};
  for (const auto& each : parts) {
    ASSERT_EQ(topic.subscribe(each), Outcome::accepted);
  }
  ASSERT_EQ(topic.unsubscribe(parts[0]), Outcome::accepted);
  after(parts[1], Finish{});
  after(topic, Nap{});
  const auto left = test_.ask(topic, GetSubscribers{}).value();
  ASSERT_EQ(left.size(), 1U);
  EXPECT_EQ(left[0].subscriber, parts[2]);
  EXPECT_EQ(left[0].delivered, 1U);
}

class Named : public Actor {
 public:
  using Protocol = troupe::Protocol<Who>;
  AnyRef on(const Who&) { return self(); }
};

TEST(CompatNode, StartsARegisteredKindUnderAName) {
  Node node{{.name = "old", .listen = "tcp://127.0.0.1:0", .log_level = base::LogLevel::off}};
  node.register_actor<Named>("named");
  EXPECT_THROW(node.register_pool("pool", "unknown", 2), std::logic_error);
  EXPECT_EQ(node.start_actor("named", {.name = "first"}).value().node, "old");
  EXPECT_TRUE(node.find<Named>("first").ask(Who{}, seconds{60}).get().ok());
  EXPECT_EQ(node.start_actor("unknown", {.name = "second"}).error().code, Errc::not_found);
}

}  // namespace
}  // namespace troupe

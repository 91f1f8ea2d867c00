// Supervision trees through outages, restarts of all nodes, and new versions of their program.
// TROUPE_TEST_SEEDS=500 runs more seeds.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <regex>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "base/log.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"

namespace troupe::harness::changed_trees {
namespace {

using namespace std::chrono_literals;
using actors::SpawnOptions;
using actors::Strategy;
using ::testing::HasSubstr;
using ::testing::Not;
using Names = std::vector<std::string>;
namespace control = node::control;

struct Crack {
  TROUPE_MESSAGE(Crack)
};
struct Counted {
  std::string name;
  std::string node;
  std::int64_t count = 0;
  TROUPE_MESSAGE(Counted, name, node, count)
};
struct CountUp {
  using Reply = Counted;
  TROUPE_MESSAGE(CountUp)
};
struct Adopt {
  std::string child;
  TROUPE_MESSAGE(Adopt, child)
};
struct StartChildren {
  TROUPE_MESSAGE(StartChildren)
};

/// One version of the program. The root of its tree is "app".
struct Program {
  SpawnOptions root{};
  /// Each is started by the nearest one above it, in this order. They lack the "app/".
  Names children{"db", "cache", "web"};
  Names kinds{};          ///< empty: each child is hosted by its exact name
  int state_version = 0;  ///< 0: no state
  bool starts_in_first_handler = false;
  bool hosts_root = true;
  Names pools{};
  Names stopped{};  ///< the root calls stop() for them
  Names started_by_main{};
};

struct Diary {
  std::string log;  ///< "+" for a start, "-" for a stop, "!" for an exception
  std::multiset<std::string> running;
  std::set<std::string> cannot_start;        ///< names or nodes
  std::set<std::string> doubles;             ///< the names that have had two objects at once
  std::size_t root_throws_after = SIZE_MAX;  ///< so many starts of children

  void note(char what, const std::string& who) { log += (log.empty() ? "" : " ") + (what + who); }
};

class Part : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Crack, CountUp, Adopt, StartChildren>;
  Part(Program program, Diary& diary) : program_(std::move(program)), diary_(diary) {}
  ~Part() override {
    if (!who_.empty()) {
      diary_.running.erase(diary_.running.find(who_));
    }
  }

  void on_start() override {
    const std::string who = name().substr(name().find('/') + 1);
    if (diary_.cannot_start.contains(who) || diary_.cannot_start.contains(system().node().name)) {
      throw std::runtime_error{"connection refused"};
    }
    if (diary_.running.contains(who)) {
      diary_.doubles.insert(who);
    }
    diary_.running.insert(who_ = who);
    diary_.note('+', who_);
    if (program_.starts_in_first_handler) {
      handle_first(StartChildren{});
    } else {
      start_children();
    }
  }
  void on_stop(actors::ExitReason /*reason*/) override { diary_.note('-', who_); }
  actors::Task<> on(StartChildren /*unused*/) {
    co_await delay(5ms);
    start_children();
  }
  void on(const Adopt& m) { start<Protocol>(m.child); }
  void on(const Crack& /*unused*/) {
    diary_.note('!', who_);
    throw std::runtime_error{"a bug"};
  }
  Counted on(const CountUp& /*unused*/) { return {name(), system().node().name, ++count_}; }

 protected:
  std::int64_t count_ = 0;

 private:
  void start_children() {
    std::size_t started = 0;
    for (const std::string& child : program_.children) {
      const std::string full = "app/" + child;
      if (full.substr(0, full.rfind('/')) == name()) {
        if (started++ == diary_.root_throws_after) {
          throw std::runtime_error{"no settings"};
        }
        start<Protocol>(full);
      }
    }
    for (const std::string& child : who_ == "app" ? program_.stopped : Names{}) {
      stop("app/" + child);
    }
  }

  const Program program_;
  Diary& diary_;
  std::string who_;
};

class StoredPart : public Part {
 public:
  using Part::Part;
  TROUPE_STATE(count_)
};

class ConvertedPart : public Part {
 public:
  using Part::Part;
  static constexpr int state_version = 2;
  void on_upgrade(const actors::OldState& /*unused*/) {}
  TROUPE_STATE(count_)
};

/// A cluster with one store. Each node runs the program that was set when it started.
class Site {
 public:
  explicit Site(Program first, const Names& nodes = {"n1", "n2", "n3"},
                std::uint64_t its_seed = seed(1))
      : program(std::move(first)),
        world(its_seed, {.seeds = nodes, .demo = false, .shares_store = true}) {
    world.prepare = [this](node::Node& node) { host_all(node); };
    EXPECT_TRUE(world.start_all());
    run_main(any_node());
    world.run_for(2s);
  }
  Site(const Site&) = delete;
  Site& operator=(const Site&) = delete;
  ~Site() {
    EXPECT_EQ(world.problems(), Names{});
    EXPECT_EQ(diary.doubles, std::set<std::string>{});
  }

  void start(const std::string& name) {
    Names seeds{world.address(name)};
    for (const std::string& other : world.running()) {
      seeds.push_back(world.address(other));
    }
    run_main(world.start(name, {.seeds = seeds}));
  }
  void stop(const Names& nodes) {
    for (const std::string& name : nodes) {
      world.leave(name);
    }
    for (const std::string& name : nodes) {
      for (int i = 0; i < 600 && world.is_running(name); ++i) {
        run_for(50ms);
      }
      ASSERT_FALSE(world.is_running(name));
    }
  }
  /// Replaces one node after the other. With a `suffix`, each new one has another name, and comes
  /// before the old one goes.
  void roll(Program next, const std::string& suffix = "", base::Duration pause = 2s) {
    program = std::move(next);
    for (const std::string& name : world.running()) {
      if (!suffix.empty()) {
        start(name + suffix);
        run_for(pause);
      }
      stop({name});
      if (suffix.empty()) {
        start(name);
      }
      run_for(pause);
    }
  }
  void run_for(base::Duration time) {
    for (const base::TimePoint end = world.now() + time; world.now() < end;) {
      world.run_for(std::min<base::Duration>(end - world.now(), traffic ? 100ms : time));
      if (traffic) {
        traffic();
      }
    }
  }
  /// What the actors do from now on.
  std::string watch(base::Duration time = 2s) {
    diary.log.clear();
    run_for(time);
    return diary.log;
  }
  std::string crash(const std::string& child) {
    EXPECT_EQ(find(child).tell(Crack{}), base::Outcome::accepted);
    return watch();
  }
  /// An empty name if the ask has failed.
  Counted count_up(const std::string& child) {
    return world.finish(find(child).ask(CountUp{})).value_or({});
  }
  actors::ActorRef<Part::Protocol> find(const std::string& child) {
    return any_node().find<Part::Protocol>(child == "app" ? child : "app/" + child);
  }

  node::Node& any_node() {
    const Names all = world.running();
    return world.node(
        *std::ranges::find_if(all, [this](const auto& name) { return world.is_staying(name); }));
  }
  [[nodiscard]] Names running() const { return {diary.running.begin(), diary.running.end()}; }
  /// The children of a name in the stored tree, in their order.
  Names stored(const std::string& parent = "app") {
    const registry::Tree& tree = *any_node().core().hosting().trees().tree_of("app");
    Names names;
    for (const registry::TreeName& each : tree.names) {
      if (const auto* above = tree.parent_of(each.name);
          above != nullptr && above->name == parent) {
        names.push_back(each.name.substr(each.name.rfind('/') + 1));
      }
    }
    return names;
  }
  /// The texts of the condition names_down on all nodes.
  std::string complaints() {
    std::string text;
    for (const std::string& name : world.running()) {
      for (const control::Condition& condition : world.node(name).health().conditions) {
        text += condition.code == "names_down" ? condition.text : "";
      }
    }
    return text;
  }
  std::string why(const std::string& name) {
    const actors::ActorRef<node::ControlActor> service{any_node().control()};
    const auto reply = world.finish(service.ask(control::Why{.name = name}));
    return reply.ok() ? reply->verdict : reply.error().text();
  }

  Program program;
  Diary diary;
  std::function<void()> traffic;
  World world;

 private:
  void host(node::Node& node, const std::string& kind, const SpawnOptions& options) {
    if (program.state_version == 0 || options.workers > 0) {
      node.host<Part>(kind, options, program, std::ref(diary));
    } else if (program.state_version == 1 || kind == "app") {
      node.host<StoredPart>(kind, options, program, std::ref(diary));
    } else {
      node.host<ConvertedPart>(kind, options, program, std::ref(diary));
    }
  }
  void host_all(node::Node& node) {
    if (program.hosts_root) {
      host(node, "app", program.root);
    }
    for (const std::string& kind : program.kinds.empty() ? program.children : program.kinds) {
      host(node, "app/" + kind, {.workers = std::ranges::count(program.pools, kind) > 0 ? 1U : 0U});
    }
  }
  void run_main(node::Node& node) const {
    if (program.hosts_root) {
      node.start<Part::Protocol>("app");
    }
    for (const std::string& name : program.started_by_main) {
      node.start<Part::Protocol>(name);
    }
  }
};

Program with(Program program, Names children, Names kinds = {}) {
  program.children = std::move(children);
  program.kinds = std::move(kinds);
  return program;
}

std::string text_of(const SpawnOptions& root) {
  return "strategy " + std::to_string(static_cast<int>(root.strategy)) +
         (root.restarts_subtree ? " with subtree" : "");
}

// NOLINTBEGIN(bugprone-throwing-static-initialization): a throw here fails the tests, as it should
const Names whole{"app", "cache", "db", "web"};
const Program rest{.root = {.strategy = Strategy::rest_for_one}};
const std::vector<SpawnOptions> ordered_roots{
    {.strategy = Strategy::rest_for_one},
    {.strategy = Strategy::one_for_all},
    {.restarts_subtree = true},
    {.strategy = Strategy::rest_for_one, .restarts_subtree = true},
    {.strategy = Strategy::one_for_all, .restarts_subtree = true}};
// NOLINTEND(bugprone-throwing-static-initialization)

// Outages.

TEST(TreeOutages, EndATemporaryRootButNotInSilence) {
  Site site{{.root = {.restart = {.restart = actors::Restart::temporary}}}};
  site.diary.cannot_start = {"db"};
  site.crash("db");
  site.run_for(6s);
  site.diary.cannot_start = {};
  site.run_for(45s);
  EXPECT_EQ(site.complaints(), "") << "not before a minute";
  site.run_for(20s);
  EXPECT_THAT(site.complaints(), HasSubstr("'app/db' (it failed too often: connection refused)"));
  EXPECT_THAT(site.complaints(), HasSubstr("'app' (it failed too often"));
  EXPECT_THAT(site.complaints(), Not(HasSubstr("app/web")));
  EXPECT_THAT(site.why("app/db"), HasSubstr("it failed too often: connection refused"));
  site.any_node().start<Part::Protocol>("app");
  site.run_for(5s);
  EXPECT_EQ(site.running(), whole);
  EXPECT_EQ(site.complaints(), "");
}

TEST(TreeOutages, PassBecauseTheRootBeginsAgain) {
  std::vector<SpawnOptions> roots = ordered_roots;
  roots.emplace_back();
  for (const SpawnOptions& root : roots) {
    SCOPED_TRACE(text_of(root));
    Site site{{.root = root}};
    site.diary.cannot_start = {"db"};
    site.crash("db");
    site.run_for(6s);
    site.diary.cannot_start = {};
    site.run_for(15s);
    EXPECT_EQ(site.running(), whole);
  }
}

/// What `troupe start` gets.
std::string start_by_command(Site& site, const std::string& name) {
  const actors::ActorRef<node::ControlActor> service{site.any_node().control()};
  const auto reply = site.world.finish(service.ask(control::Start{.name = name}));
  return reply.ok() ? "started" : reply.error().reason;
}

TEST(TreeStarts, FailBelowAStoppedName) {
  Site site{{}};
  site.any_node().stop("app");
  site.run_for(2s);
  EXPECT_THAT(start_by_command(site, "app/db"), HasSubstr("because 'app' is stopped"));
  EXPECT_EQ(start_by_command(site, "app"), "started");
  EXPECT_EQ(start_by_command(site, "app/db"), "started");
}

TEST(TreeStarts, FailForAKeyThatNoNameCanHave) {
  Site site{{}};
  EXPECT_THROW(site.any_node().start<Part::Protocol>("app", ""), actors::Refusal);
  EXPECT_THROW(site.any_node().start<Part::Protocol>("app", std::string(300, 'x')),
               actors::Refusal);
}

TEST(TreeStarts, FailOrAreReportedInAFullTree) {
  Site site{{.kinds = {"db", "cache", "web", "spare"}}, {"n1"}};
  // The tree takes a name also if no node hosts it.
  for (std::size_t i = site.stored().size() + 2; i <= registry::Tree::names_max; ++i) {
    site.any_node().start<Part::Protocol>("app/unhosted", i);
  }
  site.any_node().start<Part::Protocol>("app/late");
  site.run_for(1s);
  EXPECT_THAT(start_by_command(site, "app/spare"), HasSubstr("its tree has 10000 names"));
  EXPECT_THAT(site.why("app/late"), HasSubstr("its tree had no room"));
  site.any_node().stop("app/late");
  site.run_for(1s);
  EXPECT_THAT(site.why("app/late"), Not(HasSubstr("its tree had no room")));
}

TEST(TreeOutages, PassAlsoAtTheFirstStart) {
  Site site{{.root = {}, .children = {}}};
  site.stop(site.world.running());
  site.diary.cannot_start = {"db"};
  site.program.children = {"db", "cache", "web"};
  site.start("n1");
  site.run_for(8s);
  site.diary.cannot_start = {};
  site.run_for(15s);
  EXPECT_EQ(site.running(), whole);
}

TEST(TreeOutages, AreReportedAllTheTimeWhileTheRootBeginsAgain) {
  Site site{{.root = {}}};
  site.diary.cannot_start = {"db"};
  site.crash("db");
  site.run_for(70s);
  int silent = 0;
  for (int i = 0; i < 30; ++i) {
    silent += site.complaints().find("'app/db'") == std::string::npos ? 1 : 0;
    site.run_for(5s);
  }
  EXPECT_LE(silent, 4) << "only right after its moves";
  site.diary.cannot_start = {};
  site.run_for(45s);
  EXPECT_EQ(site.running(), whole);
  EXPECT_EQ(site.complaints(), "");
}

TEST(TreeOutages, DoNotUndoAStop) {
  Site site{{.root = {.restart = {.restarts_max = 0}}}};
  site.crash("app");
  EXPECT_THAT(site.why("app"), HasSubstr("it begins again after a backoff"));
  site.any_node().stop("app");
  site.run_for(70s);
  EXPECT_EQ(site.running(), Names{});
  EXPECT_EQ(site.complaints(), "");
}

TEST(TreeOutages, PassWhenABrokenNodeIsRemoved) {
  for (const bool restarts_subtree : {false, true}) {
    Site site{{.root = {.restarts_subtree = restarts_subtree},
               .children = {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"},
               .kinds = {"*"},
               .state_version = 1},
              {"n1", "n2"}};
    site.diary.cannot_start = {"n3"};
    site.start("n3");
    site.run_for(30s);
    site.stop({"n3"});
    site.run_for(40s);
    EXPECT_EQ(site.running().size(), 13U) << restarts_subtree;
  }
}

TEST(TreeOutages, PassWhenACanaryWithConvertedChildrenRestarts) {
  const Names children{"a", "b", "c", "d", "e", "f", "g", "h"};
  Site site{{.root = {}, .children = children, .kinds = {"*"}, .state_version = 1}, {"n1", "n2"}};
  site.program.state_version = 2;
  site.start("canary");
  site.run_for(20s);
  ASSERT_GT(std::ranges::count_if(
                children, [&](const auto& child) { return site.count_up(child).node == "canary"; }),
            0);
  site.stop({"canary"});
  site.run_for(5s);
  site.start("canary");
  // A slot that has moved for its failed starts rests for a minute. Then the root's backoff
  // follows.
  site.run_for(2min);
  for (const std::string& child : children) {
    EXPECT_EQ(site.count_up(child).count, 2) << child;
  }
  EXPECT_EQ(site.running().size(), 9U);
}

TEST(DownNames, NameTheChildThatHoldsUpTheOthers) {
  for (const SpawnOptions& root : ordered_roots) {
    SCOPED_TRACE(text_of(root));
    Site site{{.root = root, .kinds = {"db", "web"}}};
    site.run_for(70s);
    EXPECT_THAT(site.complaints(), HasSubstr("'app/cache' (no node hosts it)"));
    const std::string wait = "it waits for 'app/cache': no node hosts it";
    EXPECT_THAT(site.complaints(), HasSubstr("'app/web' (" + wait + ")"));
    EXPECT_THAT(site.why("app/web"), HasSubstr(wait));
    EXPECT_THAT(site.why("app/cache"), HasSubstr("no node hosts it"));
    site.program.kinds = {};
    site.start("n4");
    site.run_for(5s);
    EXPECT_EQ(site.running(), whole);
    EXPECT_EQ(site.complaints(), "");
  }
}

TEST(DownNames, IncludeThoseOutsideOfATree) {
  Site site{{.children = {}, .started_by_main = {"typo"}}, {"n1"}};
  site.diary.cannot_start = {"app"};
  site.crash("app");
  site.run_for(70s);
  EXPECT_THAT(site.complaints(), HasSubstr("'typo' (no node hosts it)"));
  EXPECT_THAT(site.complaints(), ::testing::ContainsRegex("'app' .[a-z ]+: connection refused"));
  EXPECT_THAT(site.why("typo"), HasSubstr("no node hosts it"));
}

// The order.

TEST(TreeOrder, HoldsForChildrenWithStateOnAnyNodes) {
  const std::map<Strategy, std::string> logs{
      {Strategy::one_for_one, "!cache +cache"},
      {Strategy::rest_for_one, "!cache -web +cache +web"},
      {Strategy::one_for_all, "!cache -web -db +db +cache +web"}};
  for (const auto& [strategy, log] : logs) {
    for (const bool restarts_subtree : {false, true}) {
      Site site{{.root = {.strategy = strategy, .restarts_subtree = restarts_subtree},
                 .state_version = 1}};
      for (int i = 0; i < 3; ++i) {
        EXPECT_EQ(site.crash("cache"), log) << text_of(site.program.root);
      }
    }
  }
}

TEST(TreeOrder, HoldsForTheChildrenOfParentsWithState) {
  for (const std::uint64_t each : seeds(4)) {
    Site site{{.root = {.restarts_subtree = true},
               .children = {"db", "db/z", "db/a", "web"},
               .state_version = 1},
              {"n1", "n2"},
              each};
    EXPECT_EQ(site.diary.log, "+app +db +db/z +db/a +web") << "seed " << each;
  }
}

TEST(TreeOrder, HoldsWhenANodeDies) {
  for (const SpawnOptions& root : ordered_roots) {
    SCOPED_TRACE(text_of(root));
    Site site{{.root = root, .state_version = 1}};
    for (const std::string& name : site.world.running()) {
      site.world.crash(name);
    }
    for (const char* name : {"n1", "n2", "n3"}) {
      site.start(name);
    }
    EXPECT_EQ(site.watch(10s), "+app +db +cache +web");
  }
}

TEST(TreeOrder, IsNotDisturbedByMoves) {
  Site site{{.root = {.strategy = Strategy::one_for_all}, .state_version = 1}};
  const std::string home = site.count_up("cache").node;
  const auto moved = std::ranges::count_if(
      whole, [&](const std::string& name) { return site.count_up(name).node == home; });
  site.diary.log.clear();
  site.stop({home});
  site.run_for(2s);
  EXPECT_EQ(std::ranges::count(site.diary.log, '+'), moved) << site.diary.log;
}

TEST(TreeOrder, HoldsThroughAGracefulStopAndStartOfAllNodes) {
  for (const SpawnOptions& root : ordered_roots) {
    for (const Names& nodes : {Names{"n1"}, Names{"n1", "n2", "n3"}}) {
      SCOPED_TRACE(text_of(root) + ", nodes: " + std::to_string(nodes.size()));
      Site site{{.root = root, .state_version = nodes.size() == 1 ? 1 : 0}, nodes};
      for (int round = 0; round < 2; ++round) {
        site.diary.log.clear();
        site.stop(nodes);
        EXPECT_EQ(site.diary.log, "-web -cache -db -app");
        for (const std::string& name : nodes) {
          site.start(name);
        }
        EXPECT_EQ(site.watch(5s), "+app +db +cache +web");
      }
    }
  }
}

TEST(TreeOrder, HoldsInANestedTreeThroughAGracefulRestart) {
  Site site{{.root = {.restarts_subtree = true},
             .children = {"db", "db/z", "db/a", "web", "web/x"},
             .kinds = {"*"},
             .state_version = 1},
            {"n1"}};
  site.diary.log.clear();
  site.stop({"n1"});
  EXPECT_EQ(site.diary.log, "-web/x -web -db/a -db/z -db -app");
  site.start("n1");
  EXPECT_EQ(site.watch(), "+app +db +db/z +db/a +web +web/x");
}

TEST(TreeOrder, WaitsAfterAGracefulStopForTheNodeOfAnEarlierChild) {
  Site site{rest, {"n1"}};
  site.stop({"n1"});
  site.program.kinds = {"cache", "web"};
  site.start("n1");
  EXPECT_EQ(site.watch(15s), "+app");
  EXPECT_THAT(site.why("app/cache"), HasSubstr("it waits for 'app/db': no node hosts it"));
  site.program.kinds = {"db"};
  site.start("n2");
  EXPECT_EQ(site.watch(), "+db +cache +web");
}

TEST(TreeOrder, IncludesAPoolAmongTheChildren) {
  Site site{{.root = rest.root, .state_version = 1, .pools = {"cache"}}, {"n1"}};
  site.stop({"n1"});
  site.start("n1");
  site.run_for(2s);
  EXPECT_EQ(site.count_up("cache").node, "n1");
  EXPECT_THAT(site.crash("db"), ::testing::ContainsRegex("!db -web .*[+]db .*[+]web"));
  site.roll(with(site.program, {"db", "web"}));
  EXPECT_EQ(site.crash("db"), "!db -web +db +web");
}

// Changed programs.

TEST(ChangedTrees, ForgetARemovedChildAndKeepItsState) {
  for (const SpawnOptions& root : ordered_roots) {
    SCOPED_TRACE(text_of(root));
    const Program first{
        .root = root, .children = {"db", "cache", "cache/x", "web"}, .state_version = 1};
    Site site{first, {"n1", "n2"}};
    EXPECT_EQ(site.count_up("cache").count, 1);
    site.roll(with(first, {"db", "web"}));
    EXPECT_EQ(site.stored(), (Names{"db", "cache", "web"})) << "its host may only be restarting";
    site.run_for(10s);
    EXPECT_EQ(site.stored(), (Names{"db", "web"}));
    site.crash("db");
    site.crash("app");
    EXPECT_EQ(site.running(), (Names{"app", "db", "web"}));
    site.roll(first);
    EXPECT_EQ(site.stored(), (Names{"db", "cache", "web"}));
    EXPECT_EQ(site.count_up("cache").count, 2);
  }
}

TEST(ChangedTrees, ForgetARemovedChildAfterAStopOfAllNodes) {
  for (const SpawnOptions& root : ordered_roots) {
    Site site{{.root = root}, {"n1"}};
    site.stop({"n1"});
    site.program.children = {"db", "web"};
    site.start("n1");
    EXPECT_EQ(site.watch(), "+app +db +web") << text_of(root);
  }
}

TEST(ChangedTrees, GoOnWithoutARemovedChildThatHasAHostedOneBelowIt) {
  const Program first = with(rest, {"db", "cache", "cache/x", "web"});
  Site site{first, {"n1"}};
  site.roll(with(first, {"db", "web"}, {"db", "cache/x", "web"}));
  EXPECT_EQ(site.crash("db"), "!db -web +db +web");
  EXPECT_EQ(site.running(), (Names{"app", "cache/x", "db", "web"}));
}

TEST(ChangedTrees, GoOnWithoutAChildThatItsParentStops) {
  Site site{rest};
  Program next = with(rest, {"db", "web"});
  next.stopped = {"cache"};
  site.roll(next);
  EXPECT_EQ(site.crash("db"), "!db -web +db +web");
}

TEST(ChangedTrees, StartAChildThatIsAddedAfterARollback) {
  Site site{rest, {"n1", "n2"}};
  site.roll(with(rest, {"db", "cache", "web", "mail"}));
  site.roll(rest);
  site.roll(with(rest, {"db", "cache", "web", "search"}));
  EXPECT_EQ(site.running(), (Names{"app", "cache", "db", "search", "web"}));
}

TEST(ChangedTrees, GiveAnInsertedChildItsPlace) {
  for (const bool starts_in_first_handler : {false, true}) {
    Program program = with(rest, {"db", "web"});
    program.starts_in_first_handler = starts_in_first_handler;
    Site site{program};
    site.roll(with(program, {"db", "cache", "web"}));
    EXPECT_EQ(site.crash("db"), "!db -web -cache +db +cache +web");
    site.roll(with(program, {"web", "db"}));
    EXPECT_EQ(site.crash("web"), "!web -db +web +db");
  }
}

TEST(ChangedTrees, StartAnInsertedChildInItsTurnAfterAStopOfAllNodes) {
  for (const SpawnOptions& root : ordered_roots) {
    for (const bool is_killed : {false, true}) {
      Site site{{.root = root, .children = {"db", "web"}, .state_version = 1}, {"n1"}};
      if (is_killed) {
        site.world.crash("n1");
      } else {
        site.stop({"n1"});
      }
      site.program.children = {"cache", "db", "web"};
      site.start("n1");
      EXPECT_EQ(site.watch(10s), "+app +cache +db +web") << text_of(root) << ", " << is_killed;
    }
  }
}

TEST(ChangedTrees, WarnOfHostedChildrenThatAreLeftOver) {
  const Program eight{.children = {"1", "2", "3", "4", "5", "6", "7", "8"}, .kinds = {"*"}};
  Site site{eight, {"n1"}};
  EXPECT_EQ(site.find("app").tell(Adopt{"app/adopted"}), base::Outcome::accepted);
  site.run_for(1s);
  base::Log::configure(base::LogLevel::warn, base::LogFormat::text, "n1");
  ::testing::internal::CaptureStderr();
  site.roll(with(eight, {"1", "2", "3", "4"}, {"*"}));
  const std::string log = ::testing::internal::GetCapturedStderr();
  base::Log::configure(base::LogLevel::off, base::LogFormat::text, "n1");
  EXPECT_THAT(log, HasSubstr("left over: 'app/5', 'app/6', 'app/7', 'app/8'. "));
  EXPECT_EQ(log.find("left over"), log.rfind("left over")) << log;
  EXPECT_EQ(site.running().size(), 10U);
}

TEST(ChangedTrees, PassOverAChildOfAHandlerOnlyWhileItHasNoHost) {
  const Program first = with(rest, {"db"}, {"db", "cache", "web"});
  Site site{first, {"n1"}};
  for (const char* child : {"app/cache", "app/web"}) {
    EXPECT_EQ(site.find("app").tell(Adopt{child}), base::Outcome::accepted);
  }
  site.run_for(1s);
  site.roll(with(rest, {"db"}, {"db", "web"}));
  site.run_for(70s);
  EXPECT_EQ(site.crash("db"), "!db -web +db +web");
  EXPECT_THAT(site.complaints(), HasSubstr("'app/cache' (no node hosts it)"));
  site.program = first;
  site.start("n2");
  EXPECT_EQ(site.watch(), "-web +cache +web");
}

TEST(ChangedTrees, WaitForAChildThatMainStarts) {
  Program program = with(rest, {}, {"web"});
  program.started_by_main = {"app/db", "app/web"};
  Site site{program, {"n1"}};
  site.run_for(30s);
  EXPECT_EQ(site.running(), Names{"app"});
}

TEST(ChangedTrees, ForgetNoChildForAStartThatThrowsHalfway) {
  Site site{{.root = {.strategy = Strategy::rest_for_one}}, {"n1"}};
  site.stop({"n1"});
  site.diary.root_throws_after = 1;
  site.program.kinds = {"db"};
  site.start("n1");
  site.run_for(20s);
  EXPECT_EQ(site.stored(), (Names{"db", "cache", "web"}));
}

TEST(ChangedKinds, APatternTakesAnExactNameWithItsStateAndItsStart) {
  for (const std::string suffix : {"", "x"}) {
    Program first{.children = {}, .kinds = {"main"}, .state_version = 1, .hosts_root = false};
    Site site{first};
    site.any_node().start<Part::Protocol>("app/main");
    EXPECT_EQ(site.count_up("main").count, 1);
    site.roll(with(first, {}, {"*"}), suffix);
    site.run_for(suffix.empty() ? 1s : 35s);
    EXPECT_EQ(site.running(), Names{"main"}) << suffix;
    EXPECT_EQ(site.count_up("main").count, 2);
    site.roll(first, suffix);
    EXPECT_EQ(site.running(), Names{"main"}) << suffix;
    EXPECT_EQ(site.count_up("main").count, 3);
  }
}

TEST(ChangedKinds, FailNoAskInARolloutUnderTheSameNodeNames) {
  const Program exact{.root = rest.root, .state_version = 1};
  Site site{exact};
  std::vector<std::shared_ptr<Asked<Counted>>> asks;
  site.traffic = [&] { asks.push_back(site.world.follow(site.find("web").ask(CountUp{}))); };
  site.roll(with(exact, exact.children, {"*"}));
  site.roll(exact);
  site.traffic = nullptr;
  EXPECT_EQ(site.count_up("web").count, std::ssize(asks) + 1);
}

TEST(ChangedKinds, APatternTakesBackTheNamesOfANarrowerOne) {
  Site site{{.children = {}, .kinds = {"*"}, .state_version = 1}, {"n1", "n2"}};
  const auto count_all = [&site](std::int64_t expected) {
    for (int i = 0; i < 20; ++i) {
      EXPECT_EQ(site.count_up("vip/" + std::to_string(i)).count, expected) << i;
    }
  };
  count_all(1);
  const base::NodeId life = site.world.node("n1").id();
  site.program.kinds = {"*", "vip/*"};
  site.start("canary");
  site.run_for(2s);
  count_all(2);
  site.stop({"canary"});
  EXPECT_EQ(site.count_up("vip/0").name, "") << "its host may only be restarting";
  site.run_for(30s);
  count_all(3);
  EXPECT_EQ(site.world.node("n1").id(), life) << "it has not asked for higher epochs";
}

/// Asks the children that both versions have, all the time.
class Traffic {
 public:
  Traffic(Site& site, const Names& children) : site_(site) {
    site.traffic = [this, children] {
      const std::string& child = children[site_.world.random().below(children.size())];
      asks_.emplace_back(child, site_.world.follow(site_.find(child).ask(CountUp{})));
    };
  }
  Traffic(const Traffic&) = delete;
  Traffic& operator=(const Traffic&) = delete;
  ~Traffic() { site_.traffic = nullptr; }

  /// No other actor has replied, and no stored count was given twice or has gone back.
  void check(bool has_state) const {
    std::map<std::string, std::map<std::int64_t, base::TimePoint>> asked_at;
    std::size_t answered = 0;
    for (const auto& [child, asked] : asks_) {
      if (asked->result && asked->result->ok()) {
        ++answered;
        const Counted& reply = asked->result->value();
        EXPECT_EQ(reply.name, "app/" + child);
        EXPECT_TRUE(asked_at[child].emplace(reply.count, asked->since).second || !has_state)
            << child << " has counted " << reply.count << " twice";
      }
    }
    for (const auto& [child, asked] : asks_) {
      if (has_state && asked->result && asked->result->ok()) {
        const auto lower = asked_at[child].find(asked->result->value().count - 1);
        EXPECT_TRUE(lower == asked_at[child].end() || lower->second <= asked->until) << child;
      }
    }
    EXPECT_GT(answered, 0U);
  }

 private:
  Site& site_;
  std::vector<std::pair<std::string, std::shared_ptr<Asked<Counted>>>> asks_;
};

/// Both versions of a program.
std::pair<Program, Program> draw_change(base::Random& random) {
  Program first{.root = {.strategy = static_cast<Strategy>(random.below(3)),
                         .restarts_subtree = random.chance(0.5)},
                .children = {"db", "cache", "cache/z", "cache/a", "web"},
                .state_version = random.chance(0.6) ? 1 : 0,
                .starts_in_first_handler = random.chance(0.2)};
  Program next = first;
  Names& children = next.children;
  switch (random.below(4)) {
    case 0: children.emplace_back(random.chance(0.5) ? "mail" : "web/mail"); break;
    case 1: {
      const std::size_t place = random.below(children.size());
      children.insert(children.begin() + static_cast<std::ptrdiff_t>(place),
                      children[place].starts_with("cache/") ? "cache/mail" : "mail");
      break;
    }
    case 2: {
      const std::string removed = children[random.below(children.size())];
      std::erase_if(children, [&](const std::string& each) { return each.starts_with(removed); });
      break;
    }
    default: next.kinds = random.chance(0.5) ? Names{"*"} : Names{"db", "cache", "cache/*", "web"};
  }
  return {first, next};
}

/// A rebalancing that meets a restart may stop a child which has just started, and start it again.
std::string without_moves(const std::string& events) {
  return std::regex_replace(events, std::regex{R"(\+(\S+) -\1 \+\1(?= |$))"}, "+$1");
}

/// Crashes each child once, here and in a cluster that has begun with this version.
void expect_like_fresh(Site& site, std::uint64_t its_seed) {
  Site fresh{site.program, {"n1"}, its_seed};
  const auto is_alike = [&] {
    return site.running() == fresh.running() && site.stored() == fresh.stored() &&
           site.stored("app/cache") == fresh.stored("app/cache") &&
           site.stored("app/web") == fresh.stored("app/web");
  };
  EXPECT_TRUE(site.world.run_until(is_alike, 40s));
  site.run_for(12s);  // the new nodes get their shares
  ASSERT_EQ(site.running(), fresh.running());
  ASSERT_EQ(site.stored(), fresh.stored());
  for (const std::string& child : site.program.children) {
    EXPECT_EQ(without_moves(site.crash(child)), fresh.crash(child));
    EXPECT_EQ(site.count_up(child).name, "app/" + child);
  }
  EXPECT_EQ(site.complaints(), "");
}

TEST(ChangedTrees, EndLikeFreshOnesAfterRandomRollouts) {
  for (const std::uint64_t number : seeds(4)) {
    const std::uint64_t each = number + from_environment("TROUPE_FIRST_SEED", 1) - 1;
    SCOPED_TRACE("replay: TROUPE_SEED=" + std::to_string(each));
    base::Random random{each};
    const auto [first, next] = draw_change(random);
    Site site{first, random.chance(0.5) ? Names{"n1", "n2"} : Names{"n1", "n2", "n3"}, each};
    Names common = first.children;
    std::erase_if(common, [&kept = next.children](const std::string& child) {
      return std::ranges::count(kept, child) == 0;
    });
    const bool is_checked_between = random.chance(0.6);
    for (const Program* program : {&next, &first}) {
      {
        const Traffic traffic{site, common};
        const std::string suffix = random.chance(0.5) ? "" : "x";
        site.roll(*program, suffix, std::chrono::milliseconds{500 + random.below(2'000)});
        traffic.check(first.state_version > 0);
      }
      if (program == &first || is_checked_between) {
        expect_like_fresh(site, each);
      }
    }
    if (HasFailure()) {
      return;
    }
  }
}

}  // namespace
}  // namespace troupe::harness::changed_trees

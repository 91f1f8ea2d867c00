// One table of scenarios, which runs on TestSystem, on Cluster and on a real node.

#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "actors/coroutine/channel.hpp"
#include "actors/patterns/ask_future.hpp"
#include "actors/patterns/pipeline.hpp"
#include "actors/patterns/reply_stream.hpp"
#include "base/log.hpp"
#include "base/log_hook.hpp"
#include "node/testing/cluster.hpp"

namespace troupe::testing::agreement {
namespace {

using namespace std::chrono_literals;
using actors::SpawnOptions;
using Notes = actors::Channel<std::string>;

enum class Place : std::uint8_t { system, cluster, node };

/// What a scenario sees of its place. It waits by get(), as a program does.
struct Stage {
  TestSystem* system = nullptr;
  node::Node* node = nullptr;
  Notes notes;

  template <class A, class... Given>
  void host(const std::string& names, SpawnOptions options = {}, const Given&... given) const {
    if (system != nullptr) {
      system->host<A>(names, std::move(options), given...);
    } else {
      node->host<A>(names, std::move(options), given...);
    }
  }
  template <class A>
  [[nodiscard]] actors::ActorRef<A> spawn(SpawnOptions options) const {
    return system != nullptr ? system->spawn<A>(std::move(options))
                             : node->spawn<A>(std::move(options)).value();
  }
  [[nodiscard]] actors::ActorSystem& runtime() const {
    return system != nullptr ? system->system() : node->system();
  }
  [[nodiscard]] actors::Names& names() const { return *runtime().core().names(); }
  template <class A, class M>
  [[nodiscard]] std::string ask(const std::string& name, M message) const {
    const auto result = names().find<A>(name).ask(std::move(message), 1min).get();
    return result.ok() ? result.value() : result.error().text();
  }
  [[nodiscard]] std::string next_notes(int count) const {
    std::string all;
    for (int i = 0; i < count; ++i) {
      all += (i > 0 ? ", " : "") + notes.receive_blocking(1min).value.value_or("nothing");
    }
    return all;
  }
};

struct Say {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string text;
  TROUPE_MESSAGE(Say, text)
};
struct Add {
  using Reply = std::string;
  std::string id;
  int amount = 0;
  static constexpr auto once = &Add::id;
  TROUPE_MESSAGE(Add, id, amount)
};
struct News {
  TROUPE_MESSAGE(News)
};
struct Greet {
  actors::AnyRef whom;
  TROUPE_MESSAGE(Greet, whom)
};
struct Count {
  using Reply = actors::Stream<int>;
  TROUPE_MESSAGE(Count)
};
class Echo : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Say, News>;
  std::string on(const Say& m) {
    if (m.text == "find") {
      (void)find<Echo>("echo");
    } else if (m.text == "publish") {
      (void)publish("news", News{});
    } else if (m.text == "key") {
      (void)key();
    } else if (m.text == "get") {
      return find<Echo>("echo").ask(Say{"got"}).get().value();
    } else if (m.text == "future") {
      return find<Echo>("echo").ask(Say{"got"}).to_future().get().value();
    } else if (m.text == "send") {
      return std::string{base::to_string(find<Echo>("echo").send(News{}).get())};
    }
    return m.text;
  }
  void on(const News&) {}
};

class Greeter : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Greet>;
  void on(const Greet&) {}
};
class Streamer : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Count>;
  actors::Task<> on(Count, actors::StreamWriter<int>) { co_return; }
};

class Purse : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Add>;
  std::string on(const Add& m) {
    if (m.amount < 0) {
      throw actors::Refusal{"no debts"};
    }
    return std::to_string(sum_ += m.amount);
  }

 private:
  int sum_ = 0;
  TROUPE_STATE(sum_)
};

/// Does the durable work that a Say names, and notes how it has ended.
class Boss : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Say, News>;
  explicit Boss(const Notes& notes) : notes_(notes) {}
  void on_start() override { subscribe<News>("news"); }
  std::string on(const Say& m) {
    if (m.text == "deliver") {
      deliver(find<Purse>("purse/1"), Add{"a", 5});
      deliver(find<Purse>("purse/1"), Add{"b", -1});
    } else if (m.text == "job") {
      deliver(find<Echo>("pool"), Say{"done"});
    } else if (m.text == "remind") {
      remind(50ms, News{});
    } else if (m.text == "publish") {
      (void)publish("news", News{});
    } else {
      deliver(find<Purse>(m.text), Add{"a", 7});
    }
    return "";
  }
  void on(const News&) { note("news"); }
  void on(const actors::Replied<Add>& m) { note(m.reply); }
  void on(const actors::Replied<Say>& m) { note(m.reply); }
  void on(const actors::Undelivered& m) { note(m.why); }

 private:
  void note(std::string text) { (void)notes_.try_send(std::move(text)); }
  Notes notes_;
  TROUPE_STATE()
};

class Child : public actors::Actor {
 public:
  using Protocol = actors::Protocol<News>;
  explicit Child(const Notes& notes) : notes_(notes) {}
  void on_start() override { (void)notes_.try_send(key()); }
  void on(const News&) { throw std::runtime_error{"it fails"}; }

 private:
  Notes notes_;
  TROUPE_STATE()
};
class Parent : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
  void on_start() override {
    for (const char* child : {"c", "a", "d", "b"}) {
      start<Child>("group", child);
    }
  }
};

enum class Expect : std::uint8_t {
  result,     ///< each place gives the text
  refusal,    ///< a node says the text in an error or in its log, and the kit in an error
  kit_limit,  ///< a node gives the text, and the kit fails with an error that names it
};

struct Scenario {
  std::string name;
  Expect expect;
  std::string text;
  std::function<void(const Stage&)> prepare;
  std::function<std::string(const Stage&)> act = [](const Stage&) { return ""; };
  /// A TestSystem has no trees and no start. A real worker's process would run these tests again.
  std::optional<Place> not_on{};
};

void host_echo(const Stage& stage) {
  stage.host<Echo>("echo");
}
void host_threads(const Stage& stage) {
  host_echo(stage);
  stage.host<Echo>("thread", {.own_thread = true});
}
void host_processes(const Stage& stage) {
  host_echo(stage);
  stage.host<Echo>("pool", {.workers = 1, .own_process = true});
}
void host_work(const Stage& stage) {
  stage.host<Boss>("boss", {}, stage.notes);
  stage.host<Purse>("purse/*");
  stage.host<Echo>("pool", {.workers = 2});
}
auto says(const std::string& name, const std::string& text) {
  return [=](const Stage& stage) { return stage.ask<Echo>(name, Say{text}); };
}
auto orders(const std::string& text, int notes) {
  return [=](const Stage& stage) {
    const std::string error = stage.ask<Boss>("boss", Say{text});
    return error + stage.next_notes(notes);
  };
}

std::vector<Scenario> work() {
  using enum Expect;
  return {
      {"StateAndOnce", result, "5 5 7", host_work,
       [](const Stage& stage) {
         std::string sums = stage.ask<Purse>("purse/1", Add{"a", 5});
         sums += " " + stage.ask<Purse>("purse/1", Add{"a", 5});
         return sums + " " + stage.ask<Purse>("purse/1", Add{"b", 2});
       }},
      {"Deliveries", result, "5, no debts", host_work, orders("deliver", 2)},
      {"DeliveryToASpawnedName", result, "7", host_work,
       [](const Stage& stage) {
         (void)stage.spawn<Purse>({.name = "spawned"});
         return orders("spawned", 1)(stage);
       }},
      {"Job", result, "done", host_work, orders("job", 1)},
      {"Reminder", result, "news", host_work, orders("remind", 1)},
      {"Topic", result, "news", host_work, orders("publish", 1)},
      {"PoolAsAPool", result, "", host_work,
       [](const Stage& stage) { return stage.names().find<actors::Pool>("pool") ? "" : "empty"; }},
      {"KeyInOwnProcess", result, "key", host_processes, says("pool", "key"), Place::node},
      {"ChildrenWithStateStartInOrder", result, "c, a, d, b; c, a, d, b",
       [](const Stage& stage) {
         stage.host<Parent>("group", {.strategy = actors::Strategy::one_for_all});
         stage.host<Child>("group/*", {}, stage.notes);
       },
       [](const Stage& stage) {
         stage.names().start<Parent>("group");
         const std::string first = stage.next_notes(4);
         (void)stage.names().find<Child>("group/d").tell(News{});
         return first + "; " + stage.next_notes(4);
       },
       Place::system},
  };
}

std::vector<Scenario> waits() {
  using enum Expect;
  return {
      {"Future", result, "hi", host_echo,
       [](const Stage& stage) {
         return stage.names().find<Echo>("echo").ask(Say{"hi"}).to_future().get().value();
       }},
      {"SendToAFullMailbox", result, "", host_echo,
       [](const Stage& stage) {
         const auto narrow = stage.spawn<Echo>({.mailbox_messages_max = 1});
         std::string failures;
         for (int i = 0; i < 10; ++i) {
           const base::Outcome sent = narrow.send(News{}).get();
           failures += sent == base::Outcome::accepted ? "" : base::to_string(sent);
         }
         return failures;
       }},
      {"SendToAName", result, "accepted", host_echo,
       [](const Stage& stage) {
         return std::string{base::to_string(stage.names().find<Echo>("echo").send(News{}).get())};
       }},
      {"NamedSpawn", result, "hi", host_echo,
       [](const Stage& stage) {
         (void)stage.spawn<Echo>({.name = "named"});
         return stage.ask<Echo>("named", Say{"hi"});
       }},
      {"Pipeline", result, "100", host_echo,
       [](const Stage& stage) {
         const auto numbers = [next = 0]() mutable {
           return next < 100 ? std::optional{++next} : std::nullopt;
         };
         const auto run = actors::pipeline_from(stage.runtime(), numbers).into([](int) {});
         return std::to_string(run->wait().count);
       }},
      {"GetOnOwnThread", kit_limit, "got", host_threads, says("thread", "get")},
      {"FutureOnOwnThread", kit_limit, "got", host_threads, says("thread", "future")},
      {"SendOnOwnThread", kit_limit, "accepted", host_threads, says("thread", "send")},
      {"GetOnAWorker", refusal, "would block a worker", host_threads, says("echo", "get")},
  };
}

std::vector<Scenario> refusals() {
  using enum Expect;
  const auto hosts = [](const std::string& names, const SpawnOptions& options) {
    return [=](const Stage& stage) { stage.host<Echo>(names, options); };
  };
  const auto spawns = [](const SpawnOptions& options) {
    return [=](const Stage& stage) {
      (void)stage.spawn<Echo>(options);
      (void)stage.spawn<Echo>(options);
      return "";
    };
  };
  const auto nothing = [](const Stage&) { return ""; };
  return {
      {"BadPattern", refusal, "neither a name nor a pattern", hosts("echo*", {})},
      {"DoubleHost", refusal, "'echo' is already hosted",
       [](const Stage& stage) {
         host_echo(stage);
         host_echo(stage);
       }},
      {"OwnProcessWithoutWorkers", refusal, "add .workers = 1",
       hosts("echo", {.own_process = true})},
      {"LimitWithoutProcess", refusal, "add .own_process", hosts("echo", {.process_jobs_max = 1})},
      {"FailoverWithoutState", refusal, "add TROUPE_STATE", hosts("echo/*", {.fails_over = true})},
      {"StateInOwnProcess", refusal, "remove TROUPE_STATE",
       [](const Stage& stage) { stage.host<Purse>("pool", {.workers = 1, .own_process = true}); }},
      {"WrongClass", refusal, "has no message 'Add' of Purse", host_echo,
       [](const Stage& stage) { return stage.ask<Purse>("echo", Add{"a", 1}); }},
      {"MistypedName", refusal, "did you mean 'echo'", host_echo, says("ecko", "hi")},
      {"SpawnWithOwnProcess", refusal, "cannot give an actor a process", host_echo,
       spawns({.own_process = true})},
      {"SpawnWithABadName", refusal, "without blanks", host_echo, spawns({.name = "two words"})},
      {"SpawnInAPattern", refusal, "belongs to 'purse/*'", host_work, spawns({.name = "purse/1"})},
      {"SpawnTwice", refusal, "twin", host_echo, spawns({.name = "twin"})},
      {"HostAfterStart", refusal, "'late' is hosted too late",
       [](const Stage& stage) {
         host_echo(stage);
         if (stage.system != nullptr) {
           (void)stage.system->find<Echo>("echo");
         } else {
           stage.names().start<Echo>("echo");
         }
         stage.host<Echo>("late");
       },
       nothing},
      {"FindInOwnProcess", refusal, "does not work in a worker with .own_process", host_processes,
       says("pool", "find"), Place::node},
      {"PublishInOwnProcess", refusal, "does not work in a worker with .own_process",
       host_processes, says("pool", "publish"), Place::node},
      {"ReferenceToOwnProcess", refusal, "contains a reference",
       [](const Stage& stage) { stage.host<Greeter>("pool", {.workers = 1, .own_process = true}); },
       nothing, Place::node},
      {"StreamFromOwnProcess", refusal, "cannot reply with a Stream",
       [](const Stage& stage) {
         stage.host<Streamer>("pool", {.workers = 1, .own_process = true});
       },
       nothing, Place::node},
  };
}

struct Row {
  Scenario scenario;
  Place place;

  friend void PrintTo(const Row& row, std::ostream* out) {
    constexpr const char* places[] = {"TestSystem", "Cluster", "Node"};
    *out << row.scenario.name << "_" << places[static_cast<std::size_t>(row.place)];
  }
};

std::vector<Row> table() {
  std::vector<Row> rows;
  for (const auto& part : {work(), waits(), refusals()}) {
    for (const Scenario& scenario : part) {
      for (const Place place : {Place::system, Place::cluster, Place::node}) {
        if (scenario.not_on != place) {
          rows.push_back({scenario, place});
        }
      }
    }
  }
  return rows;
}

constexpr const char* kit_cannot_wait = "cannot wait in the test kit";

/// What a handler of the scenario may throw.
std::string exception_of(const Scenario& scenario) {
  if (scenario.expect == Expect::result) {
    return "it fails";
  }
  return scenario.expect == Expect::refusal ? scenario.text : kit_cannot_wait;
}

std::string play(const Scenario& scenario, Place place) {
  const Notes notes{100};
  if (place == Place::system) {
    TestSystem system;
    system.allow_exception(exception_of(scenario));
    const Stage stage{&system, nullptr, notes};
    scenario.prepare(stage);
    return scenario.act(stage);
  }
  const auto stage_of = [&](node::Node& node) { return Stage{nullptr, &node, notes}; };
  if (place == Place::cluster) {
    Cluster cluster{seed_or(1), [&](node::Node& node) { scenario.prepare(stage_of(node)); }};
    cluster.allow_exception(exception_of(scenario));
    return scenario.act(stage_of(cluster.node("n1")));
  }
  node::Config config;
  config.listen = "tcp://127.0.0.1:0";
  config.store = "temporary:";
  config.log_level = base::LogLevel::warn;
  node::Node node{config};
  scenario.prepare(stage_of(node));
  node.wait_until_ready(1min).value();
  return scenario.act(stage_of(node));
}

class Agreement : public ::testing::TestWithParam<Row> {};

TEST_P(Agreement, Holds) {
  const auto& [scenario, place] = GetParam();
  ::testing::internal::CaptureStderr();
  std::string result;
  try {
    result = play(scenario, place);
  } catch (const std::exception& error) {
    result = error.what();
  }
  base::LogHook::flush_all();
  const std::string printed = ::testing::internal::GetCapturedStderr();
  if (scenario.expect == Expect::refusal) {
    const std::string said = place == Place::node ? result + printed : result;
    EXPECT_NE(said.find(scenario.text), std::string::npos) << result << "\n" << printed;
  } else if (scenario.expect == Expect::kit_limit && place != Place::node) {
    EXPECT_NE(result.find(kit_cannot_wait), std::string::npos) << result;
  } else {
    EXPECT_EQ(result, scenario.text) << printed;
  }
}

INSTANTIATE_TEST_SUITE_P(Kit, Agreement, ::testing::ValuesIn(table()),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace troupe::testing::agreement

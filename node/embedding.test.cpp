// A node in a program that has its own threads, loop, signals and logger.
#include <gtest/gtest.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <thread>

#include "actors/testing/test_actors.hpp"
#include "base/log_hook.hpp"
#include "node/node.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using base::Outcome;
using testing::Add;
using testing::Get;
using testing::Note;
using testing::Wait;

Config embedded(const std::string& name = "first") {
  Config config;
  config.name = name;
  config.listen = "tcp://127.0.0.1:0";
  config.log_level = base::LogLevel::off;
  config.workers = 2;
  return config;
}

/// Counts the numbers that come in order. After Wait it takes no further message.
class Narrow : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Add, Get, Wait>;
  void on(const Add& m) { next_ += m.by == next_ ? 1 : 0; }
  std::int64_t on(const Get&) const { return next_; }
  actors::Task<> on(Wait) { co_await delay(24h); }

 private:
  std::int64_t next_ = 0;
};

class Caller : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Note>;
  explicit Caller(std::function<void()> function) : function_(std::move(function)) {}
  void on(const Note&) { function_(); }

 private:
  std::function<void()> function_;
};

void await_drain(Node& node) {
  const auto left = std::make_shared<std::promise<void>>();
  const auto done = left->get_future();
  node.when_left([left] { left->set_value(); });
  done.wait();
}

enum class Way { local, by_name, remote };

class BlockingSend : public ::testing::TestWithParam<Way> {
 protected:
  void SetUp() override {
    actors::SpawnOptions options{.mailbox_messages_max = 2};
    options.name = GetParam() == Way::local ? "" : "narrow";
    ASSERT_TRUE(first.wait_until_ready(5min).ok());
    to = actor = first.spawn<Narrow>(options).value();
    if (GetParam() == Way::remote) {
      Config config = embedded("second");
      config.seeds = {first.address()};
      config.drain_timeout = 200ms;
      ASSERT_TRUE(second.emplace(config).wait_until_ready(5min).ok());
    }
    if (GetParam() != Way::local) {
      to = sender().find<Narrow>("narrow");
    }
    while (!to.ask(Get{}).get().ok()) {
      std::this_thread::yield();
    }
  }
  void TearDown() override { first.system().stop(actor); }
  Node& sender() { return second ? *second : first; }

  /// Returns the first outcome that is not `accepted`.
  std::future<Outcome> flood(base::Duration timeout) {
    EXPECT_EQ(to.send(Wait{}, 5min).get(), Outcome::accepted);
    std::packaged_task<Outcome()> task{[this, timeout] {
      Outcome outcome = Outcome::accepted;
      while (outcome == Outcome::accepted) {
        outcome = to.send(Add{}, timeout).get();
      }
      return outcome;
    }};
    auto result = task.get_future();
    thread = std::jthread{std::move(task)};
    return result;
  }

  Node first{[] {
    Config config = embedded();
    config.drain_timeout = 200ms;
    return config;
  }()};
  std::optional<Node> second;
  actors::ActorRef<Narrow> actor;
  actors::ActorRef<Narrow> to;
  std::jthread thread;
};

TEST_P(BlockingSend, LosesNothingAndKeepsTheOrder) {
  for (std::int64_t i = 0; i < 100; ++i) {
    auto sending = i < 50 ? to.tell_when_room(Add{i}, 5min) : to.send(Add{i}, 5min);
    ASSERT_EQ(sending.get(), Outcome::accepted);
    ASSERT_EQ(sending.get(), Outcome::accepted);  // sends nothing
  }
  auto count = to.ask(Get{}, 5min).get();
  while (!count.ok() && count.error().outcome == Outcome::mailbox_full) {
    count = to.ask(Get{}, 5min).get();
  }
  EXPECT_EQ(count.value(), 100);
}

TEST_P(BlockingSend, ExpiresWithoutRoom) {
  EXPECT_EQ(flood(20ms).get(), Outcome::expired);
}

TEST_P(BlockingSend, EndsWithItsReceiver) {
  auto result = flood(24h);
  EXPECT_EQ(result.wait_for(20ms), std::future_status::timeout);
  first.system().stop(actor);
  const Outcome outcome = result.get();
  EXPECT_TRUE(outcome == Outcome::stopped || outcome == Outcome::no_such_actor)
      << to_string(outcome);
}

TEST_P(BlockingSend, EndsWithItsNode) {
  auto result = flood(24h);
  EXPECT_EQ(result.wait_for(20ms), std::future_status::timeout);
  (void)sender().leave();
  EXPECT_NE(result.get(), Outcome::expired);
  EXPECT_NE(to.send(Add{}, 24h).get(), Outcome::accepted);
}

TEST_P(BlockingSend, OutlastsADrainOnlyIfItNeedsNoCluster) {
  auto result = flood(24h);
  EXPECT_EQ(result.wait_for(20ms), std::future_status::timeout);
  sender().begin_leave();
  await_drain(sender());
  if (GetParam() == Way::local) {
    EXPECT_EQ(result.wait_for(20ms), std::future_status::timeout);
    first.system().stop(actor);
  }
  EXPECT_NE(result.get(), Outcome::expired);
  EXPECT_NE(to.tell_when_room(Add{}, 24h).get(), Outcome::accepted);
}

INSTANTIATE_TEST_SUITE_P(Ways, BlockingSend,
                         ::testing::Values(Way::local, Way::by_name, Way::remote));

TEST(Embedding, SendDoesNotBlockWhileNothingRunsTheActors) {
  Node node{embedded()};
  const auto narrow = node.system().spawn<Narrow>({.mailbox_messages_max = 1}).value();
  EXPECT_EQ(narrow.send(Add{}, 24h).get(), Outcome::accepted);
  EXPECT_EQ(narrow.send(Add{}, 24h).get(), Outcome::mailbox_full);
  EXPECT_EQ(actors::ActorRef<Narrow>{}.send(Add{}).get(), Outcome::no_such_actor);
}

TEST(Embedding, SendBlocksOnlyAHandlerWithItsOwnThread) {
  Node node{embedded()};
  const auto narrow = node.spawn<Narrow>().value();
  const auto send = [&] { EXPECT_EQ(narrow.send(Add{0}).get(), Outcome::accepted); };
  const auto mistake = node.spawn<Caller>({}, send).value().ask(Note{}, 5min).get();
  EXPECT_NE(mistake.error().reason.find("co_await instead"), std::string::npos);
  EXPECT_EQ(narrow.ask(Get{}, 5min).get().value(), 0);
  EXPECT_TRUE(node.spawn<Caller>({.own_thread = true}, send).value().ask(Note{}, 5min).get().ok());
}

TEST(Embedding, CallbacksOnTheThreadsOfTheNodeDoNotBlock) {
  std::promise<void> on_worker;
  std::promise<Outcome> asked;
  Node node{embedded()};
  const auto narrow = node.spawn<Narrow>().value();
  const auto send = [narrow] { EXPECT_THROW((void)narrow.send(Add{}).get(), std::logic_error); };
  node.when_left(send);
  node.when_left([&asked, narrow] { asked.set_value(narrow.ask(Wait{}).get().error().outcome); });
  node.leave([&on_worker, send](const control::DrainReply&) {
    send();
    on_worker.set_value();
  });
  on_worker.get_future().wait();
  EXPECT_EQ(asked.get_future().get(), Outcome::refused);
  node.system().stop(narrow);
}

TEST(Embedding, ProgramLearnsOfEachKindOfDrain) {
  const std::vector<std::function<void(Node&)>> drains{
      [](Node& node) { node.begin_leave(); }, [](Node& node) { (void)node.leave(); },
      [](Node& node) {
        const auto leave = [&node] {
          EXPECT_THROW((void)node.leave(), std::logic_error);
          node.begin_leave();
        };
        const auto caller = node.spawn<Caller>({}, leave).value();
        EXPECT_TRUE(caller.ask(Note{}, 5min).get().ok());
      },
      [](Node& node) {
        const actors::ActorRef<actors::Protocol<control::Drain>> control{node.control()};
        EXPECT_TRUE(control.ask(control::Drain{}, 5min).get().ok());
      }};
  for (const auto& drain : drains) {
    std::promise<bool> woken;
    Config config = embedded();
    config.handle_signals = false;
    Node node{config};
    node.when_left([] { throw std::runtime_error{"harms no other callback"}; });
    node.when_left([&] { woken.set_value(node.has_left() && node.leave().lost == 0); });
    ASSERT_TRUE(node.wait_until_ready(5min).ok());
    EXPECT_FALSE(node.has_left());
    drain(node);
    EXPECT_TRUE(woken.get_future().get());
    bool is_called = false;
    node.when_left([&] { is_called = true; });
    EXPECT_TRUE(is_called);
  }
}

TEST(Embedding, RunReturnsAfterADrainThatWasAskedForBeforeTheStart) {
  for (const bool handle_signals : {true, false}) {
    Config config = embedded();
    config.handle_signals = handle_signals;
    Node node{config};
    node.begin_leave();
    node.begin_leave();
    EXPECT_EQ(node.run(), 0);
  }
}

std::vector<void (*)(int)> signal_handlers() {
  std::vector<void (*)(int)> handlers;
  for (int number = 1; number <= SIGSYS; ++number) {
    struct sigaction action{};
    ::sigaction(number, nullptr, &action);
    handlers.push_back(action.sa_handler);
  }
  return handlers;
}

int threads_that_take(int signal) {
  int count = 0;
  for (const auto& task : std::filesystem::directory_iterator{"/proc/self/task"}) {
    std::ifstream status{task.path() / "status"};
    for (std::string line; std::getline(status, line);) {
      if (line.starts_with("SigBlk:")) {
        count += (std::stoull(line.substr(7), nullptr, 16) >> (signal - 1)) % 2 == 0 ? 1 : 0;
      }
    }
  }
  return count;
}

[[noreturn]] void run_with_own_signals() {
  const auto before = signal_handlers();
  const LogHook hook{[](const LogLine&) {}};
  Config config = embedded();
  config.http = "127.0.0.1:0";
  config.handle_signals = false;
  config.record_crashes = false;
  Node node{config};
  const auto caller = node.spawn<Caller>({.own_thread = true}, [] {}).value();
  (void)caller.ask(Note{}, 5min).get();
  (void)node.system().spawn<Narrow>({.own_thread = true}).value().ask(Get{}, 5min).get();
  (void)node.wait_until_ready(5min);
  std::cerr << "threads: " << threads_that_take(SIGTERM);
  node.begin_leave();
  const int code = node.run();
  std::cerr << (signal_handlers() == before ? ", same handlers" : ", other handlers");
  std::_Exit(code);
}

TEST(EmbeddingDeathTest, ProgramKeepsAllItsSignals) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(run_with_own_signals(), ::testing::ExitedWithCode(0), "threads: 1, same handlers");
}

void abort_in_second_node() {
  const LogHook hook{[](const LogLine& line) { std::cerr << line.text + '\n'; }};
  Node first{embedded()};
  (void)first.start();
  Config config = embedded("second");
  config.handle_signals = false;
  config.log_level = LogLevel::error;
  Node second{config};
  (void)second.spawn<Caller>({}, [] { std::abort(); }).value().ask(Note{}, 5min).get();
}

TEST(EmbeddingDeathTest, CrashIsLoggedDespiteAHookAndBlockedSignals) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH(abort_in_second_node(), "ends this process: SIGABRT");
}

}  // namespace
}  // namespace troupe::node

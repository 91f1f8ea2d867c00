#include "node/names/shared_names.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <string>

#include "base/clock.hpp"
#include "registry/names/log_entry.hpp"
#include "store/shared_log.hpp"

namespace troupe::node {
namespace {

using registry::Ending;
using registry::NameState;
using registry::StoreAnswer;
using registry::StoreRequest;

const base::NodeId n1{"n1", 1};
const base::NodeId n2{"n2", 2};

registry::Put bound(const std::string& name, const base::NodeId& holder) {
  return {{.name = name, .holder = holder, .actor = {7}, .state = NameState::bound}};
}

class SharedNamesTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = (std::filesystem::temp_directory_path() / "troupe-XXXXXX").string();
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    folder = pattern;
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  std::unique_ptr<SharedNames> open(const base::NodeId& life) {
    return std::make_unique<SharedNames>(folder, life, [this, life](store::StateMachine& names) {
      return store::SharedLog::open({.folder = folder}, names, base::Random{life.incarnation});
    });
  }
  /// Fails the test if there is no answer.
  static StoreAnswer ask(SharedNames& store, const base::NodeId& life, StoreRequest request) {
    auto answer = std::make_shared<std::promise<StoreAnswer>>();
    auto arrived = answer->get_future();
    store.ask(life, std::move(request),
              [answer](StoreAnswer given) { answer->set_value(std::move(given)); });
    if (arrived.wait_for(std::chrono::seconds{20}) != std::future_status::ready) {
      ADD_FAILURE() << "no answer: " << store.problem();
      return {};
    }
    return arrived.get();
  }

  std::string folder;
};

TEST_F(SharedNamesTest, GivesANameToOneProcess) {
  const auto one = open(n1);
  const auto two = open(n2);
  EXPECT_EQ(ask(*one, n1, {.number = 1, .puts = {bound("hits", n1)}}).written,
            std::vector<bool>{true});
  const StoreAnswer late = ask(*two, n2, {.number = 1, .puts = {bound("hits", n2)}});
  EXPECT_EQ(late.written, std::vector<bool>{false});
  ASSERT_EQ(late.changed.size(), 1U);
  EXPECT_EQ(late.changed.front().holder, n1);
}

TEST_F(SharedNamesTest, AnswersForANodeThatCannotReachTheFolder) {
  const auto one = open(n1);
  EXPECT_EQ(ask(*one, n2, {.number = 1, .puts = {bound("hits", n2)}}).written,
            std::vector<bool>{true});
  EXPECT_EQ(ask(*one, n1, {.number = 1}).lives.size(), 2U);
}

TEST_F(SharedNamesTest, EndsOnlyALifeWhoseProcessIsDead) {
  auto one = open(n1);
  const auto two = open(n2);
  const std::vector<Ending> endings{{n1, Ending::How::if_dead, 0}};
  (void)ask(*one, n1, {.number = 1});
  const StoreAnswer before = ask(*two, n2, {.number = 1, .endings = endings});
  EXPECT_EQ(before.lives.size(), 2U);
  one.reset();
  const StoreAnswer after = ask(*two, n2, {.number = 2, .boot = before.boot, .endings = endings});
  EXPECT_EQ(after.lives.size(), 1U);
}

TEST_F(SharedNamesTest, KeepsNamesWhenAllProcessesHaveEnded) {
  (void)ask(*open(n1), n1, {.number = 1, .puts = {bound("hits", n1)}});
  EXPECT_EQ(ask(*open(n2), n2, {.number = 1}).changed.size(), 1U);
}

TEST_F(SharedNamesTest, RefusesAProcessWithTheIncarnationOfADeadOne) {
  EXPECT_EQ(ask(*open(n1), n1, {.number = 1}).ended, 0U);
  const auto again = open(n1);
  EXPECT_EQ(ask(*again, n1, {.number = 1}).ended, n1.incarnation);
  EXPECT_EQ(ask(*again, n1, {.number = 1}).ended, n1.incarnation);
}

TEST_F(SharedNamesTest, EndsOnlyDeadLivesWhenTheBootIdHasChanged) {
  const base::NodeId remote{"remote", 3};
  {
    const auto one = open(n1);
    (void)ask(*one, n1, {.number = 1});
    (void)ask(*one, remote, {.number = 1});
  }
  SharedNames two{folder, n2, [this](store::StateMachine& names) {
                    return store::SharedLog::open({.folder = folder, .boot = "of a new container"},
                                                  names, base::Random{1});
                  }};
  const std::vector<registry::Life> lives = ask(two, n2, {.number = 1}).lives;
  ASSERT_EQ(lives.size(), 2U);
  EXPECT_EQ(lives.back().id, remote) << "its lease may last";
}

/// Whether a start also appends an entry that raises the epochs depends on the clock.
bool is_request_entry(base::ByteView entry) {
  return base::from_wire<registry::LogEntry>(entry).value().request.number != 0;
}

/// Carries out its entries at once, and notes the request after which each sync was asked for.
class SyncingLog final : public store::Log {
 public:
  SyncingLog(store::StateMachine& machine, std::vector<int>& syncs)
      : machine_(machine), syncs_(syncs) {}
  base::Result<void> append(base::ByteView entry) override {
    entries_ += is_request_entry(entry) ? 1 : 0;
    machine_.apply(entry);
    return {};
  }
  base::Result<void> read() override { return {}; }
  void sync(const Synced& done) override {
    syncs_.push_back(entries_);
    done({});
  }

 private:
  store::StateMachine& machine_;
  std::vector<int>& syncs_;
  int entries_ = 0;
};

TEST_F(SharedNamesTest, SyncsBeforeAnAnswerOnlyForANewLifeOrHigherEpochs) {
  std::vector<int> syncs;
  SharedNames one{folder, n1, [&](store::StateMachine& names) {
                    return base::Result<std::unique_ptr<store::Log>>{
                        std::make_unique<SyncingLog>(names, syncs)};
                  }};
  const std::uint64_t boot = ask(one, n1, {.number = 1}).boot;
  (void)ask(one, n1, {.number = 2, .boot = boot, .puts = {bound("hits", n1)}});
  (void)ask(one, n2, {.number = 1});
  (void)ask(one, n1, {.number = 3, .boot = boot});
  (void)ask(one, n1, {.number = 4, .boot = boot, .epoch_min = 1});
  EXPECT_EQ(syncs, (std::vector{1, 3, 5}));
}

/// Carries out its entries at once, and counts the requests among them.
class CountingLog final : public store::Log {
 public:
  CountingLog(store::StateMachine& machine, std::atomic<int>& entries)
      : machine_(machine), entries_(entries) {}
  base::Result<void> append(base::ByteView entry) override {
    entries_ += is_request_entry(entry) ? 1 : 0;
    machine_.apply(entry);
    return {};
  }
  base::Result<void> read() override { return {}; }

 private:
  store::StateMachine& machine_;
  std::atomic<int>& entries_;
};

TEST_F(SharedNamesTest, KeepsOneRequestOfALifeWhileItsLogHangs) {
  std::atomic<int> entries{0};
  std::promise<void> hangs;
  SharedNames one{folder, n1, [&, end = hangs.get_future().share()](store::StateMachine& names) {
                    end.wait();
                    return base::Result<std::unique_ptr<store::Log>>{
                        std::make_unique<CountingLog>(names, entries)};
                  }};
  for (int i = 0; i < 100; ++i) {
    one.ask(n1, {.number = 1}, [](const StoreAnswer&) {});
  }
  hangs.set_value();
  EXPECT_EQ(ask(one, n2, {.number = 1}).lives.size(), 2U);
  EXPECT_LE(entries, 3) << "the first, the last, and that of n2";
}

TEST_F(SharedNamesTest, AnswersARepetitionTogetherWithItsRequest) {
  std::atomic<int> entries{0};
  std::atomic<int> answers{0};
  std::promise<void> hangs;
  std::promise<void> goes_on;
  SharedNames one{folder, n1, [&](store::StateMachine& names) {
                    hangs.set_value();
                    goes_on.get_future().wait();
                    return base::Result<std::unique_ptr<store::Log>>{
                        std::make_unique<CountingLog>(names, entries)};
                  }};
  one.ask(n1, {.number = 1}, [&](const StoreAnswer&) { ++answers; });
  hangs.get_future().wait();
  one.ask(n1, {.number = 1}, [&](const StoreAnswer&) { ++answers; });
  goes_on.set_value();
  (void)ask(one, n2, {.number = 1});
  EXPECT_EQ(answers, 2);
  EXPECT_EQ(entries, 2) << "one of n1, and one of n2";
}

TEST_F(SharedNamesTest, ClosesWithoutWaitingForALogThatHangs) {
  std::promise<void> hangs;
  std::promise<void> goes_on;
  SharedNames one{folder, n1, [&](store::StateMachine&) {
                    hangs.set_value();
                    goes_on.get_future().wait();
                    return base::Error{base::Errc::unavailable, "no answer"};
                  }};
  one.ask(n1, {.number = 1}, [](const StoreAnswer&) { ADD_FAILURE() << "answered"; });
  hangs.get_future().wait();
  EXPECT_FALSE(one.close());
  goes_on.set_value();
}

TEST_F(SharedNamesTest, TellsWhyItDoesNotAnswer) {
  std::filesystem::remove_all(folder);
  const auto one = open(n1);
  one->ask(n1, {.number = 1}, [](const StoreAnswer&) { ADD_FAILURE() << "answered"; });
  const base::SteadyClock clock;
  const base::TimePoint end = clock.now() + std::chrono::seconds{20};
  while (one->problem().empty() && clock.now() < end) {
    std::this_thread::yield();
  }
  EXPECT_NE(one->problem().find(folder), std::string::npos);
}

}  // namespace
}  // namespace troupe::node

// troupe::Client against real nodes. With the argument `node`, this program is one of them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <map>
#include <set>
#include <thread>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

#include "cluster-tests/process/harness/process.hpp"

namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using troupe::cluster_tests::Process;
using Fate = troupe::AskError::Kind;
using Reason = troupe::Undelivered::Reason;

struct Deposit {
  using Reply = std::int64_t;
  std::string id;
  std::int64_t cents = 0;
  static constexpr auto once = &Deposit::id;
  TROUPE_MESSAGE(Deposit, id, cents)
};
struct Rename {
  std::string owner;
  TROUPE_MESSAGE(Rename, owner)
};
struct Count {
  using Reply = troupe::Stream<int>;
  int to = 0;
  TROUPE_MESSAGE(Count, to)
};
struct WhoAreYou {
  using Reply = troupe::AnyRef;
  TROUPE_MESSAGE(WhoAreYou)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, Rename, Count, WhoAreYou>;

  std::int64_t on(const Deposit& m) {
    if (m.cents < 0) {
      throw troupe::Refusal{"no debts", troupe::Errc::invalid_argument};
    }
    return cents_ += m.cents;
  }
  void on(const Rename& m) { owner_ = m.owner; }
  troupe::AnyRef on(const WhoAreYou& /*unused*/) { return self(); }
  static troupe::Task<> on(Count m, troupe::StreamWriter<int> to) {
    for (int number = 1; number <= m.to; ++number) {
      if (co_await to.write(number) != troupe::Outcome::accepted) {
        co_return;
      }
    }
    if (m.to < 0) {
      to.refuse("it cannot count down");
    } else {
      to.finish();
    }
  }

 private:
  std::int64_t cents_ = 0;
  std::string owner_;
  TROUPE_STATE(cents_, owner_)
};

struct Square {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  std::string needs{};  ///< a file, for which the job waits
  std::string ballast{};
  TROUPE_MESSAGE(Square, number, needs, ballast)
};

class Squarer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Square>;
  static std::int64_t on(const Square& m) {
    if (m.number < 0) {
      throw std::runtime_error{"too small"};
    }
    if (!m.needs.empty() && !std::filesystem::exists(m.needs)) {
      throw troupe::RetryAfter{50ms};
    }
    return m.number * m.number + static_cast<std::int64_t>(m.ballast.size());
  }
};

class OnlyDeclared;

/// The text of the ClientError that `act` throws.
std::string failure_of(const std::function<void()>& act) {
  try {
    act();
  } catch (const troupe::ClientError& error) {
    return error.what();
  }
  return "nothing was thrown";
}

class CppClient : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(folder.data()), nullptr); }
  void TearDown() override {
    for (const auto& [number, node] : nodes) {
      std::cout << (HasFailure() ? node->text(troupe::cluster_tests::Stream::errors) : "");
    }
    nodes.clear();
    std::filesystem::remove_all(folder);
  }

  /// Each test process has a loopback address of its own.
  static std::string address(int number) {
    const auto id = static_cast<unsigned>(getpid());
    return "tcp://127." + std::to_string(1 + (id >> 14U) % 250) + "." +
           std::to_string((id >> 7U) & 127U) + "." + std::to_string(1 + (id & 127U)) + ":" +
           std::to_string(17'400 + number);
  }
  void start(int number) {
    const std::string name = "n" + std::to_string(number);
    nodes[number] = nullptr;
    nodes[number] = std::make_unique<Process>(
        Process::Start{.words = {std::filesystem::read_symlink("/proc/self/exe"), "node", "--name",
                                 name, "--listen", address(number), "--seeds", address(1), "--data",
                                 name, "--store", "store"},
                       .files = folder + "/" + name,
                       .directory = folder});
    ASSERT_TRUE(
        nodes[number]->wait_for_text(troupe::cluster_tests::Stream::errors, "ready: ", 30s));
  }

  std::string folder = std::filesystem::temp_directory_path() / "troupe-client-XXXXXX";
  std::map<int, std::unique_ptr<Process>> nodes;
  troupe::Client cluster{address(1) + "," + address(2), {.timeout = 30s}};
};

TEST_F(CppClient, AsksSendsAndReadsStreams) {
  start(1);
  const auto ada = cluster.find<Account>("account", "ada");
  EXPECT_EQ(ada.ask(Deposit{"a", 5}).get().value(), 5);
  EXPECT_EQ(cluster.find<OnlyDeclared>("account/ada").ask(Deposit{"b", 2}).get().value(), 7);
  EXPECT_EQ(ada.ask(Deposit{"a", 5}).to_future().get().value(), 5);
  EXPECT_EQ(ada.ask(Deposit{"c", -1}).get().error().code, troupe::Errc::invalid_argument);
  EXPECT_TRUE(ada.send(Rename{"Ada"}).get().ok());
  EXPECT_TRUE(ada.ask(Rename{"Ada"}).get().ok());
  const auto nobody = cluster.find<troupe::Protocol<Rename>>("nobody");
  EXPECT_EQ(nobody.send(Rename{}).get().error().outcome, troupe::Outcome::no_such_actor);
  EXPECT_THAT(ada.ask(WhoAreYou{}).get().error().reason, HasSubstr("reply with the actor's name"));
  EXPECT_THAT(ada.ask(Rename{std::string(17U << 20U, 'x')}).get().error().reason,
              HasSubstr("pass a path"));

  int last = 0;
  for (const int number : ada.ask(Count{1'000}).get().value()) {
    EXPECT_EQ(number, ++last);
  }
  EXPECT_EQ(last, 1'000);
  EXPECT_EQ(ada.ask(Count{-1}).get().value().next().error().reason, "it cannot count down");
}

TEST_F(CppClient, ServesManyThreadsAndBadCallbacks) {
  start(1);
  const auto squarers = cluster.find<Squarer>("squarers");
  std::promise<void> release;
  std::promise<std::int64_t> inner;
  squarers.ask(Square{1}).then([](const auto&) { throw std::runtime_error{"a test's"}; });
  squarers.ask(Square{2}).then([held = release.get_future().share()](const auto&) { held.wait(); });
  std::vector<std::jthread> threads;
  std::atomic<int> right = 0;
  for (std::int64_t first = 0; first < 4'000; first += 500) {
    threads.emplace_back([&, first] {
      for (std::int64_t number = first; number < first + 500; ++number) {
        right += squarers.ask(Square{number}).get().value_or(-1) == number * number ? 1 : 0;
      }
    });
  }
  threads.clear();
  EXPECT_EQ(right, 4'000);
  squarers.ask(Square{3}).then([&](const troupe::AskResult<std::int64_t>& nine) {
    inner.set_value(squarers.ask(Square{nine.value_or(0)}).get().value_or(-1));
  });
  EXPECT_EQ(inner.get_future().get(), 81);
  release.set_value();
}

TEST_F(CppClient, PublishesAndSubscribes) {
  start(1);
  std::vector<std::string> heard;
  std::promise<void> has_all;
  const auto subscription = cluster.subscribe<Rename>("news", [&](const Rename& m) {
    heard.push_back(m.owner);
    if (heard.size() == 2) {
      has_all.set_value();
    }
    throw std::runtime_error{"a test's"};
  });
  cluster.publish("news", Rename{"one"});
  cluster.publish("news", Square{});
  cluster.publish("news", Rename{"two"});
  ASSERT_EQ(has_all.get_future().wait_for(30s), std::future_status::ready);
  EXPECT_EQ(heard, (std::vector<std::string>{"one", "two"}));
  EXPECT_THAT(failure_of([&] { cluster.publish("", Rename{}); }), HasSubstr("cannot publish"));
}

struct Balance {
  std::int64_t cents = -1;
  TROUPE_MESSAGE(Balance, cents)
};
struct NumberedOwner {
  int owner = 0;
  TROUPE_MESSAGE(NumberedOwner, owner)
};

TEST_F(CppClient, ScansStatesInPages) {
  start(1);
  std::vector<troupe::ClientAsk<std::int64_t>> asks;
  for (int number = 1'000; number < 2'100; ++number) {
    asks.push_back(cluster.find<Account>("account", number).ask(Deposit{"a", number}));
  }
  for (auto& ask : asks) {
    ASSERT_TRUE(ask.get().ok());
  }
  int next = 1'010;
  for (const auto& row : cluster.states<Balance>("account/*", "account/1009")) {
    ASSERT_EQ(row.key + row.problem, std::to_string(next));
    ASSERT_EQ(row.state.cents, next++);
  }
  EXPECT_EQ(next, 2'100);
  EXPECT_THAT(cluster.states<NumberedOwner>("account/*").begin()->problem, HasSubstr("/owner"));
  EXPECT_THAT(failure_of([&] { (void)cluster.states<Balance>("account"); }), HasSubstr("pattern"));
}

TEST_F(CppClient, SubmitsFollowsAndSteersBatches) {
  start(1);
  const std::vector<Square> large{{2, "", std::string(2U << 20U, 'x')}, {-1}, {3}};
  auto batch = cluster.submit<Squarer>("squarers", large, {.id = "mixed", .attempts = 1});
  std::map<std::uint64_t, std::int64_t> replies;
  for (const auto& done : batch) {
    replies[done.index] = done.reply.value_or(-1);
    EXPECT_EQ(done.reason, done.index == 1 ? std::optional{Reason::attempts_used} : std::nullopt);
  }
  EXPECT_EQ(replies, (decltype(replies){{0, 4 + (2 << 20)}, {1, -1}, {2, 9}}));
  EXPECT_TRUE(batch.is_over());
  const auto again =
      cluster.submit<OnlyDeclared>("squarers", large, {.id = "mixed", .attempts = 1});
  EXPECT_EQ(again.progress().size, 3U);
  EXPECT_EQ(cluster.batch<Square>("mixed", 2).begin()->position, 2U);
  EXPECT_THAT(failure_of([&] { cluster.submit<Squarer>("squarers", Square{}, {.id = "mixed"}); }),
              HasSubstr("choose another id"));
  EXPECT_THAT(failure_of([&] { (void)cluster.batch<Rename>("mixed"); }), HasSubstr("are Square"));
  EXPECT_THAT(failure_of([&] { (void)cluster.batch<Square>("none"); }), HasSubstr("no batch"));

  auto held = cluster.submit<Squarer>("squarers", Square{4, folder + "/go"});
  EXPECT_FALSE(held.poll(10ms));
  EXPECT_FALSE(held.is_over());
  held.cancel();
  EXPECT_EQ(held.begin()->reason, Reason::cancelled);
  std::filesystem::create_directory(folder + "/go");
  held.retry();
  std::vector<std::int64_t> retried;
  held.follow([&](const auto& done) { retried.push_back(done.reply.value()); }).wait();
  EXPECT_EQ(retried, std::vector<std::int64_t>{16});
}

TEST_F(CppClient, ShowsAndSteersSingleJobs) {
  start(1);
  const std::vector<Square> three{{3}, {-1}, {4, folder + "/never"}};
  auto batch = cluster.submit<Squarer>("squarers", three, {.id = "night", .attempts = 1});
  EXPECT_FALSE(batch.job(2).reply.has_value());
  EXPECT_TRUE(batch.cancel_job(2));
  std::set<std::string> ids;
  for (const auto& done : batch) {
    ids.insert(done.id);
  }
  EXPECT_EQ(ids, (std::set<std::string>{"night/0", "night/1", "night/2"}));
  EXPECT_EQ(batch.job(0).reply.value_or(0).value_or(-1), 9);
  EXPECT_EQ(batch.job(2).status.state, "cancelled");
  const auto failed = batch.job(1);
  EXPECT_EQ(failed.status.state, "failed");
  EXPECT_EQ(failed.message.value_or(Square{}).number, -1);
  EXPECT_FALSE(failed.reply.value_or(0).ok());
  EXPECT_THAT(failed.status.attempts.at(0).why, HasSubstr("too small"));
  EXPECT_THAT(failure_of([&] { (void)batch.job(3); }), HasSubstr("the job 'night/3'"));

  EXPECT_FALSE(batch.retry_job(0));
  EXPECT_FALSE(batch.cancel_job(0));
  EXPECT_TRUE(batch.retry_job(1));
  EXPECT_FALSE(batch.is_over());
  EXPECT_EQ(batch.begin()->id, "night/1");
  EXPECT_EQ(batch.job(1).status.attempts.size(), 2U);
}

TEST_F(CppClient, PausesAndLimitsPoolsAndBatches) {
  start(1);
  const auto paused = cluster.pause_pool("squarers");
  EXPECT_TRUE(paused.is_paused && paused.is_known);
  auto batch = cluster.submit<Squarer>("squarers", Square{5});
  EXPECT_EQ(batch.job(0).status.state, "paused");
  EXPECT_TRUE(batch.pause().is_paused);
  EXPECT_FALSE(cluster.resume_pool("squarers").is_paused);
  EXPECT_EQ(batch.job(0).status.state, "paused");
  EXPECT_FALSE(batch.resume().is_paused);
  EXPECT_EQ(batch.begin()->reply.value_or(-1), 25);

  cluster.limit_pool("squarers", {.running_jobs_max = 2});
  const auto limits = cluster.limit_pool("squarers", {.jobs_per_second = 0.5}).limits;
  EXPECT_EQ(limits.running_jobs_max, 2U);
  EXPECT_EQ(limits.jobs_per_second, 0.5);
  EXPECT_EQ(cluster.reset_pool_limits("squarers").limits.running_jobs_max, std::nullopt);
  EXPECT_FALSE(cluster.pause_pool("sqarers").is_known);
  EXPECT_THAT(failure_of([&] { cluster.pause_pool("a*"); }), HasSubstr("cannot pause the pool"));
}

TEST_F(CppClient, GetsEachResultOnceThroughRestartsOfTheCluster) {
  start(1);
  constexpr std::size_t count = 600;
  const std::string ballast(4'000, 'x');
  const auto make = [&](std::size_t index) {
    if (index == count / 2) {  // between two parts
      start(1);
    }
    return Square{static_cast<std::int64_t>(index), index < count - 5 ? "" : folder + "/go",
                  ballast};
  };
  auto batch = cluster.submit<Squarer>("squarers", count, make);
  std::set<std::uint64_t> seen;
  std::jthread restart;
  for (const auto& done : batch) {
    ASSERT_TRUE(seen.insert(done.index).second);
    ASSERT_EQ(done.reply.value(), done.index * done.index + ballast.size());
    if (seen.size() == count - 5) {
      nodes.clear();
      std::filesystem::create_directory(folder + "/go");
      // The node would end with this thread.
      restart = std::jthread{[this](const std::stop_token& stop) {
        std::promise<void> over;
        const std::stop_callback tell{stop, [&] { over.set_value(); }};
        start(1);
        over.get_future().wait();
      }};
    }
  }
  EXPECT_EQ(seen.size(), count);
}

TEST_F(CppClient, LeavesAFrozenNodeAndRepeatsOnlyWhatItMay) {
  start(1);
  start(2);
  const auto ada = cluster.find<Account>("account", "ada");
  ASSERT_EQ(ada.ask(Deposit{"a", 5}).get().value(), 5);
  nodes[1]->signal(SIGSTOP);
  auto plain = ada.ask(Rename{"Ada"});
  auto once = ada.ask(Deposit{"b", 2});
  // On a slow machine, the client may have noticed the silence before it has sent anything.
  if (const auto lost = plain.get(); !lost.ok()) {
    EXPECT_EQ(lost.error().outcome, troupe::Outcome::node_lost);
    EXPECT_EQ(lost.error().kind, Fate::may_have_run);
    EXPECT_THAT(lost.error().reason, HasSubstr("no sign of life"));
  }
  nodes[1]->signal(SIGKILL);
  EXPECT_EQ(once.get().value(), 7);
}

TEST_F(CppClient, SaysWhatItHasTried) {
  const troupe::Client hasty{address(1), {.timeout = 250ms}};
  const auto lost = hasty.find<Account>("account/a").ask(Rename{}).get();
  EXPECT_EQ(lost.error().kind, Fate::not_run);
  EXPECT_THAT(lost.error().reason, HasSubstr(address(1)));
  EXPECT_THAT(failure_of([&] { hasty.submit<Squarer>("squarers", Square{}, {.id = "b"}); }),
              HasSubstr("cannot store the batch 'b'"));
  EXPECT_THAT(failure_of([] { troupe::Client{"a:b"}; }), HasSubstr("'a:b' is not HOST"));
}

}  // namespace

int main(int argc, char** argv) {
  if (argc > 1 && std::string_view{argv[1]} == "node") {
    troupe::Node node{troupe::Config::from_command_line(argc, argv)};
    node.host<Account>("account/*");
    node.host<Squarer>("squarers", {.workers = 2});
    return node.run();
  }
  ::testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}

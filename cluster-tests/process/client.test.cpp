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

struct Lend {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string what;
  std::string text{};
  troupe::Duration pause{};  ///< of a crawler, before each link
  TROUPE_MESSAGE(Lend, what, text, pause)
};

std::string failure_of(const std::function<void()>& act);

/// Uses the client of its job.
class Borrower : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Lend>;

  static std::string on(const Lend& m, const troupe::JobContext& job) {
    const troupe::Client cluster = job.client();
    if (m.what == "sum") {
      return sum(job);
    }
    if (m.what == "crawl") {  // without end
      for (const char* link : {"a", "b"}) {
        cluster.submit<Borrower>("threads", Lend{"crawl", m.text + link, m.pause},
                                 {.id = "crawl/" + m.text + link, .delay = m.pause});
      }
    } else if (m.what == "await") {  // a job of the pool `text`
      return cluster.submit<Borrower>(m.text, Lend{}, {.id = job.id() + "/inner"}).reply();
    } else if (m.what == "outlast") {
      auto never = cluster.submit<Squarer>("nobody", Square{}, {.id = job.id() + "/never"});
      troupe::log_info(job.id() + " waits");
      troupe::log_info(failure_of([&] { never.reply(); }));
      troupe::log_info(failure_of(
          [&] { cluster.submit<Squarer>("squarers", Square{}, {.id = job.id() + "/late"}); }));
    }
    return m.text;
  }

 private:
  /// Its first attempt fails after the submit.
  static std::string sum(const troupe::JobContext& job) {
    const std::vector<Square> numbers{{1}, {2}, {3}};
    const auto parts = job.client().submit<Squarer>("squarers", numbers, {.id = job.id() + "/n"});
    std::string text;
    for (const std::int64_t square : parts.replies()) {
      text += std::to_string(square) + " ";
    }
    if (job.attempt() == 1) {
      throw std::runtime_error{"a test's"};
    }
    return text + (parts.was_over() ? "again" : "anew");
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
                                 name, "--store", "store", "--keys", "keys"},
                       .files = folder + "/" + name,
                       .directory = folder});
    ASSERT_TRUE(
        nodes[number]->wait_for_text(troupe::cluster_tests::Stream::errors, "ready: ", 30s));
  }

  /// Asks until the cluster says so.
  static bool comes_true(const std::function<bool()>& claim) {
    const auto end = troupe::cluster_tests::now() + 30s;
    while (!claim()) {
      if (troupe::cluster_tests::now() > end) {
        return false;
      }
    }
    return true;
  }
  bool logs(const std::string& text) {
    return nodes[1]->wait_for_text(troupe::cluster_tests::Stream::errors, text, 30s);
  }
  template <class M>
  typename M::Reply ask_control(const M& message) {
    return cluster.find<OnlyDeclared>("system/control").ask(message).get().value();
  }

  static std::string make_folder() {
    std::string made = std::filesystem::temp_directory_path() / "troupe-client-XXXXXX";
    EXPECT_NE(mkdtemp(made.data()), nullptr);
    Process init{{.words = {TROUPE_TEST_TROUPE, "keys", "init", "--keys", "keys"},
                  .files = made + "/init",
                  .directory = made}};
    EXPECT_EQ(init.wait(30s), 0);
    return made;
  }

  const std::string folder = make_folder();
  const std::string keys = folder + "/keys";
  std::map<int, std::unique_ptr<Process>> nodes;
  troupe::Client cluster{address(1) + "," + address(2), {.keys = keys, .timeout = 30s}};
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

  // Each of these would block the account for as long as the last ask may take.
  (void)ada.ask(Count{1'000}).get();
  (void)ada.ask(Count{1'000});
  (void)ada.ask(Count{1'000}).to_future();
  EXPECT_TRUE(ada.ask(Rename{"Ada"}).get().ok());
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

TEST_F(CppClient, CountsRetriesAndAcceptsFailedJobs) {
  start(1);
  const auto fail = [&](const std::string& id) {
    auto batch = cluster.submit<Squarer>("squarers", Square{-1}, {.id = id, .attempts = 1});
    EXPECT_FALSE(batch.begin()->reply.ok());
    return batch;
  };
  auto first = fail("bad/1");
  const auto behind = cluster.submit<Squarer>("squarers", Square{3}, {.after = {"bad/1"}});
  EXPECT_EQ(first.logs(), cluster.logs("bad/1/0"));
  EXPECT_THAT(failure_of([&] { (void)first.logs(1); }), HasSubstr("the job 'bad/1/1'"));
  EXPECT_TRUE(first.accept().is_accepted);
  EXPECT_EQ(behind.reply(), 9);

  const auto second = fail("bad/2");
  EXPECT_EQ(cluster.batches("bad/").size(), 2U);
  EXPECT_GT(cluster.count_pool("squarers").workers, 0U);
  EXPECT_THAT(failure_of([&] { (void)cluster.count_pool("sqarers"); }), HasSubstr("no such pool"));
  EXPECT_EQ(cluster.retry_failed("squarers", {.failure = "too large"}), 0U);
  EXPECT_EQ(cluster.retry_failed("squarers", {.failure = "too small"}), 1U);
  EXPECT_THAT(failure_of([&] { (void)*second.replies().begin(); }), HasSubstr("too small"));
  EXPECT_EQ(cluster.accept_failed("squarers"), 1U);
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

TEST_F(CppClient, StartsBatchesLaterAndAfterOthers) {
  start(1);
  const troupe::BatchOptions in_an_hour{.id = "later", .delay = 1h, .running_max = 3};
  const auto later = cluster.submit<Squarer>("squarers", Square{2}, in_an_hour);
  EXPECT_FALSE(cluster.submit<Squarer>("squarers", Square{2}, in_an_hour).was_over());
  EXPECT_EQ(later.job(0).status.state, "scheduled");
  const auto start = later.progress().start.value_or(troupe::node::control::BatchStart{});
  EXPECT_EQ(start.running_max, 3U);
  const auto at = cluster.submit<Squarer>("squarers", Square{}, {.start_at = start.time});
  EXPECT_EQ(at.job(0).status.next_time, start.time);

  const auto first = cluster.submit<Squarer>("squarers", Square{3, folder + "/go"});
  const std::vector<Square> two_parts(3, {1, "", std::string(400'000, 'x')});
  const troupe::BatchOptions behind{.id = "second", .after = {first.id()}};
  const auto second = cluster.submit<Squarer>("squarers", two_parts, behind);
  EXPECT_EQ(second.job(2).status.state, "blocked");
  std::filesystem::create_directory(folder + "/go");
  EXPECT_EQ(std::ranges::distance(second.replies()), 3);
  EXPECT_FALSE(second.was_over());
  EXPECT_TRUE(cluster.submit<Squarer>("squarers", two_parts, behind).was_over());
  EXPECT_THAT(
      failure_of([&] { cluster.submit<Squarer>("squarers", Square{}, {.after = {"x-y"}}); }),
      HasSubstr("x-y"));

  auto unhosted = cluster.submit<Squarer>("nobody", Square{}, {.start_within = 1ms});
  const auto ended = *unhosted.begin();
  EXPECT_EQ(ended.reason, Reason::not_started);
  EXPECT_EQ(ended.reply.error().kind, Fate::not_run);
}

TEST_F(CppClient, ReadsRepliesInOrderAndThrowsAtAFailedJob) {
  start(1);
  const std::vector<Square> four{{1, folder + "/go"}, {2}, {-1}, {4}};
  const auto batch = cluster.submit<Squarer>("squarers", four, {.id = "four", .attempts = 1});
  EXPECT_EQ(batch.reply(3), 16) << "before the batch is over";
  std::filesystem::create_directory(folder + "/go");
  std::vector<std::int64_t> replies;
  EXPECT_THAT(failure_of([&] { std::ranges::copy(batch.replies(), std::back_inserter(replies)); }),
              ::testing::AllOf(HasSubstr("the job 'four/2'"), HasSubstr("too small")));
  std::ranges::copy(cluster.batch<Square>("four").replies(3), std::back_inserter(replies));
  EXPECT_EQ(replies, (std::vector<std::int64_t>{1, 4, 16}));
  EXPECT_THAT(failure_of([&] { batch.reply(2); }), HasSubstr("too small"));
  EXPECT_THAT(failure_of([&] { batch.reply(4); }), HasSubstr("has 4 jobs"));
  EXPECT_EQ(std::ranges::distance(batch.replies(4)), 0);

  // These need several pages.
  const auto make = [](std::size_t index) { return Lend{"", std::string(600'000 + index, 'x')}; };
  std::size_t size = 600'000;
  for (const std::string& text : cluster.submit<Borrower>("threads", 5, make).replies()) {
    EXPECT_EQ(text.size(), size++);
  }
  EXPECT_EQ(size, 600'005U);
}

TEST_F(CppClient, NamesTheBatchThatAnExceptionLeavesOpen) {
  start(1);
  const auto submit = [&](const std::string& id, std::size_t count, const auto& error) {
    const auto make = [&](std::size_t index) {
      if (index == count) {
        throw std::remove_cvref_t<decltype(error)>{error};
      }
      return Square{1, "", std::string(600'000, 'x')};
    };
    cluster.submit<Squarer>("squarers", count + 1, make, {.id = id});
  };
  using ::testing::StrEq;
  using ::testing::ThrowsMessage;
  const std::out_of_range standard{"no input"};
  EXPECT_THAT([&] { submit("open", 3, standard); },
              ThrowsMessage<std::out_of_range>(
                  HasSubstr("no input; the batch 'open' stays open, and its first 2 jobs run")));
  EXPECT_EQ(cluster.batch<Square>("open").progress().size, 2U);
  EXPECT_THAT([&] { submit("none", 1, standard); },
              ThrowsMessage<std::out_of_range>(StrEq("no input")));
  ::testing::internal::CaptureStderr();
  EXPECT_THROW(submit("own", 2, troupe::Refusal{"no input"}), troupe::Refusal);
  EXPECT_THAT(::testing::internal::GetCapturedStderr(), HasSubstr("the batch 'own' stays open"));
}

TEST_F(CppClient, TellsWhenFollowingFails) {
  start(1);
  auto batch = cluster.submit<Squarer>("squarers", Square{}, {.id = "brief", .retention = 1s});
  ASSERT_TRUE(comes_true(
      [&] { return failure_of([&] { (void)batch.progress(); }).starts_with("cannot read"); }));
  std::promise<troupe::Errc> told;
  const auto following =
      batch.follow([](const auto&) {},
                   [&](const troupe::ClientError& why) { told.set_value(why.cause().code); });
  EXPECT_THAT(failure_of([&] { following.wait(); }), HasSubstr("'brief'"));
  EXPECT_TRUE(following.is_over());
  EXPECT_EQ(told.get_future().get(), troupe::Errc::not_found);
}

TEST_F(CppClient, SetsAndSteersSchedules) {
  start(1);
  const auto set = [&](const std::string& cron) {
    return cluster.set_schedule<Squarer>("leap", cron, "squarers", Square{3},
                                         {.zone = "Europe/Berlin", .attempts = 2});
  };
  EXPECT_TRUE(set("0 3 29 2 *").is_new);
  EXPECT_FALSE(set("0 3 29 2 *").is_changed);
  EXPECT_THAT(failure_of([&] { set("often"); }), HasSubstr("cannot set the schedule 'leap'"));
  cluster.set_schedule<Squarer>("two", "0 3 L 2 *", "squarers", std::vector<Square>(2),
                                {.overlap = true});
  const auto all = cluster.schedules();
  ASSERT_EQ(all.size(), 2U);
  EXPECT_EQ(all[0].zone, "Europe/Berlin");
  EXPECT_EQ(all[0].options.attempts, 2U);
  EXPECT_TRUE(all[1].options.overlaps);
  EXPECT_EQ(cluster.schedules("tw").at(0).size, 2U);

  EXPECT_TRUE(cluster.pause_schedule("leap").is_paused);
  const std::string id = cluster.run_schedule("leap").runs.at(0).batch;
  EXPECT_EQ(cluster.batch<Square>(id).reply(), 9);
  EXPECT_EQ(cluster.schedule("leap").runs.at(0).batch, id);
  EXPECT_TRUE(cluster.resume_schedule("leap").next_time.has_value());
  EXPECT_EQ(cluster.remove_schedule("leap").name, "leap");
  EXPECT_THAT(failure_of([&] { cluster.run_schedule("leap"); }), HasSubstr("cannot run"));
  EXPECT_THAT(failure_of([&] { (void)cluster.schedule(""); }), HasSubstr("a name has 1 to"));
}

TEST_F(CppClient, IsLentToJobsAndARepeatedAttemptAddsNothing) {
  start(1);
  for (const char* pool : {"threads", "processes"}) {
    EXPECT_EQ(cluster.submit<Borrower>(pool, Lend{"sum"}, {.attempts = 2, .backoff = 1ms}).reply(),
              "1 4 9 again");
  }
  EXPECT_THAT(
      failure_of([&] { cluster.submit<Borrower>("shared", Lend{}, {.attempts = 1}).reply(); }),
      HasSubstr("give the pool .own_thread"));
  EXPECT_THAT(cluster.find<Borrower>("threads").ask(Lend{}).get().error().reason,
              HasSubstr("needs a job"));
  const troupe::JobContext in_test_kit{std::make_shared<troupe::actors::detail::JobState>()};
  EXPECT_THAT([&] { (void)in_test_kit.client(); },
              ::testing::ThrowsMessage<std::logic_error>(HasSubstr("test kit")));
}

TEST_F(CppClient, OfAJobEndsItsWaitAndSubmitsNothingAfterAStop) {
  start(1);
  for (const std::string pool : {"threads", "processes"}) {
    const auto batch = cluster.submit<Borrower>(pool, Lend{"outlast"}, {.id = pool});
    ASSERT_TRUE(logs(pool + "/0 waits"));
    batch.cancel();
    EXPECT_TRUE(logs("cannot read the batch '" + pool + "/0/never': its job was asked to stop"));
    EXPECT_TRUE(logs("cannot store the batch '" + pool + "/0/late': its job was asked to stop"));
    EXPECT_THAT(failure_of([&] { (void)cluster.batch<Square>(pool + "/0/late"); }),
                HasSubstr("no batch"));
  }
}

TEST_F(CppClient, EndsACrawlerByThePrefixOfItsIds) {
  start(1);
  const auto other = cluster.submit<Squarer>("nobody", Square{}, {.id = "crawler"});
  cluster.submit<Borrower>("threads", Lend{"crawl", "-"}, {.id = "crawl/-"});
  const auto listed = [&] {
    return ask_control(troupe::node::control::ListBatches{.prefix = "crawl/"}).batches;
  };
  ASSERT_TRUE(comes_true([&] { return listed().size() >= 20; }));
  EXPECT_FALSE(cluster.cancel_batches("crawl/").empty());
  // The pool has one worker, so this job follows all that the crawler has left.
  cluster.submit<Borrower>("threads", Lend{}, {.priority = -1}).reply();
  for (const troupe::BatchStatus& status : listed()) {
    EXPECT_TRUE(status.is_over()) << status.id;
    EXPECT_LT(status.id.size(), 100U) << "only the limit of ids has ended it";
  }
  EXPECT_TRUE(cluster.cancel_batches("crawl/").empty());
  EXPECT_FALSE(other.progress().is_cancelled);
  EXPECT_THAT(failure_of([&] { cluster.cancel_batches(""); }), HasSubstr("every batch"));
}

TEST_F(CppClient, OfAJobLetsWhyNameADeadlock) {
  start(1);
  for (const std::string pool : {"threads", "processes"}) {
    cluster.submit<Borrower>(pool, Lend{"await", pool}, {.id = pool});
    EXPECT_TRUE(comes_true([&] {
      return ask_control(troupe::node::control::Why{.name = pool}).state == "deadlock";
    })) << pool;
  }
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
  const troupe::Client hasty{address(1), {.keys = keys, .timeout = 250ms}};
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
    troupe::Node node{
        troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments)};
    node.host<Account>("account/*");
    node.host<Squarer>("squarers", {.workers = 2});
    node.host<Borrower>("shared", {.workers = 1});
    node.host<Borrower>("threads", {.own_thread = true, .workers = 1});
    node.host<Borrower>("processes", {.workers = 1, .own_process = true});
    return node.run();
  }
  ::testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}

// The snippets of the guides to actors in docs/, each with a test of what its page says.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <stdexcept>
#include <string>
#include <troupe/client.hpp>
#include <troupe/cluster_testing.hpp>
#include <troupe/codec.hpp>
#include <troupe/testing.hpp>
#include <troupe/troupe.hpp>
#include <variant>
#include <vector>

namespace {

using namespace std::chrono_literals;
using troupe::testing::Cluster;
using troupe::testing::Probe;
using troupe::testing::TestSystem;

struct Deposit {
  int cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};
struct GetBalance {
  using Reply = int;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetBalance)
};
struct Refund {
  std::string id;
  int cents = 0;
  static constexpr auto once = &Refund::id;
  static constexpr auto once_retention = std::chrono::hours{72};
  TROUPE_MESSAGE(Refund, id, cents)
};
struct Close {
  TROUPE_MESSAGE(Close)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance, Refund, Close>;

  void on(const Deposit& m) {
    cents_ += m.cents;
    if (cents_ < 0) {
      throw std::range_error{"overdrawn"};  // undoes the line above
    }
  }
  int on(const GetBalance&) const { return cents_; }
  void on(const Refund& m) { cents_ += m.cents; }
  void on(const Close&) { erase_state(); }

 private:
  int cents_ = 0;
  TROUPE_STATE(cents_)
};

TEST(Manual, AFailedHandlerIsUndoneAndAnErasedStateIsGone) {
  TestSystem system;
  system.allow_exception("overdrawn");
  system.host<Account>("account/*");
  const auto ada = system.find<Account>("account", "ada");
  EXPECT_TRUE(system.ask(ada, Deposit{500}).ok());
  EXPECT_FALSE(system.ask(ada, Deposit{-900}).ok());  // the handler throws
  EXPECT_EQ(system.ask(ada, GetBalance{}).value(), 500);

  EXPECT_TRUE(system.ask(ada, Close{}).ok());
  EXPECT_EQ(system.ask(ada, GetBalance{}).value(), 0);
}

class RenamedAccount : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetBalance>;
  int on(const GetBalance&) const { return balance_; }

 private:
  static constexpr troupe::FormerField former_fields[] = {
      {.name = "cents", .now = "balance"},  // renamed
      {.name = "fee"}};                     // removed
  int balance_ = 0;
  TROUPE_STATE(balance_)
};

TEST(Manual, ARenamedFieldKeepsItsValue) {
  troupe::testing::MemoryStore store;
  {
    TestSystem old;
    old.host<Account>("ada", {.store = &store});
    EXPECT_TRUE(old.ask(old.find<Account>("ada"), Deposit{500}).ok());
  }
  TestSystem system;
  system.host<RenamedAccount>("ada", {.store = &store});
  EXPECT_EQ(system.ask(system.find<RenamedAccount>("ada"), GetBalance{}).value(), 500);
}

void host_accounts(troupe::Node& node) {
  node.host<Account>("account/*", {.idle = 1min});
}

TEST(Manual, AnAccountOutlivesEachFault) {
  Cluster cluster{1, host_accounts};  // the seed, and a function that prepares each node
  const auto ada = cluster.find<Account>("account", "ada");
  ASSERT_TRUE(cluster.ask(ada, Refund{"r-1", 500}).ok());

  cluster.kill("n2");
  EXPECT_EQ(cluster.ask(ada, GetBalance{}, 1min).value(), 500);
  cluster.start("n2");
  ASSERT_TRUE(cluster.run_until([&] { return cluster.node("n2").is_ready(); }, 1min));

  const auto is_n3_ready = [&] { return cluster.node("n3").is_ready(); };
  cluster.cut({"n3"});
  ASSERT_TRUE(cluster.run_until([&] { return !is_n3_ready(); }, 1min));
  EXPECT_EQ(cluster.ask(ada, GetBalance{}, 1min).value(), 500);
  cluster.heal();
  ASSERT_TRUE(cluster.run_until(is_n3_ready, 1min));

  cluster.freeze("n2");
  cluster.run_for(10s);  // longer than the lease, so its actors fail over
  cluster.thaw("n2");
  EXPECT_TRUE(cluster.ask(ada, Refund{"r-1", 500}, 1min).ok());  // a repeat
  EXPECT_EQ(cluster.ask(ada, GetBalance{}, 1min).value(), 500);
}

struct Tick {
  TROUPE_MESSAGE(Tick)
};

class Game : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  using Internal = troupe::Protocol<Tick>;

  void on_start() override {
    every(1s, Tick{});
    set_receive_timeout(5min, {.ignores_timers = true});
  }
  void on(const troupe::ReceiveTimeout&) { stop(); }
  void on(const Tick&) {}
};

TEST(Manual, AnIdleActorEndsAlthoughItTicks) {
  TestSystem system;
  const auto game = system.spawn<Game>();
  Probe watcher = system.probe();
  watcher.watch(game);
  EXPECT_EQ(watcher.expect_terminated(game, 6min).reason, troupe::ExitReason::stopped);
}

struct Import {
  std::vector<Deposit> deposits;
  TROUPE_MESSAGE(Import, deposits)
};
struct End {
  TROUPE_MESSAGE(End)
};

class Clerk : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Import, GetBalance>;

  troupe::Task<> on(Import m) {
    const auto journal = find<troupe::Protocol<Deposit, End>>("journal");
    for (const Deposit& deposit : m.deposits) {
      const troupe::Outcome outcome = co_await journal.tell_when_room(deposit);
      if (outcome != troupe::Outcome::accepted) {
        throw troupe::Refusal{"the journal takes no deposits"};
      }
    }
    const troupe::Outcome last = co_await journal.send<End>();  // waits for a receipt
    if (last != troupe::Outcome::accepted) {
      throw troupe::Refusal{"some deposits may be lost"};
    }
  }
  void on(const GetBalance& m, troupe::ReplyTo<int> asker) {
    (void)asker.forward(find<Account>("account", "ada"), m);
  }
};

TEST(Manual, AProbeStandsInForANamedActor) {
  TestSystem system;
  const auto clerk = system.spawn<Clerk>();
  Probe ada = system.probe("account/ada");
  auto balance = clerk.ask(GetBalance{});  // the clerk asks account/ada
  ada.expect<GetBalance>();
  ada.reply(500);
  EXPECT_EQ(balance.get().value(), 500);
}

struct Night {
  TROUPE_MESSAGE(Night)
};

/// Pays ada each night at three.
class Shop : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  using Internal = troupe::Protocol<Night>;
  explicit Shop(int* refused) : refused_(refused) {}

  void on_start() override { remind(troupe::CronSchedule{"0 3 * * *", "UTC"}, Night{}); }
  void on(const Night&) { deliver(find<Account>("account", "ada"), Deposit{500}); }
  void on(const troupe::Undelivered&) { ++*refused_; }

 private:
  int* refused_;
  TROUPE_STATE()
};

TEST(Manual, AProbeTakesADeliveryOnTheChosenDate) {
  using namespace std::chrono;
  TestSystem system{{.calendar = sys_days{2030y / March / 1} + 2h}};
  int refused = 0;
  system.host<Shop>("shop", {}, &refused);
  Probe ada = system.probe("account/ada");
  (void)system.find<Shop>("shop");
  ada.expect_none(59min);
  EXPECT_EQ(floor<days>(system.clock().wall_now()), sys_days{2030y / March / 1});

  EXPECT_EQ(ada.expect<Deposit>(2min).cents, 500);  // the shop has called deliver()
  ada.refuse("the account is closed");              // the shop gets Undelivered
  EXPECT_EQ(refused, 1);
}

TEST(Manual, ASeriesArrivesBeforeItsEnd) {
  TestSystem system;
  Probe journal = system.probe("journal");
  EXPECT_TRUE(system.ask(system.spawn<Clerk>(), Import{{Deposit{5}}}).ok());
  EXPECT_EQ(journal.expect<Deposit>().cents, 5);
  journal.expect<End>();
}

struct Pay {
  std::string to;
  int cents = 0;
  TROUPE_MESSAGE(Pay, to, cents)
};
struct Buy {
  using Reply = int;
  std::string id;
  int cents = 0;
  static constexpr auto once = &Buy::id;
  TROUPE_MESSAGE(Buy, id, cents)
};
struct Approve {
  using Reply = bool;
  static constexpr bool idempotent = true;
  int cents = 0;
  TROUPE_MESSAGE(Approve, cents)
};

struct Risk : troupe::Actor {
  using Protocol = troupe::Protocol<Approve>;
  bool on(const Approve& m) const { return m.cents <= 50; }
};

class Wallet : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Pay, Buy, GetBalance>;

  void on(const Pay& m) {
    cents_ -= m.cents;
    deliver(find<Account>("account", m.to), Deposit{m.cents});
    if (cents_ < 0) {
      throw troupe::Refusal{"the amount is not covered"};  // undoes both lines above
    }
  }
  troupe::Task<int> on(Buy m) {  // Buy has `once`
    cents_ -= m.cents;
    const auto approved = co_await find<Risk>("risk").ask<Approve>(m.cents);
    if (cents_ < 0 || !approved.value()) {
      throw troupe::Refusal{"declined"};  // also undoes the line before the wait
    }
    co_return cents_;
  }
  int on(const GetBalance&) const { return cents_; }
  void on(const troupe::Undelivered& m) { cents_ += m.message<Deposit>()->cents; }

 private:
  int cents_ = 100;
  TROUPE_STATE(cents_)
};

TEST(Manual, ARefusalUndoesChangesAndDeliveries) {
  TestSystem system;
  system.host<Wallet>("wallet/*");
  system.host<Account>("account/*");
  const auto ada = system.find<Wallet>("wallet", "ada");
  const auto bob = system.find<Account>("account", "bob");

  EXPECT_FALSE(system.ask(ada, Pay{"bob", 500}).ok());  // Ada has 100
  system.run_until_idle();
  EXPECT_EQ(system.ask(ada, GetBalance{}).value(), 100);
  EXPECT_EQ(system.ask(bob, GetBalance{}).value(), 0);

  EXPECT_TRUE(system.ask(ada, Pay{"bob", 30}).ok());
  system.run_until_idle();
  EXPECT_EQ(system.ask(bob, GetBalance{}).value(), 30);
}

TEST(Manual, ACoroutineWithOnceIsOneTransaction) {
  troupe::testing::for_each_seed(5, [](std::uint64_t seed) {
    Cluster cluster{seed, [](troupe::Node& node) {
                      node.host<Wallet>("wallet/*");
                      node.host<Risk>("risk");
                    }};
    const auto ada = cluster.find<Wallet>("wallet", "ada");
    cluster.begin_faults();
    for (int i = 1; i <= 5; ++i) {
      auto large = ada.ask(Buy{"large " + std::to_string(i), 60}, 1min);
      auto small = ada.ask(Buy{"small " + std::to_string(i), 5}, 1min);
      EXPECT_EQ(large.get().error().reason, "declined");
      EXPECT_EQ(small.get().value(), 100 - 5 * i);
    }
    cluster.end_faults();
    EXPECT_EQ(cluster.ask(ada, GetBalance{}).value(), 75);
  });
}

struct LogIn {
  int code = 0;
  TROUPE_MESSAGE(LogIn, code)
};
struct GetFailures {
  using Reply = int;
  TROUPE_MESSAGE(GetFailures)
};

class User : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<LogIn, GetFailures>;

  troupe::Task<> on(LogIn m) {
    if (m.code != code_) {
      ++failures_;
      co_await saved();  // the refusal does not undo what is stored
      throw troupe::Refusal{"wrong code"};
    }
  }
  int on(const GetFailures&) const { return failures_; }

 private:
  int code_ = 4711;
  int failures_ = 0;
  TROUPE_STATE(code_, failures_)
};

TEST(Manual, AFailedLoginIsCountedAlthoughItIsRefused) {
  TestSystem system;
  system.host<User>("user/*");
  const auto ada = system.find<User>("user", "ada");
  EXPECT_EQ(system.ask(ada, LogIn{1234}).error().kind, troupe::AskError::Kind::refusal);
  EXPECT_TRUE(system.ask(ada, LogIn{4711}).ok());
  EXPECT_EQ(system.ask(ada, GetFailures{}).value(), 1);
}

struct Header {
  int tenant = 0;
  TROUPE_MESSAGE(Header, tenant)
};
struct Order : Header {
  int cents = 0;
  TROUPE_MESSAGE(Order, cents)
};

struct Drawing {
  std::map<std::pair<int, int>, std::string> tiles;
  std::variant<std::monostate, double, std::string> scale;
  TROUPE_MESSAGE(Drawing, tiles, scale)
};

template <class M>
M sent(const M& message) {
  return troupe::base::from_wire<M>(troupe::base::to_wire_by_name(message)).value();
}

TEST(Manual, FieldsArriveEqual) {
  EXPECT_EQ(sent(Order{{7}, 5}).tenant, 7);
  const Drawing drawing{{{{0, 1}, "wall"}}, 1.5};
  EXPECT_EQ(sent(drawing).tiles, drawing.tiles);
  EXPECT_EQ(sent(drawing).scale, drawing.scale);
}

struct Render {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string file;
  TROUPE_MESSAGE(Render, file)
};

struct Renderer : troupe::Actor {
  using Protocol = troupe::Protocol<Render>;
  std::string on(const Render& m) { return m.file + ".png"; }
};

struct AccountState {  // any fields of TROUPE_STATE, without their final underscore
  int cents = 0;
  TROUPE_MESSAGE(AccountState, cents)
};

void feed(const troupe::ActorRef<Account>& account, const std::vector<Deposit>& deposits) {
  for (const Deposit& deposit : deposits) {
    if (account.tell_when_room(deposit, 1min).get() != troupe::Outcome::accepted) {
      throw std::runtime_error{"the account takes no deposits"};
    }
  }
}

void call_accounts(const troupe::Client& cluster) {
  const auto ada = cluster.find<Account>("account", "ada");
  const troupe::AskResult<void> queued = ada.send(Deposit{500}).get();  // it is in the mailbox
  const troupe::AskResult<int> balance = ada.ask(GetBalance{}).get();
  EXPECT_TRUE(queued.ok());
  EXPECT_EQ(balance.value(), 500);

  int total = 0;
  for (const auto& row : cluster.states<AccountState>("account/*")) {
    if (row.problem.empty()) {
      total += row.state.cents;  // row.name is account/ada, row.key is ada
    }
  }
  EXPECT_EQ(total, 500);
}

void run_batches(const troupe::Client& cluster) {
  const std::vector<Render> frames{{"a.svg"}, {"b.svg"}};
  auto batch = cluster.submit<Renderer>("renderers", frames, {.id = "film/frames", .attempts = 3});
  std::vector<std::string> lines(frames.size());
  for (const auto& done : batch) {  // as the jobs finish
    lines[done.index] = done.reply.ok() ? done.reply.value() : done.reply.error().reason;
  }

  std::vector<std::string> pictures;
  for (const std::string& picture : batch.replies()) {
    pictures.push_back(picture);
  }
  EXPECT_EQ(pictures, lines);

  const auto job = batch.job(1);
  EXPECT_EQ(job.status.state, "succeeded");
  EXPECT_FALSE(batch.retry_job(1));  // it has succeeded, so nothing changes

  const auto poster = cluster.submit<Renderer>(
      "renderers", Render{"poster.svg"}, {.id = "film/poster", .delay = 1h, .after = {batch.id()}});

  const auto cancelled = cluster.cancel_batches("film/");  // "film" would also match "filmstrip"
  EXPECT_EQ(std::count(cancelled.begin(), cancelled.end(), poster.id()), 1);
}

void manage_jobs(const troupe::Client& cluster) {
  cluster.set_schedule<Renderer>("nightly", "0 3 * * *", "renderers", Render{"map.svg"},
                                 {.zone = "Europe/Berlin", .attempts = 3});
  EXPECT_EQ(cluster.schedules().size(), 1U);

  cluster.pause_pool("renderers");
  cluster.limit_pool("renderers", {.running_jobs_max = 4, .jobs_per_second = 0.5});
  cluster.resume_pool("renderers");
  EXPECT_FALSE(cluster.reset_pool_limits("renderers").is_paused);
}

TEST(Manual, AClientCallsARealNode) {
  troupe::Config config;
  config.cluster = "manual";
  config.listen = "tcp://127.0.0.1:0";
  config.store = "temporary:";
  troupe::Node node{config};
  host_accounts(node);
  node.host<Renderer>("renderers", {.workers = 2});
  ASSERT_TRUE(node.start().ok());
  ASSERT_TRUE(node.wait_until_ready(1min).ok());

  const troupe::Client cluster{node.address(), {.timeout = 1min}};
  call_accounts(cluster);
  run_batches(cluster);
  manage_jobs(cluster);

  const auto bob = node.find<Account>("account", "bob");
  feed(bob, {Deposit{2}, Deposit{3}});
  EXPECT_EQ(bob.ask(GetBalance{}, 1min).get().value(), 5);
}

}  // namespace

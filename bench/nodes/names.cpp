#include <algorithm>
#include <future>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "bench/figure.hpp"
#include "bench/nodes/works.hpp"
#include "bench/windowed.hpp"
#include "troupe/troupe.hpp"

// What a name costs beside a reference, in a node of its own: looking it up, sending to it, asking
// it, and waking its actor.

namespace troupe::bench {

namespace {
namespace names {

using actors::ActorRef;
using base::Outcome;

using Sink = WindowedSink<LocalItem>;
using Source = WindowedSource<LocalItem>;

constexpr std::uint64_t window = 10'000;
constexpr int other_names = 1'000;

void look_up(Node& node, std::uint64_t count) {
  for (int i = 0; i < other_names; ++i) {
    (void)node.find<Sink>("other-" + std::to_string(i));
  }
  const std::string name = "sink";
  const auto known = node.find<Sink>(name);
  std::uint64_t same = 0;
  const Stopwatch watch;
  for (std::uint64_t i = 0; i < count; ++i) {
    same += node.find<Sink>(name) == known ? 1 : 0;
  }
  const double seconds = watch.seconds();
  require(same == count, "a look-up found somebody else");
  print_latency("look-up", count, seconds);
}

void flood(Node& node, const ActorRef<Sink>& sink, std::uint64_t count) {
  std::promise<std::uint64_t> done;
  const std::function<void(std::uint64_t)> finish = [&](std::uint64_t sum) { done.set_value(sum); };
  const auto source = node.spawn<Source>({}, sink, count, window, finish).value();
  const Stopwatch watch;
  require(source.tell(Go{}) == Outcome::accepted, "the source did not start");
  const std::uint64_t sum = done.get_future().get();
  const double seconds = watch.seconds();
  require(sum == sum_of_values(count), "the sum of the items is wrong");
  print_latency("send", count, seconds);
}

struct Deposit {
  using Reply = std::uint64_t;
  std::uint64_t cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};
struct AskAll {
  std::vector<ActorRef<actors::Protocol<Deposit>>> accounts;
  std::uint64_t asks = 0;
  TROUPE_MESSAGE(AskAll, accounts, asks)
};

class Account : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Deposit, WhoAreYou>;
  std::uint64_t on(const Deposit& m) { return cents_ += m.cents; }
  actors::AnyRef on(const WhoAreYou&) { return self(); }

 private:
  std::uint64_t cents_ = 0;
  TROUPE_STATE(cents_)
};

/// One ask after another, to each account in turn.
class Asker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<AskAll>;
  explicit Asker(std::vector<double>* seconds) : seconds_(seconds) {}
  actors::Task<> on(AskAll m) {
    for (std::uint64_t i = 0; i < m.asks; ++i) {
      const Stopwatch watch;
      const auto cents = co_await m.accounts[i % m.accounts.size()].ask<Deposit>(0);
      require(cents.ok() && cents.value() == 1, "a balance is wrong");
      if (seconds_ != nullptr) {
        seconds_->push_back(watch.seconds());
      }
    }
  }

 private:
  std::vector<double>* const seconds_;
};

double ask(Node& node, std::vector<ActorRef<actors::Protocol<Deposit>>> accounts,
           std::uint64_t asks, std::vector<double>* seconds = nullptr) {
  const auto asker = node.spawn<Asker>({}, seconds).value();
  const Stopwatch watch;
  require(asker.ask(AskAll{std::move(accounts), asks}, std::chrono::hours{1}).get().ok(),
          "the asker failed");
  return watch.seconds();
}

/// To an actor that is awake.
void ask_one(Node& node, bool is_by_name, std::uint64_t count) {
  const auto account = node.find<Account>("account", 1);
  require(account.ask(Deposit{1}).get().ok(), "the account does not answer");
  const ActorRef<Account> reference{account.ask(WhoAreYou{}).get().value()};
  print_latency("ask", count, ask(node, {is_by_name ? account : reference}, count));
}

/// The first ask to each of many actors that sleep, and have stored state.
void wake(Node& node, std::uint64_t count) {
  std::vector<ActorRef<actors::Protocol<Deposit>>> accounts;
  for (std::uint64_t i = 0; i < count; ++i) {
    accounts.push_back(node.find<Account>("sleepy", i));
    require(accounts.back().ask<Deposit>(1).get().ok(), "an account does not answer");
  }
  while (node.system().actor_count() > 100) {
    std::this_thread::yield();
  }
  std::vector<double> seconds;
  (void)ask(node, std::move(accounts), count, &seconds);
  std::sort(seconds.begin(), seconds.end());
  print_figure("wake-p50", seconds[seconds.size() / 2] * 1e3, "ms");
}

void run(std::string_view work, std::uint64_t count) {
  Config config;
  config.listen = "tcp://127.0.0.1:0";
  config.store = "temporary:";
  config.log_level = base::LogLevel::warn;
  config.workers = 1;  // which cores the two actors are on costs more than a name does
  Node node{config};
  node.host<Account>("account/*");
  node.host<Account>("sleepy/*", {.idle = std::chrono::milliseconds{1}});
  node.start().value();
  node.wait_until_ready(std::chrono::seconds{20}).value();
  const auto spawned =
      node.spawn<Sink>({.name = "sink", .mailbox_messages_max = 2 * window}).value();
  const auto answer = spawned.ask(WhoAreYou{}).get();
  require(answer.ok(), "the sink does not answer");
  if (work == "look-up") {
    look_up(node, count);
  } else if (work == "by-name") {
    flood(node, node.find<Sink>("sink"), count);
  } else if (work == "by-reference") {
    flood(node, ActorRef<Sink>{answer.value()}, count);
  } else if (work == "ask-by-name" || work == "ask-by-reference") {
    ask_one(node, work == "ask-by-name", count);
  } else {
    wake(node, count);
  }
}

}  // namespace names
}  // namespace

void measure_names(const Arguments& arguments) {
  using namespace names;
  run(arguments.choice, static_cast<std::uint64_t>(arguments.count));
}

}  // namespace troupe::bench

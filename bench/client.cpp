// bench-client [ASKS]: the asks of a troupe::Client against those of a member, in turn. Both ask
// the same actor in another process, from a plain thread. The member also asks from an actor.

#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <deque>
#include <string>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

#include "bench/figure.hpp"

namespace {

using troupe::bench::require;
using troupe::bench::Stopwatch;
using troupe::bench::value_of;

constexpr std::chrono::seconds patience{60};
constexpr std::size_t rounds = 5;

struct Question {
  using Reply = std::uint64_t;
  std::uint64_t number = 0;
  TROUPE_MESSAGE(Question, number)
};
class Answerer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Question>;
  static std::uint64_t on(const Question& m) { return value_of(m.number); }
};

struct Load {
  std::uint64_t asks = 0;
  std::uint64_t open_max = 0;
  TROUPE_MESSAGE(Load, asks, open_max)
};
class Asker : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Load>;
  troupe::Task<> on(Load load) {
    const auto answerer = find<Answerer>("answerer");
    std::deque<troupe::Ask<std::uint64_t>> open;
    for (std::uint64_t sent = 0, answered = 0; answered < load.asks; ++answered) {
      for (; sent < load.asks && open.size() < load.open_max; ++sent) {
        open.push_back(answerer.ask(Question{sent}, patience));
      }
      troupe::Ask<std::uint64_t> oldest = std::move(open.front());
      open.pop_front();
      const auto answer = co_await oldest;
      require(answer.ok() && *answer == value_of(answered), "an answer is wrong");
    }
  }
};

template <class Ref>
void ask_from_thread(const Ref& answerer, Load load) {
  std::deque<decltype(answerer.ask(Question{}, patience))> open;
  for (std::uint64_t sent = 0, answered = 0; answered < load.asks; ++answered) {
    for (; sent < load.asks && open.size() < load.open_max; ++sent) {
      open.push_back(answerer.ask(Question{sent}, patience));
    }
    const auto answer = open.front().get();
    require(answer.ok() && *answer == value_of(answered), "an answer is wrong");
    open.pop_front();
  }
}

troupe::Config config_of(const char* name) {
  troupe::Config config;
  config.name = name;
  config.listen = "tcp://127.0.0.1:0";
  config.log_level = troupe::base::LogLevel::error;
  return config;
}

/// Writes the node's address to `pipe`.
int run_answerer(int pipe) {
  require(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0, "prctl");
  troupe::Node node{config_of("answerer")};
  node.start().value();
  (void)node.spawn<Answerer>({.name = "answerer"}).value();
  const std::string address = node.address();
  require(write(pipe, address.data(), address.size()) > 0, "write");
  return node.run();
}

/// Prints the median rates, in asks a second.
void compare(troupe::Node& member, const troupe::Client& client, Load load) {
  const auto asker = member.spawn<Asker>({}).value();
  const std::array<std::function<void()>, 3> ways{
      [&] { ask_from_thread(client.find<Answerer>("answerer"), load); },
      [&] { ask_from_thread(member.find<Answerer>("answerer"), load); },
      [&] { asker.ask(load, 10 * patience).get().value(); }};
  std::array<std::array<double, rounds>, ways.size()> rates{};
  for (std::size_t round = 0; round < rounds; ++round) {
    for (std::size_t way = 0; way < ways.size(); ++way) {
      const Stopwatch watch;
      ways[way]();
      rates[way][round] = static_cast<double>(load.asks) / watch.seconds();
    }
  }
  const auto median = [&](std::size_t way) {
    std::ranges::sort(rates[way]);
    return rates[way][rounds / 2];
  };
  fmt::print(
      "{:4} open: client {:8.0f}/s, member's thread {:8.0f}/s ({:.2f}), its actor {:8.0f}/s "
      "({:.2f})\n",
      load.open_max, median(0), median(1), median(0) / median(1), median(2), median(0) / median(2));
}

}  // namespace

int main(int argc, char** argv) {
  const std::uint64_t asks = argc > 1 ? std::stoull(argv[1]) : 400'000;
  std::array<int, 2> ends{};
  require(pipe(ends.data()) == 0, "pipe");
  const pid_t answerer = fork();
  require(answerer >= 0, "fork");
  if (answerer == 0) {
    return run_answerer(ends[1]);
  }
  close(ends[1]);
  std::array<char, 256> address{};
  require(read(ends[0], address.data(), address.size() - 1) > 0, "the other node did not start");
  {
    troupe::Config config = config_of("member");
    config.seeds = {address.data()};
    troupe::Node member{config};
    member.start().value();
    member.wait_until_ready(patience).value();
    const troupe::Client client{address.data()};
    compare(member, client, {std::max<std::uint64_t>(asks / 20, 1), 1});
    compare(member, client, {asks, 64});
    compare(member, client, {asks, 256});
  }
  require(kill(answerer, SIGTERM) == 0 && waitpid(answerer, nullptr, 0) == answerer, "kill");
}

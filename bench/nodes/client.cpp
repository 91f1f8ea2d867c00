#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <string>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

#include "bench/figure.hpp"
#include "bench/nodes/forked_cluster.hpp"
#include "bench/nodes/measuring.hpp"
#include "bench/nodes/works.hpp"

// The asks of a troupe::Client against those of a member, in turn. Both ask the same actor in
// another process, from a plain thread. The member also asks from an actor.

namespace troupe::bench {

namespace {
namespace client_asks {

constexpr std::chrono::seconds patience{60};
constexpr std::size_t rounds = 5;

struct Question {
  using Reply = std::uint64_t;
  std::uint64_t number = 0;
  TROUPE_MESSAGE(Question, number)
};
class Answerer : public Actor {
 public:
  using Protocol = troupe::Protocol<Question>;
  static std::uint64_t on(const Question& m) { return value_of(m.number); }
};

struct Questions {
  std::uint64_t asks = 0;
  std::uint64_t open_max = 0;
  TROUPE_MESSAGE(Questions, asks, open_max)
};
class Questioner : public Actor {
 public:
  using Protocol = troupe::Protocol<Questions>;
  Task<> on(Questions questions) {
    const auto answerer = find<Answerer>("answerer");
    std::deque<Ask<std::uint64_t>> open;
    for (std::uint64_t sent = 0, answered = 0; answered < questions.asks; ++answered) {
      for (; sent < questions.asks && open.size() < questions.open_max; ++sent) {
        open.push_back(answerer.ask(Question{sent}, patience));
      }
      Ask<std::uint64_t> oldest = std::move(open.front());
      open.pop_front();
      const auto answer = co_await oldest;
      require(answer.ok() && *answer == value_of(answered), "an answer is wrong");
    }
  }
};

template <class Ref>
void ask_from_thread(const Ref& answerer, Questions questions) {
  std::deque<decltype(answerer.ask(Question{}, patience))> open;
  for (std::uint64_t sent = 0, answered = 0; answered < questions.asks; ++answered) {
    for (; sent < questions.asks && open.size() < questions.open_max; ++sent) {
      open.push_back(answerer.ask(Question{sent}, patience));
    }
    const auto answer = open.front().get();
    require(answer.ok() && *answer == value_of(answered), "an answer is wrong");
    open.pop_front();
  }
}

/// Prints the median rates, in asks a second.
void compare(Node& member, const Client& client, Questions questions) {
  const auto asker = member.spawn<Questioner>({}).value();
  const std::array<std::function<void()>, 3> ways{
      [&] { ask_from_thread(client.find<Answerer>("answerer"), questions); },
      [&] { ask_from_thread(member.find<Answerer>("answerer"), questions); },
      [&] { asker.ask(questions, 10 * patience).get().value(); }};
  std::array<std::vector<double>, ways.size()> rates;
  for (std::size_t round = 0; round < rounds; ++round) {
    for (std::size_t way = 0; way < ways.size(); ++way) {
      const Stopwatch watch;
      ways[way]();
      rates[way].push_back(static_cast<double>(questions.asks) / watch.seconds());
    }
  }
  const auto rate = [&](std::size_t way) { return median(rates[way]); };
  fmt::print(
      "{:4} open: client {:8.0f}/s, member's thread {:8.0f}/s ({:.2f}), its actor {:8.0f}/s "
      "({:.2f})\n",
      questions.open_max, rate(0), rate(1), rate(0) / rate(1), rate(2), rate(0) / rate(2));
}

}  // namespace client_asks
}  // namespace

void measure_client(const Arguments& arguments) {
  using namespace client_asks;
  const auto host = [](Node& node, int number) {
    if (number == 1) {
      node.host<Answerer>("answerer");
    }
  };
  const ForkedCluster cluster{{.store = arguments.store, .nodes = 2}, host};
  const Client outsider{cluster.address(1)};
  const auto asks = static_cast<std::uint64_t>(arguments.count);
  compare(cluster.node(), outsider, {std::max<std::uint64_t>(asks / 20, 1), 1});
  compare(cluster.node(), outsider, {asks, 64});
  compare(cluster.node(), outsider, {asks, 256});
  cluster.end();
}

}  // namespace troupe::bench

// The works of `troupe-bench cores`, whose handlers take time.

#include <poll.h>

#include <algorithm>

#include "bench/fan_out.hpp"
#include "bench/remote/two_nodes.hpp"
#include "bench/remote/works.hpp"

namespace troupe::bench {

namespace {

constexpr std::chrono::seconds rounds_patience{60};

/// The answer is the median time of a round in microseconds.
struct Rounds {
  using Reply = double;
  std::uint64_t count = 0;
  TROUPE_MESSAGE(Rounds, count)
};

/// In each round it asks all receivers at once.
class FanOut : public Actor {
 public:
  using Protocol = troupe::Protocol<Rounds>;
  FanOut(std::vector<ActorRef<Answerer>> receivers, Effort effort)
      : receivers_(std::move(receivers)), effort_(effort) {}

  Task<double> on(Rounds rounds) {
    std::vector<double> times;
    std::vector<Ask<std::uint64_t>> asks;
    while (times.size() < rounds.count) {
      const Stopwatch watch;
      for (const auto& receiver : receivers_) {
        asks.push_back(receiver.ask(effort_, rounds_patience));
      }
      for (auto& one : asks) {
        const auto reply = co_await one;
        require(reply.ok() && reply.value() == effort_.microseconds, "an answer is wrong");
      }
      asks.clear();
      times.push_back(watch.seconds() * 1e6);
    }
    co_return median_of(times);
  }

 private:
  std::vector<ActorRef<Answerer>> receivers_;
  Effort effort_;
};

/// Keeps one worker busy with empty messages.
class Flooder : public Actor {
 public:
  using Protocol = troupe::Protocol<Unblock>;
  void on(const Unblock& m) { (void)ActorRef<Flooder>{self()}.tell(m); }
};

void block_for(std::uint64_t microseconds) {
  const timespec time{static_cast<time_t>(microseconds / 1'000'000),
                      static_cast<long>(microseconds % 1'000'000 * 1'000)};
  ::ppoll(nullptr, 0, &time, nullptr);
}

void ask_beside_handler(std::uint64_t count, const char* slow_one) {
  TwoNodes nodes;
  const auto quick = nodes.there<Answerer>("answerer").front();
  const auto slow = nodes.there<Answerer>(slow_one).front();
  std::vector<double> times;
  while (times.size() < count) {
    auto running = slow.ask(Effort{1'000, true}, rounds_patience);
    block_for(200);  // until that handler has begun
    const Stopwatch watch;
    require(quick.ask(Question{}, rounds_patience).get().ok(), "an ask failed");
    times.push_back(watch.seconds() * 1e6);
    require(std::move(running).get().ok(), "an ask failed");
  }
  print_figure("remote-ask-beside-handler", median_of(times), "us");
}

}  // namespace

std::uint64_t Answerer::on(const Effort& m) {
  m.sleeps ? block_for(m.microseconds) : compute_for(m.microseconds);
  return m.microseconds;
}

void remote_ask_beside_handler(std::uint64_t count) {
  ask_beside_handler(count, "answerer");
}
void remote_ask_beside_own_thread(std::uint64_t count) {
  ask_beside_handler(count, "own-thread");
}

int fan_out(const std::vector<std::string>& words) {
  require(
      words.size() >= 4,
      "usage: bench-remote fan-out ROUNDS WORKERS ASKS MICROSECONDS [sleep] [own-thread] [flood]");
  const auto number = [&](std::size_t i) { return std::strtoull(words[i].c_str(), nullptr, 10); };
  const auto has = [&](const char* word) { return std::ranges::count(words, word) != 0; };
  Config config;
  config.listen = "tcp://127.0.0.1:0";
  config.log_level = base::LogLevel::error;
  config.workers = static_cast<std::uint32_t>(number(1));
  config.drain_timeout = {};
  Node node{config};
  node.start().value();
  std::vector<ActorRef<Answerer>> receivers;
  while (receivers.size() < number(2)) {
    receivers.push_back(node.spawn<Answerer>({.own_thread = has("own-thread")}).value());
  }
  if (has("flood")) {
    require(node.spawn<Flooder>().value().tell(Unblock{}) == Outcome::accepted, "no flood");
  }
  const auto asker = node.spawn<FanOut>({}, receivers, Effort{number(3), has("sleep")}).value();
  print_figure("fan-out", asker.ask(Rounds{number(0)}, rounds_patience).get().value(), "us");
  return 0;
}

}  // namespace troupe::bench

// bench-saturation: the nodes of saturation.py. A node's name gives its role. It uses only what
// 0.5.0 has, so that it also builds against that release.

#include <poll.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <exception>
#include <iostream>
#include <string>
#include <troupe/troupe.hpp>
#include <vector>

#include "bench/app/saturation_probes.hpp"

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr int accounts = 300;

struct Cost {
  std::int64_t microseconds = 0;
  bool computes = false;
  TROUPE_MESSAGE(Cost, microseconds, computes)

  void pay() const {
    const auto used = [] {
      timespec now{};
      clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
      return (now.tv_sec * 1'000'000) + (now.tv_nsec / 1'000);
    };
    if (!computes) {
      ::poll(nullptr, 0, static_cast<int>(microseconds / 1'000));  // as a call of another service
      return;
    }
    for (const std::int64_t end = used() + microseconds; used() < end;) {
    }
  }
};
struct Deposit {
  Cost cost;
  TROUPE_MESSAGE(Deposit, cost)
};
/// Quick, but it waits for a deposit at another actor.
struct Relay {
  Cost cost;
  TROUPE_MESSAGE(Relay, cost)
};
/// Quick at first, and slow after a co_await.
struct Resume {
  Cost cost;
  TROUPE_MESSAGE(Resume, cost)
};

template <bool is_reentrant>
struct Teller : troupe::Actor {
  using Protocol = troupe::Protocol<Deposit, Relay, Resume>;
  static constexpr bool reentrant = is_reentrant;

  void on(const Deposit& m) {
    m.cost.pay();
    ++deposits;
  }
  troupe::Task<> on(Relay m) {
    const Deposit deposit{m.cost};
    auto ask = find<troupe::Protocol<Deposit>>("vault", key()).ask(deposit);
    const auto result = co_await ask;
    if (!result.ok()) {
      throw troupe::Refusal{"the vault has not answered"};
    }
    ++deposits;
  }
  troupe::Task<> on(Resume m) {
    co_await delay(20ms);
    m.cost.pay();
    ++deposits;
  }

  std::int64_t deposits = 0;
  TROUPE_STATE(deposits)
};
struct Account : Teller<false> {};
struct Counter : Teller<true> {};

/// Carries out the lines "WORK MICROSECONDS COMPUTES RATE SECONDS". With the rate 0 it keeps 32
/// asks open. It prints "ANSWERED NOT_RUN OTHERS" each second.
class Asker {
 public:
  explicit Asker(troupe::Node& node) : node_(node) {}

  bool wake_all() {
    std::vector<troupe::Ask<void>> asks;
    for (const char* const kind : {"account", "vault", "counter"}) {
      for (int key = 0; key < accounts; ++key) {
        asks.push_back(find(kind, key).ask(Deposit{}, 1min));
      }
    }
    return std::ranges::all_of(asks, [](auto& ask) { return ask.get().ok(); });
  }

  void offer(const std::string& work, Cost cost, double rate, int seconds) {
    const Clock::time_point began = Clock::now();
    std::int64_t sent = 0;
    for (int second = 1; second <= seconds; ++second) {
      for (auto now = Clock::now(); now < began + second * 1s; now = Clock::now()) {
        const double due = rate * std::chrono::duration<double>{now - began}.count();
        for (; rate > 0 ? static_cast<double>(sent) < due : open_ < 32; ++sent) {
          send(work, cost, sent);
        }
        ::poll(nullptr, 0, 2);
      }
      troupe::bench::say(std::to_string(answered_.exchange(0)) + " " +
                         std::to_string(not_run_.exchange(0)) + " " +
                         std::to_string(others_.exchange(0)));
    }
  }

 private:
  using Ref = troupe::ActorRef<troupe::Protocol<Deposit, Relay, Resume>>;
  Ref find(const std::string& kind, int key) {
    return node_.find<troupe::Protocol<Deposit, Relay, Resume>>(kind, key);
  }

  void send(const std::string& work, Cost cost, std::int64_t number) {
    const auto key = static_cast<int>(random_.below(accounts));
    if (work == "tell") {
      (void)find("vault", key).tell(Deposit{cost});
      if (number % 8 == 0) {
        count(find("account", key).ask(Deposit{cost}));
      }
    } else if (work == "relay") {
      count(find("account", key).ask(Relay{cost}));
    } else if (work == "resume") {
      count(find("counter", key).ask(Resume{cost}));
    } else {
      count(find("account", key).ask(Deposit{cost}));
    }
  }

  void count(troupe::Ask<void> ask) {
    ++open_;
    std::move(ask).then([this](const troupe::AskResult<void>& result) {
      ++(result.ok()                                              ? answered_
         : result.error().kind == troupe::AskError::Kind::not_run ? not_run_
                                                                  : others_);
      --open_;
    });
  }

  troupe::Node& node_;
  troupe::base::Random random_{1};
  std::atomic<int> open_{0};
  std::atomic<int> answered_{0};
  std::atomic<int> not_run_{0};
  std::atomic<int> others_{0};
};

int run_asker(troupe::Node& node) {
  Asker asker{node};
  if (!node.wait_for_nodes(2, 1min) || !asker.wake_all()) {
    return 1;
  }
  troupe::bench::say("awake");
  std::string work;
  Cost cost;
  double rate = 0;
  for (int seconds = 0;
       std::cin >> work >> cost.microseconds >> cost.computes >> rate >> seconds;) {
    asker.offer(work, cost, rate, seconds);
  }
  std::_Exit(0);  // open asks point to the asker
}

}  // namespace

int main(int argc, char** argv) try {
  const troupe::Config config = troupe::Config::from_command_line(argc, argv);
  troupe::Node node{config};
  if (config.name == "asker") {
    return run_asker(node);
  }
  troupe::bench::host_probes(node, config.name);
  if (config.name.starts_with('n')) {
    node.host<Account>("account/*");
    node.host<Account>("vault/*");
    node.host<Counter>("counter/*");
  }
  return node.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}

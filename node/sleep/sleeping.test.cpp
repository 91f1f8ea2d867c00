// Actors that sleep again and again while threads send to them.

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <thread>
#include <vector>

#include "node/node.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t senders = 3;
constexpr std::int64_t actors_count = 8;

struct Numbered {
  std::int64_t sender = 0;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Numbered, sender, number)
};

/// By all lives of all actors.
struct Seen {
  std::array<std::array<std::atomic<std::int64_t>, senders>, actors_count> last{};
  std::atomic<std::int64_t> handled{0};
  std::atomic<std::int64_t> out_of_order{0};
  std::atomic<std::int64_t> ends{0};
};

class Drowsy : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Numbered>;
  explicit Drowsy(Seen& seen) : seen_(seen) {}
  void on_stop(actors::ExitReason) override { ++seen_.ends; }
  void on(const Numbered& m) {
    auto& last =
        seen_.last.at(std::stoul(key()) % actors_count).at(static_cast<std::size_t>(m.sender));
    seen_.out_of_order += last.exchange(m.number) == m.number - 1 ? 0 : 1;
    ++seen_.handled;
  }

 private:
  Seen& seen_;
  TROUPE_STATE()
};

TEST(Sleeping, LosesNoMessageAndKeepsTheOrderOfEachSender) {
  Seen seen;
  Config config;
  config.name = "alone";
  config.listen = "tcp://127.0.0.1:0";
  config.store = "temporary:";
  config.log_level = base::LogLevel::off;
  Node node{std::move(config)};
  node.host<Drowsy>("drowsy/*", {.idle = 1ms}, std::ref(seen));
  ASSERT_TRUE(node.wait_until_ready(10s).ok());
  constexpr std::int64_t messages = 3'000;
  std::vector<std::thread> threads;
  for (std::int64_t sender = 0; sender < senders; ++sender) {
    threads.emplace_back([&node, &seen, sender] {
      for (std::int64_t number = 1; number <= messages; ++number) {
        for (std::int64_t actor = 0; actor < actors_count; ++actor) {
          while (node.find<Drowsy>("drowsy", actor).tell(Numbered{sender, number}) !=
                 base::Outcome::accepted) {
            std::this_thread::yield();
          }
        }
        const std::int64_t ends = seen.ends;
        while (number % 100 == 10 * sender && seen.ends == ends) {
          std::this_thread::yield();  // until an actor has fallen asleep
        }
      }
    });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  const base::Clock& clock = node.system().clock();
  const base::TimePoint end = clock.now() + 20s;
  while (seen.handled < senders * actors_count * messages && clock.now() < end) {
    std::this_thread::yield();
  }
  EXPECT_EQ(seen.handled, senders * actors_count * messages);
  EXPECT_EQ(seen.out_of_order, 0);
  EXPECT_GE(seen.ends, 3 * actors_count);
}

}  // namespace
}  // namespace troupe::node

#include "actors/pool/ask_queue.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace troupe::actors {
namespace {

TEST(AskQueue, GivesReturnedAsksBeforeNewOnes) {
  AskQueue<int> queue;
  queue.push(4);
  queue.give_back(2);
  queue.give_back(3);
  queue.push_front(1);
  EXPECT_FALSE(queue.give_first([](int /*ask*/) { return false; }));
  std::vector<int> given;
  while (queue.give_first([&](int ask) { return given.emplace_back(ask) != 0; })) {
  }
  EXPECT_EQ(given, (std::vector{1, 2, 3, 4}));
}

TEST(AskQueue, LetsAnAskPassThoseThatDoNotFit) {
  AskQueue<int> queue;
  queue.give_back(1);
  for (const int ask : {2, 3, 4}) {
    queue.push(ask);
  }
  EXPECT_EQ(queue.take_if([](int ask) { return ask % 2 == 0; }), 2);
  queue.remove_if([](int ask) { return ask % 2 == 1; });
  EXPECT_EQ(queue.size(), 1U);
  EXPECT_EQ(queue.last(), 4);
}

}  // namespace
}  // namespace troupe::actors

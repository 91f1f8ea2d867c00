#include "actors/patterns/topic_history.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

TopicLife life_with(std::uint64_t epoch, std::uint64_t messages = 0, std::size_t bytes = 1) {
  TopicLife incarnation{.series = 100 - epoch, .epoch = epoch, .numbers = {{7, messages}}};
  for (std::uint64_t number = 1; number <= messages; ++number) {
    incarnation.messages.push_back(
        {"prices", incarnation.series, {7, number}, 0, base::Bytes(bytes)});
  }
  return incarnation;
}

TEST(TopicHistory, HasEachLifeOnceAndInTheOrderOfTheEpochs) {
  TopicHistory history;
  for (const std::uint64_t epoch : {3U, 1U, 2U, 3U}) {
    history.add(life_with(epoch));
  }
  const std::vector<TopicLife> lives = history.since(98);
  ASSERT_EQ(lives.size(), 2U);
  EXPECT_EQ(lives[0].epoch, 2U);
  EXPECT_EQ(lives[1].epoch, 3U);
  EXPECT_TRUE(history.since(5).empty());
}

TEST(TopicHistory, FitsIntoOneMessageAndStillKnowsWhatItHasDropped) {
  TopicHistory history;
  for (std::uint64_t epoch = 1; epoch <= 20; ++epoch) {
    history.add(life_with(epoch, 10, 100'000));
  }
  ASSERT_EQ(history.lives().size(), TopicHistory::lives_max);
  EXPECT_LT(base::to_wire_by_name(TopicBefore{1, history.lives()}).size(), TopicHistory::bytes_max);
  EXPECT_EQ(history.lives().back().messages.size(), 10U);
  EXPECT_TRUE(history.lives().front().messages.empty());
  history.forget_messages();
  EXPECT_TRUE(history.lives().back().messages.empty());
  EXPECT_EQ(history.lives().back().numbers.at(0).last, 10U);
}

}  // namespace
}  // namespace troupe::actors

#include <gtest/gtest.h>

#include "node/monitoring/load_rates.hpp"
#include "node/monitoring/topic_ring.hpp"

namespace troupe::node {
namespace {

TEST(TopicRing, AccountsForEachMessageOfASlowReader) {
  TopicRing ring{1};
  std::string after = ring.read("").next;
  for (int i = 0; i < 1'000; ++i) {
    ring.add("A", base::Bytes(10'000));
    if (i % 100 == 99) {
      ring.skip(3);
    }
  }
  std::size_t heard = 0;
  std::size_t missed = 0;
  while (after != ring.end()) {
    const control::ListenReply reply = ring.read(after);
    EXPECT_LE(reply.messages.size(), 5U);
    heard += reply.messages.size();
    missed += reply.missed;
    after = reply.next;
  }
  EXPECT_EQ(heard + missed, 1'030U);
  EXPECT_EQ(heard / 100, TopicRing::bytes_max / 1'000'000);
}

TEST(TopicRing, TellsOfAnUnknownGapAtItsPlace) {
  TopicRing ring{1};
  const std::string start = ring.end();
  ring.add("A", {});
  ring.skip(0);
  ring.add("B", {});
  const control::ListenReply first = ring.read(start);
  EXPECT_EQ(first.missed, 0);
  EXPECT_EQ(ring.read(first.next).missed, -1);
  EXPECT_EQ(ring.read(first.next).messages.at(0).message, "B");
  for (const char* strange : {"2-1", "1-99", "1-", "x"}) {
    EXPECT_EQ(ring.read(strange).missed, -1) << strange;
  }
}

TEST(LoadRates, KeepsTenSecondsByKindAndTenMinutesInAll) {
  LoadRates book;
  LoadRates::Reading reading;
  for (std::int64_t second = 0; second < 1'000; ++second) {
    book.add(reading, second * 1'000);
    reading.time += std::chrono::seconds{1};
    reading.kinds[0].messages += second < 990 ? 100 : 7;
    reading.commits.add(std::chrono::milliseconds{second < 990 ? 1 : 500});
  }
  EXPECT_EQ(book.until(reading).kinds.at(0).messages_per_second, 7);
  EXPECT_NEAR(book.until(reading).commit_ms, 500, 0.01);
  EXPECT_EQ(book.history().size(), 120U);
  EXPECT_EQ(book.history().front().messages_per_second, 100);
}

}  // namespace
}  // namespace troupe::node

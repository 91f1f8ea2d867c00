#include "clients/cpp/batch_parts.hpp"

#include <gtest/gtest.h>

namespace troupe::clients {
namespace {

using node::control::batch_part_bytes;
using node::control::batch_part_messages;

TEST(BatchParts, IsFullAtItsNumberOfMessages) {
  BatchParts parts{{.to = "pool"}};
  const base::Bytes small(1);
  while (parts.has_room_for(small)) {
    parts.add(small);
  }
  EXPECT_EQ(parts.cut(false).messages.size(), batch_part_messages);
  EXPECT_EQ(parts.count_cut(), batch_part_messages);
  EXPECT_EQ(parts.count_held(), 0U);
}

TEST(BatchParts, ExceedsItsBytesOnlyWithASingleMessage) {
  BatchParts parts{{.to = "pool"}};
  parts.add(base::Bytes(batch_part_bytes + 1));
  EXPECT_FALSE(parts.has_room_for(base::Bytes(1)));
  EXPECT_EQ(parts.cut(false).messages.size(), 1U);
  parts.add(base::Bytes(batch_part_bytes - 1));
  EXPECT_TRUE(parts.has_room_for(base::Bytes(1)));
  EXPECT_FALSE(parts.has_room_for(base::Bytes(2)));
}

TEST(BatchParts, GivesEachPartTheTermsAndThePlaceOfTheOneBefore) {
  BatchParts parts{{.to = "pool", .attempts = 3}};
  parts.add(base::Bytes(1));
  const auto first = parts.cut(false);
  EXPECT_EQ(first.after, "");
  EXPECT_FALSE(first.is_last);
  parts.continue_after("place");
  const auto last = parts.cut(true);
  EXPECT_EQ(last.after, "place");
  EXPECT_TRUE(last.is_last);
  EXPECT_TRUE(last.messages.empty());
  EXPECT_EQ(last.to, "pool");
  EXPECT_EQ(last.attempts, 3U);
}

}  // namespace
}  // namespace troupe::clients

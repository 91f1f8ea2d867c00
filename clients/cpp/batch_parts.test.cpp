#include "clients/cpp/batch_parts.hpp"

#include <gtest/gtest.h>

namespace troupe::clients {
namespace {

using node::control::batch_part_bytes;
using node::control::batch_part_messages;

TEST(BatchParts, IsFullAtItsNumberOfMessages) {
  BatchParts parts{{.to = "pool"}, "me"};
  const base::Bytes small(1);
  while (parts.has_room_for(small)) {
    parts.add({small});
  }
  EXPECT_EQ(parts.cut(false).messages.size(), batch_part_messages);
  parts.note_stored({});
  EXPECT_EQ(parts.count_stored(), batch_part_messages);
  EXPECT_EQ(parts.count_held(), 0U);
}

TEST(BatchParts, ExceedsItsBytesOnlyWithASingleMessage) {
  BatchParts parts{{.to = "pool"}, "me"};
  parts.add({base::Bytes(batch_part_bytes + 1)});
  EXPECT_FALSE(parts.has_room_for(base::Bytes(1)));
  EXPECT_EQ(parts.cut(false).messages.size(), 1U);
  parts.add({base::Bytes(batch_part_bytes - 1)});
  EXPECT_TRUE(parts.has_room_for(base::Bytes(1)));
  EXPECT_FALSE(parts.has_room_for(base::Bytes(2)));
}

TEST(BatchParts, GivesEachPartTheTermsAndThePlaceOfTheOneBefore) {
  BatchParts parts{{.to = "pool", .attempts = 3}, "me"};
  parts.add({base::Bytes(1)});
  const auto& first = parts.cut(false);
  EXPECT_EQ(first.after, "");
  EXPECT_FALSE(first.is_last);
  EXPECT_TRUE(parts.must_wait()) << "the first part goes alone";
  parts.note_stored({.next = "place"});
  const auto& last = parts.cut(true);
  EXPECT_EQ(last.after, "place");
  EXPECT_TRUE(last.is_last);
  EXPECT_TRUE(last.messages.empty());
  EXPECT_EQ(last.to, "pool");
  EXPECT_EQ(last.attempts, 3U);
}

TEST(BatchParts, LetSeveralGoAheadOfTheirRepliesUpToABound) {
  BatchParts parts{{.to = "pool"}, "me"};
  parts.cut(false);
  parts.note_stored({.next = "first"});
  EXPECT_EQ(parts.cut(false).after, "first");
  EXPECT_EQ(parts.cut(false).after, "@me/2");
  while (!parts.must_wait()) {
    parts.cut(false);
  }
  EXPECT_EQ(parts.open().size(), BatchParts::open_parts_max);
  parts.note_stored({.next = "second"});
  EXPECT_EQ(parts.open().front().after, "second") << "for a node that has forgotten the label";
  parts.note_stored({});
  parts.add({base::Bytes(BatchParts::open_bytes_max)});
  parts.cut(false);
  EXPECT_TRUE(parts.must_wait());
}

}  // namespace
}  // namespace troupe::clients

#include "actors/durable/outbox_entries.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(OutboxEntries, ARollBackUndoesTheHandlerButNotTheBookKeeping) {
  testing::FakeOwner owner;
  OutboxEntries entries{owner.context()};
  const auto commit = [&] {
    WorkTable::Entries save;
    entries.commit(save, [](OutboxItem&) {}, [](OutboxItem&) {});
    entries.write(save);
    return save;
  };
  OutboxItem& first = entries.add({.to = owner.find("b")});
  EXPECT_EQ(commit().size(), 1U);
  entries.recall(first, Recaller::operator_recall);
  entries.add({.to = owner.find("b")});
  EXPECT_EQ(entries.roll_back("a bug"), nullptr);
  EXPECT_EQ(entries.items().size(), 1U);
  EXPECT_EQ(commit(), (WorkTable::Entries{{"to/0", first.entry.bytes()}}));
  EXPECT_TRUE(first.entry.content.is_recalled);
}

TEST(OutboxEntries, RefuseToLoadAnEntryThatBreaksAnInvariant) {
  testing::FakeOwner owner;
  OutboxEntries entries{owner.context()};
  const auto loaded = entries.load(OutboxEntry{.to = owner.find("b"), .run = 7}.bytes());
  EXPECT_EQ(loaded.error().context, "the stored message 'to/0' is damaged: it runs, but is no job");
}

TEST(OutboxEntries, ARecallBeforeAnyNoticeHasFailedLeavesTheReply) {
  testing::FakeOwner owner;
  OutboxEntries entries{owner.context()};
  ASSERT_TRUE(entries.load(OutboxEntry{.to = owner.find("b")}.bytes()).ok());
  OutboxItem& item = entries.items().begin()->second;
  entries.recall(item, Recaller::operator_recall);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(entries.end(item, {.is_reply = true}), OutboxEntries::Told::yes);
    EXPECT_EQ(entries.roll_back("a bug"), &item);
  }
  EXPECT_EQ(owner.notices, (std::vector<std::string>{"Replied", "Replied"}));
}

TEST(OutboxEntries, AHandledDeliveryWhoseReplyIsDroppedWaitsAndNeverComesBack) {
  testing::FakeOwner owner;
  OutboxEntries entries{owner.context()};
  ASSERT_TRUE(entries.load(OutboxEntry{.to = owner.find("b")}.bytes()).ok());
  OutboxItem& item = entries.items().begin()->second;
  const DeliveryEnd dropped{.why = "erased", .reason = Undelivered::Reason::reply_dropped};
  EXPECT_EQ(entries.end(item, dropped), OutboxEntries::Told::needs_program);
  EXPECT_NE(owner.events.at(0).find("handles_reply_dropped"), std::string::npos);
  entries.recall(item, Recaller::operator_recall);
  EXPECT_EQ(entries.end(item, dropped), OutboxEntries::Told::yes);
  EXPECT_TRUE(owner.notices.empty());
  EXPECT_EQ(owner.dead_letters.size(), 1U);
}

TEST(OutboxEntries, ARecalledReplyIsNotToldAsUndelivered) {
  testing::FakeOwner owner;
  OutboxEntries entries{owner.context()};
  ASSERT_TRUE(entries.load(OutboxEntry{.to = owner.find("b")}.bytes()).ok());
  OutboxItem& item = entries.items().begin()->second;
  EXPECT_EQ(entries.end(item, {.is_reply = true}), OutboxEntries::Told::yes);
  EXPECT_EQ(entries.roll_back("a bug"), &item);
  entries.recall(item, Recaller::operator_recall);
  EXPECT_EQ(entries.end(item, {.is_reply = true}), OutboxEntries::Told::yes);
  EXPECT_EQ(owner.notices, std::vector<std::string>{"Replied"});
  EXPECT_EQ(owner.dead_letters.size(), 1U);
}

}  // namespace
}  // namespace troupe::actors

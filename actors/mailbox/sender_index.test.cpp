#include "actors/mailbox/sender_index.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <thread>

#include "base/random.hpp"

namespace troupe::actors {
namespace {

MessageBlock* message_from(std::uint64_t sender, std::size_t bytes = 0) {
  Envelope message = Envelope::encoded(BlockKind::message, 1, 0, base::Bytes(bytes));
  message->sender = {sender};
  message->is_large = base::places_for(bytes) > 1;
  return message.release();
}

TEST(SenderIndex, AgreesWithASearchOfTheMailbox) {
  base::Random random{1};
  Mailbox mailbox{1'000};
  SenderIndex index{mailbox};
  std::deque<const MessageBlock*> model;
  for (int step = 0; step < 20'000; ++step) {
    const std::uint64_t sender = random.next() % 30;
    if (model.empty() && random.chance(0.5)) {
      (void)mailbox.try_idle();
    }
    if (model.empty() || random.chance(0.47)) {
      MessageBlock* const message = message_from(sender, random.chance(0.1) ? 3'000 : 0);
      ASSERT_NE(message->is_large ? mailbox.push_reserved(message, 0) : mailbox.push(message),
                Mailbox::Push::full);
      model.push_back(message);
    } else {
      ASSERT_EQ(mailbox.front(), model.front());
      model.pop_front();
      mailbox.done();
    }
    if (random.chance(0.3)) {
      std::uint64_t places = 0;
      std::uint64_t expected = 0;
      for (const MessageBlock* message : model) {
        places += places_of(*message);
        expected = message->sender.value == sender ? places : expected;
      }
      const std::uint64_t end = index.end_of({sender}, index.end());
      ASSERT_EQ(std::max(end, index.removed()) - index.removed(), expected) << step;
      ASSERT_EQ(index.end() - index.removed(), places) << step;
    }
    ASSERT_EQ(mailbox.size(), model.size()) << step;
  }
}

TEST(SenderIndex, FindsAMessageBehindThoseThatAnotherThreadIsAdding) {
  Mailbox mailbox{100'000};
  (void)mailbox.wake();
  SenderIndex index{mailbox};
  const std::jthread other{[&mailbox] {
    for (int i = 0; i < 50'000; ++i) {
      (void)mailbox.push(message_from(1));
    }
  }};
  for (int i = 0; i < 5'000; ++i) {
    (void)mailbox.push(message_from(2));
    std::uint64_t last = 0;
    for (const std::uint64_t end = index.end_of({2}, index.end()); index.removed() < end;
         mailbox.done()) {
      last = mailbox.front()->sender.value;
    }
    ASSERT_EQ(last, 2U);
  }
}

}  // namespace
}  // namespace troupe::actors

#include "actors/cell/parts/notice_queue.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace troupe::actors {
namespace {

constexpr base::ActorId ada{1};
constexpr base::ActorId bob{2};
constexpr base::ActorId far{MessageBlock::remote_sender.value | 1U};

/// A message is a letter, and a capital has priority. The parameter says if there is a policy.
class Notices : public ::testing::TestWithParam<bool> {
 protected:
  Notices() {
    lane_.configure({.by_priority = true}, [](std::uint32_t type) { return type < 'a' ? 1 : 0; });
    (void)mailbox_.wake();
  }
  void mail(base::ActorId sender, char letter) {
    Envelope message = Envelope::encoded(BlockKind::message, letter, 0, {});
    message->sender = sender;
    std::vector<MessageBlock*> dropped;
    EXPECT_TRUE(GetParam() ? lane_.push(message.release(), dropped)
                           : mailbox_.push(message.release()) == Mailbox::Push::queued);
  }
  MailboxEnd end() { return {mailbox_.last(), lane_.added()}; }
  NoticeQueue::Notice sign(char mark) {
    return [this, mark] { order_ += mark; };
  }
  std::string handle_all() {
    for (;;) {
      if (queue.has_next()) {
        queue.take_next()();
      } else if (const Envelope next =
                     mailbox_.front() != nullptr ? Envelope{mailbox_.detach()} : lane_.pop()) {
        order_ += static_cast<char>(next->type_id);
      } else {
        return order_;
      }
    }
  }

 private:
  Mailbox mailbox_{100};
  PolicyLane lane_;
  std::string order_;

 protected:
  NoticeQueue queue{mailbox_, GetParam() ? &lane_ : nullptr};
};

TEST_P(Notices, WaitOnlyForTheEarlierMessagesOfTheirSender) {
  mail(bob, 'b');
  mail(ada, 'a');
  mail(bob, 'c');
  queue.add_reply(ada, end(), sign('='));
  queue.add_end(ada, sign('.'));
  queue.add_end(far, sign('!'));
  queue.add_reply(std::nullopt, end(), sign('?'));
  mail(ada, 'd');
  EXPECT_EQ(handle_all(), "!?ba=.cd");
}

TEST_P(Notices, OfAnUnknownReplierWaitForAllAndPrecedeRemoteEnds) {
  mail(far, 'f');
  mail(ada, 'a');
  queue.add_reply(MessageBlock::remote_sender, end(), sign('='));
  queue.add_end(far, sign('.'));
  queue.add_end(bob, sign('!'));
  mail(ada, 'b');
  EXPECT_EQ(handle_all(), "!fa=.b");
}

TEST_P(Notices, StayBehindAMessageThatIsOvertaken) {
  mail(ada, 'a');
  queue.add_end(ada, sign('.'));
  mail(bob, 'B');
  mail(bob, 'c');
  EXPECT_EQ(handle_all(), GetParam() ? "Ba.c" : "a.Bc");
}

TEST_P(Notices, PrecedeWhatHasComeSinceTheirReply) {
  mail(ada, 'a');
  const MailboxEnd before = end();
  mail(ada, 'b');
  queue.add_end(bob, sign('!'));
  queue.add_reply(ada, before, sign('='));
  queue.add_reply(MessageBlock::remote_sender, before, sign('?'));
  EXPECT_EQ(handle_all(), "!a=?b");
}

TEST_P(Notices, CanBeTakenEarly) {
  mail(ada, 'a');
  queue.add_reply(ada, end(), sign('='));
  queue.add_end(ada, sign('.'));
  queue.take_end()();
  EXPECT_FALSE(queue.take_end());
  EXPECT_FALSE(queue.has_next());
  queue.stop_waiting();
  EXPECT_EQ(handle_all(), ".=a");
}

INSTANTIATE_TEST_SUITE_P(WithAndWithoutPolicy, Notices, ::testing::Bool());

}  // namespace
}  // namespace troupe::actors

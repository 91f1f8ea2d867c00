#include "actors/durable/deduplicator.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

using Verdict = Deduplicator::Verdict::Kind;

class DeduplicatorTest : public ::testing::Test {
 protected:
  Deduplicator& table() { return owner_.tables().get<Deduplicator>(); }
  Verdict admit(const std::function<Deduplicator::Verdict(ReplyRight&)>& function) {
    owner_.handle([&] {
      ReplyRight asker{{&asker_, {1}}, false, owner_.time.now() + 5s};
      verdict_ = function(asker);
    });
    return verdict_.kind;
  }
  Verdict deliver(const StoredDelivery& delivery) {
    return admit([&](ReplyRight& asker) { return table().admit(delivery, asker); });
  }
  Verdict ask(const OnceRequest& once) {
    return admit([&](ReplyRight& asker) { return table().admit(once, asker, false); });
  }
  /// The handler of the last message ends so.
  void answer(Envelope answer) {
    owner_.handle([&] { owner_.answer(verdict_.request, std::move(answer)); });
  }
  void reply(std::int64_t cents = 7) { answer(testing::coin(cents, BlockKind::reply)); }
  void crash() {
    answer(failure_envelope(AskError::of_exception(AskError::Kind::may_have_run, "")));
  }
  std::int64_t last_reply() { return value_in<testing::Coin>(*asker_.got.back())->cents; }
  AskError last_error() { return detail::error_of(asker_.got.back()); }

  testing::FakeOwner owner_;
  testing::FakeSink& asker_ = owner_.sink("asker");
  Deduplicator::Verdict verdict_;
};

TEST_F(DeduplicatorTest, RunsADeliveryFromBeforeALossOnlyIfItsSenderHasFoundItAgain) {
  owner_.boot = 50;
  owner_.its_epoch = 60;
  for (const DeliverySerial first : {DeliverySerial{1, 1}, {0, 40}, {0, 70}}) {
    EXPECT_EQ(deliver({.key = {"a", 1, 1}, .first = first}), Verdict::answered);
    EXPECT_EQ(last_error().kind, AskError::Kind::not_run);
  }
  EXPECT_EQ(deliver({.key = {"a", 1, 1}, .first = {0, 50}}), Verdict::run);
  EXPECT_EQ(deliver({.key = {"b", 51, 1}, .first = {51, 1}}), Verdict::run);
}

TEST_F(DeduplicatorTest, RunsADeliveryOnceAndInOrder) {
  const StoredDelivery first{.key = {"a", 1, 1}, .wants_reply = true};
  const StoredDelivery second{.key = {"a", 1, 2}, .previous = {1, 1}, .first = {1, 1}};
  EXPECT_EQ(deliver(second), Verdict::answered);
  EXPECT_EQ(last_error().outcome, base::Outcome::mailbox_full);
  EXPECT_EQ(deliver(first), Verdict::run);
  crash();
  EXPECT_EQ(deliver(first), Verdict::run);
  reply(5);
  EXPECT_EQ(deliver(second), Verdict::run);
  reply();
  owner_.restart();
  EXPECT_EQ(deliver(second), Verdict::answered);
  EXPECT_EQ(deliver(first), Verdict::answered);
  EXPECT_EQ(last_reply(), 5);
}

TEST_F(DeduplicatorTest, StoresEachAttemptBeforeItBegins) {
  const StoredDelivery delivery{.key = {"a", 1, 1}, .attempts = 2};
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(deliver(delivery), Verdict::wait);
    EXPECT_TRUE(owner_.disk.state.entries.contains("begun/a"));
    EXPECT_EQ(deliver(delivery), Verdict::run);
    owner_.restart();
  }
  EXPECT_EQ(deliver(delivery), Verdict::refuse);
  EXPECT_EQ(verdict_.reason, "all 2 attempts have failed");
}

TEST_F(DeduplicatorTest, GivesARepeatTheAnswerOfTheHandlerThatRuns) {
  EXPECT_EQ(ask({"Pay/1"}), Verdict::run);
  const base::ActorId request = verdict_.request;
  EXPECT_EQ(ask({"Pay/1"}), Verdict::answered);
  EXPECT_TRUE(asker_.got.empty());
  verdict_.request = request;
  reply();
  EXPECT_EQ(asker_.got.size(), 2U);
}

TEST_F(DeduplicatorTest, RefusesAnotherBodyOnlyIfBothHaveAHash) {
  EXPECT_EQ(ask({.id = "Pay/1", .body_hash = 1}), Verdict::run);
  const base::ActorId request = verdict_.request;
  EXPECT_EQ(ask({.id = "Pay/1", .body_hash = 2}), Verdict::reject) << "while the first one runs";
  verdict_.request = request;
  reply();
  owner_.restart();
  EXPECT_EQ(ask({.id = "Pay/1", .body_hash = 2}), Verdict::reject);
  for (const std::uint64_t hash : {0, 1}) {
    EXPECT_EQ(ask({.id = "Pay/1", .body_hash = hash}), Verdict::answered);
    EXPECT_EQ(last_reply(), 7);
  }
}

TEST_F(DeduplicatorTest, ComparesContentsOnlyWithinOneShape) {
  EXPECT_EQ(ask({.id = "Pay/1", .body_hash = 1, .content = 0x5'0000'0001}), Verdict::run);
  reply();
  owner_.restart();
  EXPECT_EQ(ask({.id = "Pay/1", .content = 0x5'0000'0002}), Verdict::reject);
  EXPECT_EQ(ask({.id = "Pay/1", .body_hash = 2, .content = 0x5'0000'0001}), Verdict::answered);
  EXPECT_EQ(ask({.id = "Pay/1", .content = 0x6'0000'0002}), Verdict::answered);
  EXPECT_EQ(ask({.id = "Pay/1", .body_hash = 2, .content = 0x6'0000'0002}), Verdict::reject);
}

TEST_F(DeduplicatorTest, RepeatsNoAnswerThatWouldBeMisread) {
  EXPECT_EQ(ask({"Pay/1"}), Verdict::run);
  reply();
  const auto misread = [](base::ByteView, std::uint32_t, const void*) -> base::Result<void> {
    return base::Error{base::Errc::version_mismatch, "renamed"};
  };
  EXPECT_EQ(ask({.id = "Pay/1", .check_reply = misread}), Verdict::answered);
  EXPECT_EQ(last_error().text(),
            "may_have_run (undecodable): its first answer cannot be read: renamed");
  EXPECT_EQ(owner_.events.size(), 1U);

  EXPECT_EQ(ask({"Pay/2"}), Verdict::run);
  answer(Envelope::encoded(BlockKind::reply, 0, 0, base::to_wire_by_name(testing::Coin{8})));
  EXPECT_EQ(ask({.id = "Pay/2", .check_reply = misread}), Verdict::answered);
  EXPECT_EQ(last_reply(), 8) << "no struct has written it";
}

TEST_F(DeduplicatorTest, SweepsBeforeItsStateIsDueAndStaysAwakeMeanwhile) {
  ASSERT_EQ(deliver({.key = {"a", 1, 1}}), Verdict::run);
  reply();
  const WorkNeeds waiting = table().needs();
  EXPECT_GT(waiting.due, waiting.alarm + Sweeper::copies_time + 10s);
  EXPECT_LT(waiting.due, waiting.alarm + 1min);
  owner_.run_for(waiting.alarm - owner_.time.wall_now());
  table().on_alarm();
  EXPECT_LE(table().needs().due, owner_.time.wall_now());
}

TEST_F(DeduplicatorTest, ForgetsAQuietSenderWhoseOutboxHasNothingForIt) {
  for (const bool has_copy : {true, false}) {
    const StoredDelivery delivery{.key = {"a", 1, 1}};
    if (deliver(delivery) == Verdict::run) {
      reply();
    }
    const OutboxEntry copy{.to = owner_.find(has_copy ? "own" : "other"), .content = delivery};
    owner_.disk.others = {{"to/0", copy.bytes()}};
    owner_.run_for(owner_.tables().needs().alarm - owner_.time.wall_now());
    table().on_alarm();
    owner_.run_for(Sweeper::copies_time);
    EXPECT_EQ(owner_.disk.state.entries.contains("from/a"), has_copy);
  }
}

}  // namespace
}  // namespace troupe::actors

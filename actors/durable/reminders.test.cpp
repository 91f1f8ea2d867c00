#include "actors/durable/reminders.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class RemindersTest : public ::testing::Test {
 protected:
  Reminders& table() { return owner_.tables().get<Reminders>(); }
  void set(base::Duration delay, std::int64_t number) {
    table().set(owner_.time.wall_now() + delay, *testing::coin(number), std::to_string(number));
  }
  /// The number of the reminder whose handler begins now, or 0.
  std::int64_t begin() {
    table().on_alarm();
    if (!owner_.tables().needs().has_due_reminder) {
      return 0;
    }
    const Envelope message = table().take_due();
    request_ = message->reply().request;
    return value_in<testing::Coin>(*message)->cents;
  }
  void reply() { owner_.answer(request_, testing::coin(0, BlockKind::reply)); }
  void fail() {
    owner_.handle([this] {
      owner_.answer(request_,
                    failure_envelope({.outcome = base::Outcome::stopped, .reason = "a bug"}));
    });
  }
  std::vector<ReminderEntry> stored() {
    WaitingWork work{{}};
    work.add(owner_.disk.state);
    return work.reminders();
  }

  testing::FakeOwner owner_;
  base::ActorId request_;
};

TEST_F(RemindersTest, OneComesAtItsTimeAndEndsWithItsAnswer) {
  owner_.handle([this] { set(1h, 1); });
  EXPECT_EQ(owner_.tables().needs().due, owner_.time.wall_now() + 1h);
  owner_.restart();
  EXPECT_EQ(begin(), 0);
  owner_.run_for(1h);
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] { reply(); });
  EXPECT_TRUE(stored().empty());
}

TEST_F(RemindersTest, EightThatFailDoNotHoldUpANinth) {
  owner_.handle([this] {
    for (int i = 1; i <= 8; ++i) {
      set(0s, i);
    }
    set(5s, 9);
  });
  for (int i = 1; i <= 8; ++i) {
    EXPECT_EQ(begin(), i) << "also if each is the last act of its actor";
    fail();
    owner_.restart();
  }
  EXPECT_EQ(stored().at(0).retry.failures, 1U);
  EXPECT_EQ(stored().at(7).retry.reason, "a bug");
  owner_.run_for(5s);
  EXPECT_EQ(begin(), 9);
  EXPECT_NE(begin(), 0);
}

TEST_F(RemindersTest, OneWhoseChangesCannotBeStoredHasFailed) {
  owner_.handle([this] { set(0s, 1); });
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] {
    reply();
    throw std::length_error{"too much"};
  });
  EXPECT_EQ(stored().at(0).retry.reason, "too much");
}

TEST_F(RemindersTest, NoCalendarLengthensThePauseAfterAFailure) {
  for (const int restarts : {0, 20}) {
    owner_.time.ahead += 24h;
    owner_.handle([this] { set(0s, 1); });
    EXPECT_EQ(begin(), 1);
    fail();
    owner_.time.ahead -= 24h;
    for (int i = 0; i < restarts; ++i) {
      owner_.restart();
      owner_.run_for(100ms);
    }
    owner_.run_for(restarts > 0 ? 0ms : 1200ms);
    EXPECT_EQ(begin(), 1) << restarts;
  }
}

TEST_F(RemindersTest, ASavepointUndoesOnlyItsOwnHandler) {
  owner_.handle([this] { set(1h, 1); });
  owner_.savepoint = {7};
  owner_.handle([this] {
    table().cancel("Coin", "1");
    set(2h, 2);
    set(3h, 3);
  });
  owner_.handle([this] { set(4h, 3); });
  owner_.handle([this] { table().roll_back("refused", {7}); });
  const std::vector<ReminderEntry> left = stored();
  ASSERT_EQ(left.size(), 2U);
  EXPECT_EQ(left[0].key, "1");
  EXPECT_EQ(left[1].time, owner_.time.wall_now() + 4h);
}

}  // namespace
}  // namespace troupe::actors

#include "actors/system/load_shedder.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class LoadShedderTest : public ::testing::Test {
 protected:
  static constexpr KindId kind = 3;
  static constexpr std::uint32_t type = 77;

  void note_times(base::Duration time, int count = 20) {
    for (int i = 0; i < count; ++i) {
      shedder.note_time(kind, actor, type, time);
    }
  }
  bool sheds(base::Duration timeout, base::Duration waited, base::StateStore::Pace store = {}) {
    MessageBlock ask;
    ask.type_id = type;
    ask.note_arrival(timeout);
    return shedder.judge(ask, {kind, actor, timeout - waited, further_wait, store}).has_value();
  }

  LoadShedder shedder;
  base::ActorId actor{1};
  base::Duration further_wait{};
};

TEST_F(LoadShedderTest, ShedsAnAskThatHasWaitedAndCannotEndInTime) {
  EXPECT_FALSE(sheds(1s, 990ms)) << "nothing is known of its handler";
  note_times(100ms);
  EXPECT_FALSE(sheds(1s, 700ms));
  EXPECT_TRUE(sheds(1s, 900ms));
  EXPECT_EQ(shedder.shed(LoadShedder::Cause::handlers), 1U);
  EXPECT_EQ(shedder.last_kind(), kind);
}

TEST_F(LoadShedderTest, BeginsAnAskThatHasNotWaited) {
  note_times(10s);
  for (const base::Duration timeout : {5ms, 17ms, 100ms, 999ms, 5'000ms}) {
    EXPECT_FALSE(sheds(timeout, {}));
  }
}

TEST_F(LoadShedderTest, TakesOneHangForNoRuleAndForgetsSlowTimes) {
  note_times(1ms);
  note_times(30s, 1);
  EXPECT_FALSE(sheds(1s, 900ms));
  note_times(2s);
  EXPECT_TRUE(sheds(1s, 300ms));
  note_times(1ms, 120);
  EXPECT_FALSE(sheds(1s, 900ms));
}

TEST_F(LoadShedderTest, JudgesAnActorByItsNeighboursOnlyIfItHasNoTimesAndNoThread) {
  note_times(3s);
  actor = base::ActorId{2};
  EXPECT_FALSE(sheds(1s, 400ms));
  further_wait = 10ms;
  EXPECT_TRUE(sheds(1s, 400ms));
  note_times(100ms, 1);
  EXPECT_FALSE(sheds(1s, 700ms));
  EXPECT_TRUE(sheds(1s, 900ms));
}

TEST_F(LoadShedderTest, PushesBackForTheStoreOnlyWhereTheHandlerSaves) {
  note_times(10us);
  const base::StateStore::Pace slow{.commit = 100ms, .backlog = 600ms};
  EXPECT_FALSE(sheds(1s, {}, slow));
  shedder.note_save(kind, type, true);
  EXPECT_TRUE(sheds(1s, {}, slow));
  EXPECT_FALSE(sheds(5s, {}, slow));
  EXPECT_EQ(shedder.shed(LoadShedder::Cause::store), 1U);
}

TEST(TimeAtArrival, IsNeverMoreThanTheTruth) {
  for (base::Duration left = 1ms; left < 2000h; left = left * 21 / 20) {
    MessageBlock ask;
    ask.note_arrival(left);
    ASSERT_LE(ask.time_at_arrival(), left);
    ASSERT_TRUE(left < 17ms || left > 1000h || ask.time_at_arrival() > left * 8 / 10);
  }
}

struct Grind {
  TROUPE_MESSAGE(Grind)
};
class Grinder : public Actor {
 public:
  using Protocol = actors::Protocol<Grind>;
  explicit Grinder(int* begun) : begun_(*begun) {}
  Task<> on(Grind) {
    ++begun_;
    co_await delay(20ms);
  }

 private:
  int& begun_;
};

class OverloadedActor : public troupe::testing::SteppedTest {};

TEST_F(OverloadedActor, AnswersWhatItCanAndTellsTheOthers) {
  int begun = 0;
  const auto grinder = spawn<Grinder>({}, &begun);
  std::vector<Ask<void>> asks;
  for (int i = 0; i < 2'500; ++i) {  // ten times its capacity, for 5 s
    asks.push_back(grinder.ask(Grind{}, 1s));
    advance(2ms);
  }
  advance(1s);
  int answered = 0;
  for (Ask<void>& each : asks) {
    const auto result = each.get();
    answered += result.ok() ? 1 : 0;
    ASSERT_TRUE(result.ok() || result.error().kind == AskError::Kind::not_run);
  }
  EXPECT_GE(answered, 250);
  EXPECT_EQ(answered, begun);
  EXPECT_TRUE(ask(grinder, Grind{}, 30ms).ok());
}

struct Query {
  int ms = 0;
  TROUPE_MESSAGE(Query, ms)
};
struct Archive : Actor {
  using Protocol = actors::Protocol<Query>;
  Task<> on(Query m) { co_await delay(m.ms * 1ms); }
};

TEST_F(OverloadedActor, IsNotOneWhoseNeighboursAreSlow) {
  const auto large = spawn<Archive>({});
  const auto small = spawn<Archive>({});
  for (int round = 0; round < 5; ++round) {
    for (int i = 0; i < 10; ++i) {
      auto slow = large.ask(Query{3'000}, 1min);
      advance(3s);
      ASSERT_TRUE(slow.get().ok());
    }
    std::vector<Ask<void>> asks;
    asks.reserve(8);
    for (int i = 0; i < 8; ++i) {
      asks.push_back(small.ask(Query{100}, 1s));
    }
    advance(1s);
    for (Ask<void>& each : asks) {
      EXPECT_TRUE(each.get().ok());
    }
  }
}

TEST_F(OverloadedActor, ShedsNoTell) {
  int begun = 0;
  const auto grinder = spawn<Grinder>({}, &begun);
  for (int i = 0; i < 500; ++i) {
    ASSERT_EQ(grinder.tell(Grind{}), base::Outcome::accepted);
  }
  advance(11s);
  EXPECT_EQ(begun, 500);
}

}  // namespace
}  // namespace troupe::actors

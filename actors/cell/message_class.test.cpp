// What a queued actor says of its next work, and where a turn for one class ends.
#include "actors/cell/message_class.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "actors/actor_system.hpp"
#include "actors/cell/actor_cell.hpp"
#include "actors/cell/parts/actor_timers.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Weigh {
  using Reply = int;
  TROUPE_MESSAGE(Weigh)
};
struct WeighThere {
  using Reply = int;
  TROUPE_MESSAGE(WeighThere)
};
struct Tare {
  TROUPE_MESSAGE(Tare)
};

struct Scale : Actor {
  using Protocol = actors::Protocol<Weigh, WeighThere, Tare>;
  Scale(std::string* log, ActorRef<Scale> its_other) : seen(*log), other(std::move(its_other)) {}
  int on(const Weigh& /*unused*/) {
    seen += 'w';
    return 1;
  }
  Task<int> on(WeighThere /*unused*/) {
    auto ask = other.ask(Weigh{}, 1min);
    const AskResult<int> weight = co_await ask;
    co_return weight.value();
  }
  void on(const Tare& /*unused*/) { seen += 't'; }

  std::string& seen;
  ActorRef<Scale> other;
};

struct MessageClass : ::testing::Test, Scheduler {
  using Class = Turn::Class;

  void SetUp() override { run(); }
  void TearDown() override { run(); }
  void schedule(Runnable& runnable) override { queued.push_back(&runnable); }
  [[nodiscard]] bool runs_by_itself() const override { return false; }

  void run_turn(Class last = Class::asks) {
    Runnable* const next = queued.front();
    queued.pop_front();
    if (next->run({.last_class = last}) == Runnable::After::again) {
      schedule(*next);
    }
  }
  void run() {
    while (!queued.empty()) {
      run_turn();
    }
  }
  ActorRef<Scale> spawn(SpawnOptions options, const ActorRef<Scale>& other) {
    return system.spawn<Scale>(std::move(options), &seen, other).value();
  }
  static ActorCell& cell_of(const AnyRef& actor) { return *actor.sink()->local_cell(); }
  static Class class_of(const AnyRef& actor) { return cell_of(actor).next_work().work_class; }

  base::ManualClock clock;
  std::deque<Runnable*> queued;
  std::string seen;
  ActorSystem system{{}, clock, *this};
  ActorRef<Scale> back = spawn({}, {});
  ActorRef<Scale> front = spawn({}, back);
};

TEST_F(MessageClass, ATurnEndsBeforeAMessageOfALaterClass) {
  ASSERT_EQ(back.tell(Tare{}), base::Outcome::accepted);
  const auto ask = back.ask(Weigh{}, 1s);
  ASSERT_TRUE(system.call(back, [this] { seen += 'c'; }));
  EXPECT_EQ(class_of(back), Class::control);
  run_turn(Class::control);
  EXPECT_EQ(seen, "c");
  EXPECT_EQ(class_of(back), Class::tells);
  run_turn(Class::tells);
  EXPECT_EQ(seen, "ct");
  EXPECT_EQ(class_of(back), Class::asks);
  EXPECT_EQ(cell_of(back).next_work().deadline, system.clock().now() + 1s);
  run();
  EXPECT_EQ(seen, "ctw");
}

TEST_F(MessageClass, TheAskOfAHandlerHasTheDeadlineOfTheFirstAsk) {
  const auto ask = front.ask(WeighThere{}, 2s);
  run_turn();
  const Runnable::NextWork work = cell_of(back).next_work();
  EXPECT_EQ(work.work_class, Class::continued);
  EXPECT_GT(work.deadline, system.clock().now() + 1998ms);
  EXPECT_LE(work.deadline, system.clock().now() + 2s);
}

TEST_F(MessageClass, AnAskOfAnActorThatServesNobodyIsRelayed) {
  ASSERT_EQ(front.tell(WeighThere{}), base::Outcome::accepted);
  run_turn();
  EXPECT_EQ(class_of(back), Class::relayed);
}

TEST_F(MessageClass, AStartAndTheRuntimesActorsHaveTheirOwn) {
  EXPECT_EQ(class_of(spawn({}, back)), Class::starts);
  EXPECT_EQ(class_of(spawn({.name = "system/scale"}, back)), Class::services);
}

TEST_F(MessageClass, TicksAndMessagesOfTopicsAreNoTells) {
  const Envelope message = Envelope::of(BlockKind::message, message_type<Tare>, Tare{});
  for (const auto& [mark, work] :
       {std::pair{std::uint8_t{0}, Class::tells},
        {static_cast<std::uint8_t>(ActorTimers::Source::every), Class::timers},
        {MessageBlock::topic_mark, Class::topics}}) {
    message->control = mark;
    EXPECT_EQ(work_of(*message, system.requests()).work_class, work);
  }
}

}  // namespace
}  // namespace troupe::actors

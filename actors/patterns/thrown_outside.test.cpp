#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <vector>

#include "actors/patterns/topic.hpp"
#include "actors/testing/stepped_test.hpp"

// Exceptions of user functions that run outside of a handler.

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using base::Outcome;

class ThrownOutside : public testing::SteppedTest {
 protected:
  std::string cause_of_last_loss() { return system.recent_dead_letters().back().cause; }
};

struct Job {
  using Reply = std::int64_t;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Job, number)
};
/// Cannot be copied if the number is below 0 when it is sent.
struct Fragile {
  std::int64_t number = 0;
  TROUPE_MESSAGE(Fragile, number)
  Fragile() = default;
  explicit Fragile(std::int64_t of) : number(of) {}
  Fragile(const Fragile& other) : number(other.number) {
    if (number < 0) {
      throw std::runtime_error{"it broke"};
    }
  }
  Fragile(Fragile&&) = default;
  Fragile& operator=(const Fragile&) = default;
};
struct FragileAndIdempotent : Fragile {
  using Fragile::Fragile;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(FragileAndIdempotent, number)
};

class Worker : public Actor {
 public:
  using Protocol = actors::Protocol<Job, Fragile, FragileAndIdempotent>;
  std::int64_t on(const Job& m) { return m.number; }
  void on(const Fragile&) {}
  void on(const FragileAndIdempotent&) {}
};

TEST_F(ThrownOutside, PoolSurvivesAMessageThatCannotBeCopied) {
  const auto pool = spawn<Worker>({.workers = 2, .routing = Routing::broadcast});
  EXPECT_EQ(ask(pool, Fragile{-1}).error().text(),
            "not_run (refused): the pool could not pass it on: it broke");
  EXPECT_EQ(ask(pool, Job{3}).value(), 3);
  const auto turns = spawn<Worker>({.workers = 2});
  EXPECT_EQ(ask(turns, FragileAndIdempotent{-1}).error().text(),
            "not_run (refused): the pool could not pass it on: it broke");
  EXPECT_EQ(ask(turns, Job{3}).value(), 3);
}

TEST_F(ThrownOutside, TopicSurvivesAMessageThatCannotBeCopied) {
  Topics topics{system};
  topics.subscribe("fragile", {spawn<Worker>({}), message_type<Fragile>.id, false, [] {}});
  const auto publish = [&](std::int64_t number) {
    EXPECT_EQ(topics.publish("fragile", Envelope::of(BlockKind::message, message_type<Fragile>,
                                                     Fragile{number})),
              Outcome::accepted);
    run();
  };
  publish(-1);
  EXPECT_EQ(cause_of_last_loss(), "the message could not be copied: it broke");
  const std::uint64_t delivered = system.ledger().delivered;
  publish(1);
  EXPECT_EQ(system.ledger().delivered, delivered + 2);  // to the topic, and to the worker
}

TEST_F(ThrownOutside, MisuseThrowsAndAbortsNothing) {
  EXPECT_THROW(Worker{}, std::logic_error);
  EXPECT_THROW(Task<int>{}.start(), std::logic_error);
  EXPECT_THROW(Task<int>{}.take(), std::logic_error);
  EXPECT_THROW((void)detail::current_time(), std::logic_error);
  EXPECT_THROW(detail::Pause{1s}.await_suspend({}), std::logic_error);
  EXPECT_THROW((void)spawn<Worker>({}).ask(Job{}).take(), std::logic_error);
}

}  // namespace
}  // namespace troupe::actors

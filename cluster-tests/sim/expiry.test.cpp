// The expiry of batches, on three nodes.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "cluster-tests/harness/fixture.hpp"
#include "jobs/batch/batch_phase.hpp"
#include "node/node_core.hpp"

namespace troupe::harness::batch_expiry {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

struct Stamp {
  using Reply = int;
  static constexpr bool idempotent = true;
  bool fails = false;
  TROUPE_MESSAGE(Stamp, fails)
};

class Stamper : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Stamp>;
  explicit Stamper(int* runs) : runs_(*runs) {}
  int on(const Stamp& m) {
    ++runs_;
    return m.fails ? throw actors::Refusal{"no ink"} : runs_;
  }

 private:
  int& runs_;
};

class BatchExpiry : public WorldTest {
 protected:
  static constexpr base::Duration month = 30 * 24h;

  BatchExpiry()
      : WorldTest({.demo = false, .shares_store = true, .calendar = base::WallTime{600 * month}}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Stamper>("stampers", {.workers = 2}, &runs_);
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  template <class M>
  auto ask(const std::string& id, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{
        world.node(world.running().front()).find_any(control::batch_prefix + id)};
    return world.finish(to.ask(message, 20s));
  }
  static control::PlanBatch job(base::Duration retention, bool fails = false) {
    control::PlanBatch batch{"stampers", "Stamp"};
    batch.part.messages = {base::to_wire_by_name(Stamp{fails})};
    batch.part.retention = retention;
    return batch;
  }
  /// Returns when it expires.
  base::WallTime run(const std::string& id, const control::PlanBatch& batch) {
    EXPECT_TRUE(ask(id, batch).ok());
    world.run_for(500ms);  // a reader that waits would keep the batch awake for a second
    const auto expires = ask(id, control::ShowBatch{}).value().expires;
    EXPECT_TRUE(expires.has_value()) << id << " has not ended";
    return expires.value_or(base::WallTime{});
  }
  bool is_stored(const std::string& id) {
    return world.states().has_row(control::batch_prefix + id);
  }
  bool goes_within(const std::string& id, base::Duration time) {
    return world.run_until([&] { return !is_stored(id); }, time);
  }
  void set_calendars(base::WallTime time) {
    for (const std::string& name : world.running()) {
      world.set_calendar_error(name, time - world.wall_now());
    }
  }
  std::string figures() {
    world.run_for(100ms);
    node::Expirer::Figures all;
    for (const std::string& name : world.running()) {
      all.deleted += world.node(name).core().hosting().waker().expiry().deleted;
      all.woken += world.node(name).core().hosting().waker().expiry().woken;
    }
    return fmt::format("{} deleted, {} woken", all.deleted, all.woken);
  }

  int runs_ = 0;
};

TEST_F(BatchExpiry, ComesInTheSleepOfABatchAndNeverEarly) {
  const base::WallTime brief = run("brief", job(1s));
  world.run_for(brief - world.wall_now() - 1ms);
  EXPECT_TRUE(is_stored("brief"));
  EXPECT_TRUE(goes_within("brief", 1'100ms));
  const base::WallTime lasting = run("lasting", job(month));
  set_calendars(lasting - 6s);
  world.run_for(5'999ms);
  EXPECT_TRUE(is_stored("lasting"));
  EXPECT_TRUE(goes_within("lasting", 5'200ms));
  EXPECT_EQ(figures(), "2 deleted, 0 woken");
}

TEST_F(BatchExpiry, FreesTheIdOnTimeAlthoughTheRowIsStillThere) {
  (void)run("shown", job(month));
  (void)run("retried", job(month, true));
  const base::WallTime expires = run("reused", job(month));
  world.run_for(2s);
  set_calendars(expires);
  EXPECT_EQ(ask("shown", control::ShowBatch{}).error().code, base::Errc::not_found);
  EXPECT_EQ(ask("retried", control::RetryBatch{}).error().code, base::Errc::not_found);
  EXPECT_GE(run("reused", job(month)), expires + month);
  EXPECT_EQ(runs_, 4);
  world.run_for(6s);
  EXPECT_TRUE(is_stored("reused"));
  EXPECT_FALSE(is_stored("shown"));
}

TEST_F(BatchExpiry, FreesTheIdOfAStageOnTimeUnlessALaterOneNeedsIt) {
  base::WallTime expires;
  for (const std::string id : {"planned", "plain", "needed"}) {
    expires = run(id, job(month));
    control::PlanBatch later = job(2 * month, id == "needed");
    later.plan.after = {id};
    (void)run("after-" + id, later);
  }
  world.run_for(2s);
  set_calendars(expires);
  control::SubmitBatch plain = job(month).part;
  plain.to = "stampers";
  plain.message = "Stamp";
  EXPECT_FALSE(ask("planned", job(month)).value().was_over);
  EXPECT_FALSE(ask("plain", plain).value().was_over);
  EXPECT_TRUE(ask("needed", job(month)).value().was_over);
  world.run_for(6s);
  EXPECT_EQ(runs_, 8);
  EXPECT_TRUE(is_stored("planned") && is_stored("plain") && is_stored("needed"));
}

TEST_F(BatchExpiry, GoesByTheCalendarOfTheHolder) {
  (void)run("kept", job(1h));
  const actors::ActorRef<actors::Protocol<control::Describe>> service{world.node("n1").control()};
  const std::string holder =
      world.finish(service.ask(control::Describe{"system/batch/kept"})).value().where.node;
  for (const std::string& name : world.running()) {
    world.set_calendar_error(name, name == holder ? 0h : 2h);
  }
  EXPECT_FALSE(goes_within("kept", 6s));
  world.crash(holder);
  EXPECT_TRUE(goes_within("kept", 30s));
}

TEST_F(BatchExpiry, TakesAFailedJobOutOfTheCounts) {
  const base::WallTime expires = run("failed", job(1h, true));
  const auto failed_jobs = [this] {
    world.run_for(4s);
    const actors::ActorRef<actors::Protocol<control::WorkLoad>> service{world.node("n1").control()};
    return world.finish(service.ask(control::WorkLoad{})).value().receivers.at(0).failed;
  };
  EXPECT_EQ(failed_jobs(), 1U);
  set_calendars(expires);
  EXPECT_TRUE(goes_within("failed", 6s));
  EXPECT_EQ(failed_jobs(), 0U);
  EXPECT_EQ(figures(), "1 deleted, 0 woken");
}

TEST_F(BatchExpiry, WakesTheStagesThatHaveToTellEachOther) {
  (void)run("first", job(2s));
  control::PlanBatch second = job(6s, true);
  second.plan.after = {"first"};
  (void)run("second", second);
  EXPECT_FALSE(goes_within("first", 5s)) << "a retry of the second may read it";
  EXPECT_TRUE(goes_within("second", 3s));
  EXPECT_TRUE(goes_within("first", 2s));
  EXPECT_EQ(figures(), "0 deleted, 2 woken");
}

TEST(MayDeleteBatch, OnlyIfItsFieldsSayThatItIsOverAndExpired) {
  const base::WallTime now{1h};
  node::BatchFields batch{.status = {.id = "a", .is_closed = true, .expires = now}};
  EXPECT_TRUE(node::may_delete_batch(base::to_wire_by_name(batch), now));
  EXPECT_FALSE(node::may_delete_batch(base::to_wire_by_name(batch), now - 1ns));
  batch.status.size = 1;
  EXPECT_FALSE(node::may_delete_batch(base::to_wire_by_name(batch), now));
  EXPECT_FALSE(node::may_delete_batch(base::to_wire(7), now));
}

}  // namespace
}  // namespace troupe::harness::batch_expiry

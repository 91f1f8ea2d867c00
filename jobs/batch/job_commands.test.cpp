#include <gtest/gtest.h>

#include <tuple>

#include "actors/state/unknown_fields.hpp"
#include "jobs/batch/batch_fields.hpp"
#include "node/testing/batch_fixture.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using JobCommandsTest = testing::BatchFixture;

TEST_F(JobCommandsTest, TakeBackTheCancelOfAJobWithinAPage) {
  submit("later", jobs(600, 1h));
  for (const bool cancels : {true, false, true}) {
    const control::SteerJob command{.index = 500, .cancels = cancels};
    EXPECT_TRUE(ask_batch("later", command).value().is_changed);
    EXPECT_FALSE(ask_batch("later", command).value().is_changed);
    EXPECT_EQ(ask_batch("later", control::ShowJob{.index = 500}).value().is_cancelled, cancels);
  }
}

TEST_F(JobCommandsTest, CancelManyPagesThroughAKillAndSpareLaterJobs) {
  control::PlanBatch part = jobs(600, 1h);
  part.part.is_last = false;
  submit("later", part);
  EXPECT_EQ(ask_control(control::CancelWork{.all = true}).changed, 600U);
  world.crash("n1");
  ASSERT_TRUE(world.start_all());
  submit("later", jobs(605, 1h));
  world.run_for(5s);
  EXPECT_EQ(std::tuple(status("later").failed, status("later").is_cancelled),
            std::tuple(600U, false));
  EXPECT_EQ(ask_control(control::ListWork{.with_totals = true}).total, 5);
}

TEST_F(JobCommandsTest, ReachAllJobsOfABatchThatWasStoredWithHiddenInputsAndHasGrownSince) {
  control::PlanBatch part = jobs(600, 1h);
  part.part.is_last = false;
  submit("later", part);
  world.crash("n1");
  const std::string name = "system/batch/later";
  const auto table = world.states().connect();
  base::Bytes fields = table->read(name).value().fields;
  BatchFields batch = base::from_wire<BatchFields>(fields).value();
  if (!batch.gate) {
    FAIL() << "a delayed batch has a gate";
  }
  ASSERT_FALSE(std::exchange(batch.gate->hides_inputs, true));
  batch.inputs.begin = batch.inputs.end;
  const auto replace = [&fields](const char* field, const base::Bytes& value) {
    (void)actors::take_field(fields, field);
    fields = actors::with_field(fields, {field, value});
  };
  replace("gate", base::to_wire(batch.gate));
  replace("inputs", base::to_wire(batch.inputs));
  ASSERT_TRUE(table->set_fields(name, fields).ok());

  ASSERT_TRUE(world.start_all());
  submit("later", jobs(605, 1h));
  batch = base::from_wire<BatchFields>(table->read(name).value().fields).value();
  EXPECT_EQ(std::tuple(batch.gate && batch.gate->hides_inputs, batch.inputs.begin),
            std::tuple(true, 605U));
  ASSERT_TRUE(ask_batch("later", control::CancelBatch{}).ok());
  world.run_for(2s);
  EXPECT_EQ(status("later").failed, 605U);
}

}  // namespace
}  // namespace troupe::node

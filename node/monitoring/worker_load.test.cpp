#include "node/monitoring/worker_load.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

void add_second(WorkerLoad& load, int busy_looks, double busy_load) {
  for (int look = 0; look < 10; ++look) {
    load.add_sample(look < busy_looks ? busy_load : 0);
  }
  load.begin_second();
}

TEST(WorkerLoad, CountsOverloadedSecondsInARow) {
  WorkerLoad load;
  add_second(load, 10, 2);
  add_second(load, 10, 4);
  EXPECT_EQ(load.overloaded_seconds(), 2U);
  EXPECT_DOUBLE_EQ(load.recent(), 3);
  add_second(load, 10, 1);
  EXPECT_EQ(load.overloaded_seconds(), 0U) << "all are busy, but nothing waits";
}

TEST(WorkerLoad, TakesABurstForNoOverload) {
  WorkerLoad load;
  add_second(load, 3, 10'000);
  EXPECT_EQ(load.overloaded_seconds(), 0U);
  EXPECT_LT(load.recent(), 2);
}

}  // namespace
}  // namespace troupe::node

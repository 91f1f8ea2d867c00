#include "node/testing/recorder.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "node/testing/planted_bugs.hpp"
#include "node/testing/world.hpp"

namespace troupe::planted {
namespace {

/// Returns the hash of the run.
std::uint64_t sell_a_hundred(harness::World& world, Outside& outside) {
  world.prepare = host_shops(outside);
  EXPECT_TRUE(world.start_all());
  for (int i = 0; i < 100; ++i) {
    outside.bug = i < 99 ? Bug::none : Bug::throws;
    (void)world.finish(world.node("n1").find<Shop>("shop", "ada").ask(Sell{std::to_string(i)}));
  }
  world.run_for(std::chrono::seconds{5});
  return world.trace();
}

TEST(Recorder, ReportsTheEndOfALongRunOnOneScreenAndChangesNothing) {
  Outside outside;
  harness::World plain{1, {.demo = false}};
  const std::uint64_t trace = sell_a_hundred(plain, outside);

  harness::World world{1, {.demo = false}};
  harness::Recorder recorder{world};
  const harness::Recorder::Listening listening{recorder};
  EXPECT_EQ(sell_a_hundred(world, outside), trace);
  recorder.note_fault("n2", "is killed");
  const std::string report = recorder.report();
  for (const char* part : {"n2   is killed", "till/ada on Book\n", "sold 99",
                           "till/ada on Book threw: no such\\x0aseat"}) {
    EXPECT_NE(report.find(part), std::string::npos) << part << " is not in:\n" << report;
  }
  EXPECT_EQ(report.find("sold 1 "), std::string::npos);
  EXPECT_LE(std::ranges::count(report, '\n'), 40);
}

}  // namespace
}  // namespace troupe::planted

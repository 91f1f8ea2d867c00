#include "node/program.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <stdexcept>
#include <thread>

#include "node/hosting/kinds.hpp"

namespace troupe::node {
namespace {

TEST(RunProgram, ReturnsTheExitCodeAndTheEndOfTheOutput) {
  const ProgramResult ended =
      run_program({"sh", "-c", "cat; pwd; echo \"$1 $SET\" >&2; exit 3", "sh", "$(a b)"}, {},
                  {.input = "in\n", .folder = "/", .environment = {"SET=1"}});
  EXPECT_FALSE(ended.ok());
  EXPECT_EQ(ended.exit_code, 3);
  EXPECT_EQ(ended.standard_output, "in\n/\n");
  EXPECT_EQ(ended.output, "in\n/\n$(a b) 1\n");
  EXPECT_EQ(ended.summary, "sh exited with 3: $(a b) 1");
  EXPECT_TRUE(run_program({"true"}).ok());
}

TEST(RunProgram, AwaitsItsGroupOrFailsIfThatIsKilled) {
  EXPECT_EQ(run_program({"sh", "-c", "(sleep 0.05; echo late) &"}, {},
                        {.grace = {}, .waits_for_group = true})
                .output,
            "late\n");
  const ProgramResult ended = run_program({"sh", "-c", "sleep 600 &"}, {}, {.grace = {}});
  EXPECT_FALSE(ended.ok());
  EXPECT_NE(ended.summary.find("were killed"), std::string::npos) << ended.summary;
}

TEST(RunProgram, ThrowsIfTheProgramCannotStart) {
  EXPECT_THROW((void)run_program({"no-such-program"}), std::runtime_error);
  EXPECT_THROW((void)run_program({"true"}, {}, {.folder = "/no/such"}), std::runtime_error);
  EXPECT_THROW((void)run_program({}), std::invalid_argument);
}

TEST(RunProgram, ObeysTheStopTokenOfItsJob) {
  const auto state = std::make_shared<actors::detail::JobState>();
  const actors::JobContext job{state};
  std::thread canceller{[&] {
    while (state->process_stop_time.load() == base::Duration{}) {
      std::this_thread::yield();
    }
    state->stop.request_stop();
  }};
  const ProgramResult ended =
      run_program({"sleep", "600"}, job, {.grace = std::chrono::minutes{1}});
  canceller.join();
  EXPECT_TRUE(ended.was_stopped);
  EXPECT_EQ(ended.signal, SIGTERM);
  EXPECT_FALSE(run_program({"true"}, job).ok());
}

struct Idler : actors::Actor {
  using Protocol = actors::Protocol<>;
};

TEST(OwnProcess, IsAThreadWithoutARealNodeAndNeedsAPool) {
  Kinds kinds;
  ASSERT_TRUE(kinds.host<Idler>("pool", {.workers = 1, .own_process = true}).ok());
  EXPECT_TRUE(kinds.find("pool")->options.own_thread);
  EXPECT_FALSE(kinds.host<Idler>("plain", {.own_process = true}).ok());
  EXPECT_FALSE(kinds.host<Idler>("threads", {.workers = 1, .process_jobs_max = 5}).ok());
}

}  // namespace
}  // namespace troupe::node

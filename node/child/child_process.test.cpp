#include "node/child/child_process.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <string>

#include "node/child/environment.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

class ChildProcessTest : public ::testing::Test {
 protected:
  /// The script's group holds a pipe as its descriptor 3.
  void start(const std::string& script, ChildProcess::Options options = {}) {
    std::array<int, 2> ends{};
    ASSERT_EQ(::pipe2(ends.data(), O_CLOEXEC), 0);
    life_ = base::Descriptor{ends[0]};
    const base::Descriptor other_end{ends[1]};
    options.launch = {.program = "/bin/sh",
                      .arguments = {"sh", "-c", script},
                      .environment = environment_without_secrets({}),
                      .descriptors = {other_end.number()}};
    child_ = ChildProcess::start(std::move(options), clock_).value();
  }
  std::string output_of(const std::string& script, ChildProcess::Options options = {}) {
    start(script, std::move(options));
    EXPECT_EQ(child_->wait(), ChildProcess::Event::ended);
    return std::string{child_->output_end()};
  }
  /// Until the script writes a line to its descriptor 3.
  void await_sign() {
    ASSERT_EQ(child_->wait(base::time_never, life_.number(), POLLIN), ChildProcess::Event::ready);
    char sign = 0;
    ASSERT_EQ(::read(life_.number(), &sign, 1), 1);
  }
  [[nodiscard]] bool does_group_end() const {
    pollfd polled{life_.number(), POLLIN, 0};
    return ::poll(&polled, 1, 60'000) == 1 && (polled.revents & POLLHUP) != 0;
  }

  base::SteadyClock clock_;
  base::Descriptor life_;
  std::unique_ptr<ChildProcess> child_;
};

TEST_F(ChildProcessTest, TellsItsExitCodeOrItsSignal) {
  (void)output_of("exit 3");
  EXPECT_EQ(child_->end().text(), "exited with 3");
  (void)output_of("kill -USR1 $$");
  EXPECT_EQ(child_->end().text(), "was ended by SIGUSR1");
  EXPECT_EQ(child_->end().exit_code, 128 + SIGUSR1);
}

TEST_F(ChildProcessTest, KeepsOnlyTheEndOfItsOutput) {
  const std::string input = std::string(1'000'000, 'x') + "the end";
  EXPECT_EQ(output_of("cat", {.input = input, .output_bytes_max = 9}), "xxthe end");
  EXPECT_EQ(with_last_words("it failed", "one\r\n\ntwo\x01\n"), "it failed: one | two\\x01");
  EXPECT_EQ(with_last_words("it failed", "\x1b[1;31mred\n\x1b[0m"), "it failed: red");
  EXPECT_LT(with_last_words("it failed", std::string(5'000, '\1')).size(), 1'000U);
}

TEST_F(ChildProcessTest, InheritsNoDescriptorAndNoIgnoredOrBlockedSignal) {
  const base::Descriptor leaky{::fcntl(STDERR_FILENO, F_DUPFD, 100)};
  EXPECT_EQ(output_of("test -e /proc/$$/fd/" + std::to_string(leaky.number()) + " || echo closed"),
            "closed\n");
  sigset_t blocked{};
  sigset_t mask{};
  ::sigemptyset(&blocked);
  ::sigaddset(&blocked, SIGUSR2);
  ::pthread_sigmask(SIG_BLOCK, &blocked, &mask);
  const auto handler = std::signal(SIGUSR2, SIG_IGN);
  (void)output_of("kill -USR2 $$");
  (void)std::signal(SIGUSR2, handler);
  ::pthread_sigmask(SIG_SETMASK, &mask, nullptr);
  EXPECT_EQ(child_->end().signal, SIGUSR2);
}

TEST_F(ChildProcessTest, TakesItsGroupAlongWhenItEnds) {
  EXPECT_EQ(output_of("sleep 600 & echo done", {.grace = 1ms}), "done\n");
  EXPECT_TRUE(does_group_end());
  EXPECT_EQ(child_->end().text(),
            "exited with 0, but processes that it had started were killed after the grace of 1ms");
}

constexpr const char* after_leader = "while kill -0 $$ 2>&-; do sleep 0.01; done; ";

TEST_F(ChildProcessTest, CountsWhatItsGroupPrintsAfterItsExit) {
  const std::string script = std::string{"("} + after_leader + "sleep 0.05; echo late) & exit 3";
  EXPECT_EQ(output_of(script, {.grace = 1h}), "late\n");
  EXPECT_EQ(output_of(script, {.grace = 0s, .rest = ChildProcess::Rest::is_awaited}), "late\n");
  EXPECT_EQ(child_->end().text(), "exited with 3");
}

TEST_F(ChildProcessTest, DoesNotWaitForAZombieThatNobodyReaps) {
  // Its parent leaves the group, and lives until this test closes the pipe.
  (void)output_of("(true & exec setsid dd if=/dev/zero) >&3 2>&3 &", {.grace = 1h});
  EXPECT_EQ(child_->end().text(), "exited with 0");
}

TEST_F(ChildProcessTest, TellsOfOutputThatAnotherGroupKeepsOpen) {
  (void)output_of("setsid sh -c 'dd if=/dev/zero >&3 &'", {.grace = 1ms});
  EXPECT_EQ(child_->end().cut_off, ChildProcess::End::CutOff::output);
}

TEST_F(ChildProcessTest, KeepsItsLimitsWhileItAwaitsItsGroup) {
  const std::string late = std::string{"("} + after_leader;
  (void)output_of(late + "a=x; while :; do a=$a$a; done) &",
                  {.memory_bytes_max = 8U << 20U, .rest = ChildProcess::Rest::is_awaited});
  EXPECT_EQ(child_->end().exit_code, 128 + SIGKILL);
  start(late + "echo >&3; sleep 600) &", {.rest = ChildProcess::Rest::is_awaited});
  await_sign();
  child_->stop();
  EXPECT_EQ(child_->wait(), ChildProcess::Event::ended);
  EXPECT_TRUE(does_group_end());
}

TEST_F(ChildProcessTest, StopsOrphansInOtherGroups) {
  const std::string work = "timeout 600 sh -c 'sleep 0.05; echo >&3; exec sleep 600'";
  for (const std::string& script : {work + " &", "(" + work + " >/dev/null &); sleep 600",
                                    "({ " + work + "; true; } >/dev/null 2>&1 &); sleep 600"}) {
    start(script, {.rest = ChildProcess::Rest::is_awaited});
    await_sign();
    child_->stop();
    EXPECT_EQ(child_->wait(), ChildProcess::Event::ended);
    EXPECT_TRUE(does_group_end()) << script;
  }
}

TEST_F(ChildProcessTest, LeavesOnlyADaemonBehindWhenItFails) {
  (void)output_of("(timeout 600 sh -c 'echo; exec sleep 600' &) | read a; exit 1", {.grace = 1ms});
  EXPECT_TRUE(does_group_end());
  EXPECT_EQ(child_->end().cut_off, ChildProcess::End::CutOff::group);
  (void)output_of("(setsid sh -c 'echo; exec dd if=/dev/zero >&3' &) | read a; exit 1");
  EXPECT_EQ(child_->end().cut_off, ChildProcess::End::CutOff::output);
}

TEST_F(ChildProcessTest, LosesItsGraceWhenItsNodeMustGo) {
  const auto state = std::make_shared<actors::detail::JobState>();
  start("trap '' TERM; echo >&3; sleep 600", {.grace = 1h});
  const ChildProcess::Obedience obedience{*child_, actors::JobContext{state}};
  await_sign();
  state->stop.request_stop();
  EXPECT_EQ(child_->wait(clock_.now()), ChildProcess::Event::time_over);
  state->is_grace_over = true;
  EXPECT_EQ(child_->wait(), ChildProcess::Event::ended);
  EXPECT_EQ(child_->end().signal, SIGKILL);
}

TEST_F(ChildProcessTest, TakesItsGroupAlongWhenItIsDestroyed) {
  start("sleep 600 & echo >&3; wait");
  await_sign();
  child_.reset();
  EXPECT_TRUE(does_group_end());
}

TEST_F(ChildProcessTest, KillsAGroupThatIgnoresAStop) {
  start("trap '' TERM; sleep 600 & echo >&3; wait", {.grace = 1ms});
  await_sign();
  child_->stop();
  EXPECT_EQ(child_->wait(), ChildProcess::Event::ended);
  EXPECT_EQ(child_->end().signal, SIGKILL);
  EXPECT_TRUE(does_group_end());
}

TEST_F(ChildProcessTest, StopsADescendantThatHasAGroupOfItsOwn) {
  start("timeout 600 sh -c 'trap \"\" TERM; echo >&3; sleep 600'; :", {.grace = 1ms});
  await_sign();
  child_->stop();
  EXPECT_EQ(child_->wait(), ChildProcess::Event::ended);
  EXPECT_TRUE(does_group_end());
}

TEST_F(ChildProcessTest, LeavesTheGraceToAGrandchildWhoseParentHasEnded) {
  // It cleans up only when the leader has gone.
  start(
      "(trap 'while kill -0 $$ 2>&-; do :; done; echo clean; exit' TERM; echo >&3; "
      "while :; do :; done) & wait",
      {.grace = 10s});
  await_sign();
  child_->stop();
  while (child_->output_end().empty() &&
         child_->wait(clock_.now() + 10ms) != ChildProcess::Event::ended) {
  }
  EXPECT_EQ(child_->output_end(), "clean\n");
}

TEST_F(ChildProcessTest, IsKilledForTheMemoryOfAGrandchild) {
  (void)output_of("(a=x; while :; do a=$a$a; done); :", {.memory_bytes_max = 8U << 20U});
  EXPECT_EQ(child_->end().text(), "used more than its 8 MiB of memory, and was ended by SIGKILL");
}

TEST_F(ChildProcessTest, TellsWhyItCouldNotStart) {
  child_ = ChildProcess::start({.launch = {.program = "/", .arguments = {"/"}}}, clock_).value();
  EXPECT_EQ(child_->wait(), ChildProcess::Event::ended);
  EXPECT_EQ(child_->end().text(), "could not start: Permission denied");
}

}  // namespace
}  // namespace troupe::node

#include "base/cgroup.hpp"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>

namespace troupe::base {
namespace {

class OomWatchTest : public ::testing::Test {
 protected:
  static constexpr int killed = W_EXITCODE(0, SIGKILL);
  static constexpr int reported_by_shell = W_EXITCODE(137, 0);

  OomWatchTest() {
    write("proc/self/cgroup", "0::/unit/below\n");
    count(3);
  }
  ~OomWatchTest() override { std::filesystem::remove_all(root); }

  void write(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories((root / path).parent_path());
    std::ofstream{root / path} << text;
  }
  void count(int kills) const {
    write("sys/fs/cgroup/unit/memory.events", "oom 9\noom_kill " + std::to_string(kills) + "\n");
  }

  const std::filesystem::path root =
      ::testing::TempDir() + "troupe-cgroup-" + std::to_string(::getpid());
};

TEST_F(OomWatchTest, ExplainsOnlyASigkillAfterANewKill) {
  const OomWatch watch{root};
  EXPECT_FALSE(watch.explains(killed, {}));
  EXPECT_FALSE(watch.explains(reported_by_shell, {}));
  count(4);
  EXPECT_TRUE(watch.explains(killed, {}));
  EXPECT_TRUE(watch.explains(reported_by_shell, {}));
  EXPECT_FALSE(watch.explains(W_EXITCODE(0, SIGSEGV), {}));
  EXPECT_FALSE(watch.explains(W_EXITCODE(SIGKILL, 0), {}));
}

TEST_F(OomWatchTest, ReadsVersion1InAContainer) {
  write("proc/self/cgroup", "4:memory:/docker/a\n0::/\n");
  EXPECT_EQ(OomWatch{root}.next_poll(), time_never) << "there is no count yet";
  write("sys/fs/cgroup/memory/memory.oom_control", "oom_kill_disable 0\noom_kill 0\n");
  const OomWatch watch{root};
  write("sys/fs/cgroup/memory/memory.oom_control", "oom_kill_disable 0\noom_kill 1\n");
  EXPECT_TRUE(watch.explains(killed, {}));
}

TEST_F(OomWatchTest, SetsAsideAKillThatTheChildHasSurvived) {
  OomWatch watch{root};
  count(4);
  watch.poll(::getpid(), {});
  EXPECT_FALSE(watch.explains(killed, {}));
  EXPECT_TRUE(watch.explains(reported_by_shell, {}));
  EXPECT_FALSE(watch.explains(reported_by_shell, TimePoint{} + std::chrono::minutes{1}));
}

TEST_F(OomWatchTest, KeepsTheKillOfAChildThatIsDying) {
  OomWatch watch{root};
  const pid_t child = ::fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    ::_exit(::pause());
  }
  count(4);
  ::kill(child, SIGKILL);
  siginfo_t info{};
  ASSERT_EQ(::waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOWAIT), 0);
  watch.poll(child, {});
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_TRUE(watch.explains(status, {}));
}

}  // namespace
}  // namespace troupe::base

#include "base/thread_name.hpp"

#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <string>
#include <thread>

namespace troupe::base {
namespace {

std::string own_thread_name() {
  std::array<char, 16> name{};
  (void)::prctl(PR_GET_NAME, name.data());
  return name.data();
}

bool is_name_of_forked_child(const std::string& name) {
  const pid_t child = ::fork();
  if (child == 0) {
    ::execl(own_thread_name() == name ? "/bin/true" : "/bin/false", "child", nullptr);
    ::_exit(1);
  }
  int status = 1;
  return ::waitpid(child, &status, 0) == child && status == 0;
}

TEST(ThreadName, IsCutToWhatTheSystemKeepsAndChangesNoOtherThread) {
  const std::string program = own_thread_name();
  std::thread{[] {
    name_this_thread("a-name-of-more-than-15-bytes");
    EXPECT_EQ(own_thread_name(), "a-name-of-more-");
  }}.join();
  EXPECT_EQ(own_thread_name(), program);
}

TEST(ThreadName, DoesNotPassToAForkedChild) {
  const std::string program = own_thread_name();
  std::thread{[&] {
    name_this_thread("outer");
    std::thread{[&] {
      name_this_thread("inner");
      EXPECT_TRUE(is_name_of_forked_child(program));
      (void)::prctl(PR_SET_NAME, "the-users-own");
      EXPECT_TRUE(is_name_of_forked_child("the-users-own"));
    }}.join();
  }}.join();
}

}  // namespace
}  // namespace troupe::base

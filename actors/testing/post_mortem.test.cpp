#include "actors/testing/post_mortem.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <stdexcept>
#include <string>

namespace troupe::testing::detail {
namespace {

TEST(PostMortem, ExplainsOnlyAFailure) {
  const auto run = [](bool fails) {
    const PostMortem outer{7};
    {
      const PostMortem inner{8, [] { return std::string{"what happened\n"}; }};
    }
    if (fails) {
      throw std::runtime_error{"a check"};
    }
  };
  ::testing::internal::CaptureStderr();
  run(false);
  EXPECT_THROW(run(true), std::runtime_error);
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "what happened\n");
}

TEST(PostMortem, PrintsTheOutermostSeedAtAFatalSignal) {
  const auto crash = [] {
    const PostMortem outer{7};
    const PostMortem inner{8, [] { return std::string{"what happened\n"}; }};
    std::abort();
  };
  EXPECT_EXIT(crash(), ::testing::KilledBySignal(SIGABRT), "TROUPE_SEED=7.*what happened");
}

TEST(PostMortem, LeavesTheProgramsHandlerItsTurn) {
  const auto crash = [] {
    (void)std::signal(SIGABRT, [](int /*signal*/) { std::_Exit(42); });
    {
      const PostMortem passed{6};
    }
    const PostMortem failed{7};
    std::abort();
  };
  EXPECT_EXIT(crash(), ::testing::ExitedWithCode(42), "TROUPE_SEED=7");
}

}  // namespace
}  // namespace troupe::testing::detail

#include "node/migration/silent_peers.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

class SilentPeersTest : public ::testing::Test {
 protected:
  bool is_silent_later(SilentPeers::Signs signs) {
    now_ += SilentPeers::silence_max;
    return peers_.is_silent({"n2", 1}, signs, now_);
  }

 private:
  SilentPeers peers_;
  base::TimePoint now_{};
};

TEST_F(SilentPeersTest, AnIdleLinkBeforeTheDoubtDoesNotCount) {
  EXPECT_FALSE(is_silent_later({.is_in_doubt = false}));
  EXPECT_FALSE(is_silent_later({.is_in_doubt = false}));
  EXPECT_FALSE(is_silent_later({.is_in_doubt = true}));
  EXPECT_TRUE(is_silent_later({.is_in_doubt = true}));
}

TEST_F(SilentPeersTest, ASuspectIsSilentOnlyWhileNoFrameComes) {
  EXPECT_FALSE(is_silent_later({.is_in_doubt = true, .heard_frames = 1}));
  EXPECT_FALSE(is_silent_later({.is_in_doubt = true, .heard_frames = 2}));
  EXPECT_TRUE(is_silent_later({.is_in_doubt = true, .heard_frames = 2}));
  EXPECT_FALSE(is_silent_later({.is_in_doubt = true, .heard_frames = 3}));
}

}  // namespace
}  // namespace troupe::node

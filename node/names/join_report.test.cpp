#include "node/names/join_report.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "registry/unjoined_node.hpp"

namespace troupe::node {
namespace {

class JoinReports : public ::testing::Test {
 protected:
  static constexpr const char* peer = "tcp://10.0.0.2:7400";

  void fail(base::Errc code) {
    report_.note_dial(peer);
    report_.note_failure(peer, {code, "its words"});
  }
  [[nodiscard]] bool says(const std::string& text) const {
    return report_.reason(view_).find(text) != std::string::npos;
  }

  base::ManualClock clock_;
  JoinReport report_{clock_};
  JoinReport::View view_{.address = "tcp://10.0.0.1:7400"};
};

TEST_F(JoinReports, NameAFailureOnlyWhileItLasts) {
  fail(base::Errc::unavailable);
  EXPECT_TRUE(says("its words"));
  report_.note_success(peer);
  EXPECT_EQ(report_.reason(view_), "");
  fail(base::Errc::unavailable);
  clock_.set(clock_.now() + std::chrono::seconds{10});
  EXPECT_EQ(report_.reason(view_), "");
}

TEST_F(JoinReports, GiveTheCureThatFitsTheAddresses) {
  view_.unjoined = {{.id = {"m2", 1}, .address = peer}};
  fail(base::Errc::refused);
  EXPECT_TRUE(says("cannot be joined: its words") && says("--cluster"));
  view_.address = peer;
  EXPECT_TRUE(says("its own --advertise"));
  view_.address = "tcp://127.0.1.1:7400";
  EXPECT_TRUE(says("This node listens on loopback"));
  view_.unjoined.front().address.clear();
  EXPECT_TRUE(says("Name it in --seeds"));
}

TEST_F(JoinReports, CallOnlyALastingUnjoinedNodeASplit) {
  view_.is_member = true;
  view_.unjoined = {{{"m2", 1}, peer, registry::UnjoinedNode::Kind::waiting}};
  EXPECT_EQ(report_.split(view_), "");
  view_.unjoined.front().is_lasting = true;
  EXPECT_TRUE(report_.split(view_).starts_with("m2 at tcp://10.0.0.2:7400 uses this store"));
}

TEST_F(JoinReports, NameASeedOfAnotherCluster) {
  view_.is_member = true;
  view_.seeds = {peer};
  fail(base::Errc::cluster_mismatch);
  EXPECT_NE(report_.foreign_seed(view_), "");
  fail(base::Errc::unavailable);
  EXPECT_EQ(report_.foreign_seed(view_), "");
}

}  // namespace
}  // namespace troupe::node

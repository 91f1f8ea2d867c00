#include "node/child/doubt_socket.hpp"

#include <gtest/gtest.h>

#include "protocol/job_doubt.hpp"

namespace troupe::node {
namespace {

TEST(DoubtSocket, HearsOnlyTheReportsOfItsOwnRun) {
  DoubtSocket own = DoubtSocket::open(7).value();
  DoubtSocket other = DoubtSocket::open(7).value();
  for (const DoubtSocket* socket : {&own, &other}) {
    EXPECT_TRUE(report_doubt(socket->value() + "0"));
  }
  EXPECT_TRUE(report_doubt(own.value()));
  EXPECT_TRUE(own.take_report());
  EXPECT_FALSE(other.take_report());
}

TEST(DoubtSocket, TellsTheSenderThatTheRunIsOver) {
  const std::string ended = DoubtSocket::open(7)->value();
  EXPECT_FALSE(report_doubt(ended));
  EXPECT_FALSE(report_doubt(std::string(500, 'x')));
}

}  // namespace
}  // namespace troupe::node

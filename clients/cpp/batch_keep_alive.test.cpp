#include "clients/cpp/batch_keep_alive.hpp"

#include <gtest/gtest.h>

namespace troupe::clients {
namespace {

TEST(BatchKeepAlive, SendsEmptyPartsThatLeaveTheBatchOpen) {
  std::promise<node::control::SubmitBatch> second;
  auto sent = second.get_future();
  int count = 0;
  const BatchKeepAlive keeping{{.after = "1-a", .retention = std::chrono::milliseconds{3}},
                               [&](const auto& part) {
                                 if (++count == 2) {
                                   second.set_value(part);
                                 }
                               }};
  const node::control::SubmitBatch part = sent.get();
  EXPECT_TRUE(part.messages.empty() && !part.is_last && part.after == "1-a");
}

TEST(BatchKeepAlive, EndsWithoutWaitingForItsNextPart) {
  const BatchKeepAlive keeping{{}, [](const auto& /*part*/) { FAIL(); }};
}

}  // namespace
}  // namespace troupe::clients

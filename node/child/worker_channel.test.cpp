#include "node/child/worker_channel.hpp"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <memory>

namespace troupe::node {
namespace {

class WorkerChannelTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::array<int, 2> ends{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()), 0);
    node_ = std::make_unique<WorkerChannel>(base::Descriptor{ends[0]});
    worker_ = std::make_unique<WorkerChannel>(base::Descriptor{ends[1]});
  }

  std::unique_ptr<WorkerChannel> node_;
  std::unique_ptr<WorkerChannel> worker_;
};

TEST_F(WorkerChannelTest, CarriesAValueThatIsLargerThanTheSocket) {
  const std::string large(1'000'000, 'x');
  node_->queue(large);
  std::optional<std::string> arrived;
  while (!(arrived = worker_->take<std::string>())) {
    ASSERT_TRUE(node_->flush(false));
    worker_->fill();
  }
  EXPECT_EQ(arrived, large);
  worker_.reset();
  node_->fill();
  EXPECT_EQ(node_->state(), WorkerChannel::State::closed);
}

TEST_F(WorkerChannelTest, TellsThatTheOtherSideHasEndedWithoutReading) {
  node_->queue(7);
  ASSERT_TRUE(node_->flush(true));
  worker_.reset();
  node_->fill();
  EXPECT_EQ(node_->state(), WorkerChannel::State::unread);
  node_->queue(8);
  EXPECT_FALSE(node_->flush(true));
}

TEST_F(WorkerChannelTest, NoticesWhatSomethingElseHasWritten) {
  ASSERT_EQ(::write(worker_->socket(), "hi\n", 3), 3);
  node_->fill();
  EXPECT_FALSE(node_->take<WorkerNews>().has_value());
  EXPECT_EQ(node_->state(), WorkerChannel::State::garbled);
}

}  // namespace
}  // namespace troupe::node

#include "node/routing/remote_sink.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "actors/message/readable_types.hpp"
#include "actors/testing/stepped_test.hpp"
#include "base/wire/record.hpp"
#include "node/routing/name_directory.hpp"

namespace troupe::node {
namespace {

using base::Outcome;

struct Order {
  std::string item;
  TROUPE_MESSAGE(Order, item)
};
namespace newer {
struct Order {
  std::string item;
  std::int64_t count = 1;
  TROUPE_MESSAGE(Order, item, count)
};
}  // namespace newer

template <class T>
std::uint64_t type_in_hello() {
  return std::uint64_t{actors::message_type<T>.id} << 32U | actors::message_type<T>.shape();
}

/// A link to a program with the newer message. Keeps what was sent.
class NewerPeer final : public transport::Link {
 public:
  NewerPeer() { peer_.types = {type_in_hello<newer::Order>()}; }
  [[nodiscard]] const transport::PeerInfo& peer() const override { return peer_; }
  Outcome put(const transport::Outgoing& message) override {
    shape = message.to.shape;
    body.assign(message.body.begin(), message.body.end());
    return Outcome::accepted;
  }
  void hear(const base::Credit&) override {}
  Outcome send(transport::Lane, base::ByteView records) override { return send_notice(records); }
  Outcome send_notice(base::ByteView records) override {
    base::Record record;
    std::uint64_t number = 0;
    EXPECT_TRUE(base::RecordReader{records}.next(record) && record.take(number) &&
                record.take(shape));
    body.assign(record.content.begin(), record.content.end());
    return Outcome::accepted;
  }

  std::uint32_t shape = 1;
  base::Bytes body;

 private:
  transport::PeerInfo peer_;
};

class RemoteSinkTest : public troupe::testing::SteppedTest {
 protected:
  RemoteSinkTest() {
    static_cast<void>(&actors::readable_type<Order>);
    sink.set_link(link);
  }
  void TearDown() override {
    sink.lose("the test is over");
    SteppedTest::TearDown();
  }
  /// As it has come from a node with the older message.
  static actors::Envelope passed_on(actors::BlockKind kind, std::uint32_t type) {
    auto message = actors::Envelope::encoded(kind, type, actors::message_type<Order>.shape(),
                                             base::to_wire(Order{"tea"}));
    message->target = {7};
    return message;
  }
  void expect_readable() const {
    EXPECT_EQ(link->shape, 0U) << "a map by field name";
    const auto order = base::from_wire<newer::Order>(link->body);
    ASSERT_TRUE(order.ok()) << order.error().text();
    EXPECT_EQ(order->item, "tea");
    EXPECT_EQ(order->count, 1);
  }

  std::shared_ptr<NewerPeer> link = std::make_shared<NewerPeer>();
  NameDirectory names{system.core(), nullptr};
  RemoteSink sink{system.core(), names, {"newer", 1}};
};

TEST_F(RemoteSinkTest, PassesAMessageOnToANodeWithOtherFields) {
  EXPECT_EQ(sink.deliver(passed_on(actors::BlockKind::message, actors::message_type<Order>.id)),
            Outcome::accepted);
  expect_readable();
}

TEST_F(RemoteSinkTest, RefusesAMessageWithoutACodec) {
  const auto local = [] {
    return actors::Envelope::of(actors::BlockKind::message, actors::local_type<int>, 7);
  };
  EXPECT_EQ(sink.deliver(local()), Outcome::refused);
  EXPECT_EQ(sink.deliver_to("shop", local()), Outcome::refused);
  EXPECT_TRUE(link->body.empty());
}

TEST_F(RemoteSinkTest, PassesAReplyOnToANodeWithOtherFields) {
  EXPECT_EQ(sink.deliver(passed_on(actors::BlockKind::reply, 0)), Outcome::accepted);
  expect_readable();
}

}  // namespace
}  // namespace troupe::node

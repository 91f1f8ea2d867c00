#include "transport/memory/memory_client.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "transport/testing/recording_sink.hpp"

namespace troupe::transport {
namespace {

using namespace std::chrono_literals;

class ClientInMemory : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(node->start({.cluster = "c", .id = {"a", 1}}, sink).ok()); }
  void run(base::Duration time) {
    const base::TimePoint end = clock.now() + time;
    while (network.next_event() <= end) {
      clock.set(std::max(clock.now(), network.next_event()));
      network.run_until(clock.now());
    }
    clock.set(end);
  }
  base::Result<std::unique_ptr<Client>> connect(const std::string& address) {
    client.connect(address);
    EXPECT_FALSE(client.take_link(base::time_never));
    run(1s);
    return client.take_link(clock.now()).value_or(base::Error{});
  }

  base::ManualClock clock;
  MemoryNetwork network{base::Random{1}, {}};
  testing::RecordingSink sink;
  std::unique_ptr<Transport> node = network.make_transport("tcp://a:1", clock);
  MemoryClient client{network, "c", clock, base::Random{2}, [] { return base::time_never; }};
};

TEST_F(ClientInMemory, StaysConnectedWhileIdleAndSaysGoodbye) {
  auto link = connect("tcp://a:1").value();
  run(5min);
  const base::Bytes record = testing::text_record("hello");
  ASSERT_EQ(sink.link("c")->send(Lane::data, record), base::Outcome::accepted);
  run(1s);
  EXPECT_EQ(link->receive({}).value(), record);
  EXPECT_TRUE(sink.state().downs.empty());
  link.reset();
  run(1s);
  EXPECT_EQ(sink.state().downs.size(), 1U);
}

TEST_F(ClientInMemory, FailsAsOnASocket) {
  EXPECT_EQ(connect("tcp://nobody:1").error().code, base::Errc::unavailable);
  const auto link = connect("tcp://a:1").value();
  network.freeze("tcp://a:1");
  EXPECT_EQ(connect("tcp://a:1").error().code, base::Errc::unavailable);
  EXPECT_FALSE(link->has_news());
  network.crash("tcp://a:1");
  run(1s);
  EXPECT_EQ(link->receive({}).error().code, base::Errc::unavailable);
}

}  // namespace
}  // namespace troupe::transport

// CURVE keys on real sockets.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <zmq.hpp>

#include "transport/client.hpp"
#include "transport/frame.hpp"
#include "transport/testing/recording_sink.hpp"
#include "transport/zmq/zmq_transport.hpp"

namespace troupe::transport {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using testing::RecordingSink;
using testing::text_record;

base::SteadyClock steady_clock;

struct Node {
  Node(const std::string& name, const std::optional<KeyPair>& cluster_key, const Keys& keys)
      : transport(make_zmq_transport(
            {.listen = "tcp://127.0.0.1:0", .cluster_key = cluster_key, .seed = 1}, steady_clock)) {
    if (cluster_key) {
      transport->set_keys(keys);
    }
    sink.on_each_record = [](const auto& from, Lane lane, const base::Record& record) {
      if (from->peer().is_client) {
        EXPECT_EQ(from->send(lane, text_record(base::as_text(record.content))),
                  base::Outcome::accepted);
      }
    };
    EXPECT_TRUE(transport->start({.cluster = "c", .id = {name, 1}}, sink).ok());
  }
  ~Node() { transport->stop(0); }

  RecordingSink sink;
  std::unique_ptr<Transport> transport;
};

class ZmqKeys : public ::testing::Test {
 protected:
  [[nodiscard]] base::Result<std::unique_ptr<Client>> connect(
      const Node& node, const std::optional<ConnectionKeys>& shown) {
    return Client::connect({.addresses = {node.transport->address()}, .keys = shown}, steady_clock,
                           steady_clock.now() + 30s);
  }
  [[nodiscard]] ConnectionKeys keys_of(const KeyPair& own) const {
    return {cluster.public_key, own};
  }

  KeyPair cluster = make_key_pair();
  KeyPair watcher = make_key_pair();
  Keys keys{cluster, AllowList{{{cluster.public_key, Role::member, "*"},
                                {watcher.public_key, Role::observe, "watcher"}}}};
};

TEST_F(ZmqKeys, ConnectNodesOfOneProcess) {
  Node a{"a", cluster, keys};
  Node b{"b", cluster, keys};
  a.transport->connect(b.transport->address());
  EXPECT_TRUE(a.sink.wait([](auto& state) { return state.connected["b#1"]; }));
  EXPECT_TRUE(b.sink.wait([](auto& state) { return state.connected["a#1"]; }));
  EXPECT_EQ(a.sink.link("b")->send(Lane::data, text_record("hello")), base::Outcome::accepted);
  EXPECT_TRUE(b.sink.wait([](auto& state) { return state.records.size() == 1; }));
}

/// The sizes of a text from a frame with room to spare up to one that is split.
std::vector<std::size_t> sizes_around_a_full_frame() {
  std::vector<std::size_t> sizes;
  for (std::size_t size = frame_bytes_max - 128; size <= frame_bytes_max - 32; ++size) {
    sizes.push_back(size);
  }
  return sizes;
}

TEST_F(ZmqKeys, CarryEachSizeAroundAFullFrameBetweenNodes) {
  Node a{"a", cluster, keys};
  Node b{"b", cluster, keys};
  a.transport->connect(b.transport->address());
  ASSERT_TRUE(a.sink.wait([](auto& state) { return state.connected["b#1"]; }));
  std::size_t sent = 0;
  for (const std::size_t size : sizes_around_a_full_frame()) {
    ASSERT_EQ(a.sink.link("b")->send(Lane::data, text_record(std::string(size, 'x'))),
              base::Outcome::accepted);
    ++sent;
    ASSERT_TRUE(b.sink.wait([&](auto& state) {
      return state.records.size() == sent && state.records.back().size() == size;
    })) << size;
  }
  EXPECT_EQ(a.transport->counters().frames_resent, 0U);
}

TEST_F(ZmqKeys, CarryEachSizeAroundAFullFrameFromAndToAClient) {
  Node node{"a", cluster, keys};
  auto client = connect(node, keys_of(watcher));
  ASSERT_TRUE(client.ok()) << client.error().text();
  for (const std::size_t size : sizes_around_a_full_frame()) {
    const base::Bytes record = text_record(std::string(size, 'x'));
    ASSERT_TRUE((*client)->send(record, steady_clock.now() + 30s).ok()) << size;
    const auto reply = (*client)->receive(steady_clock.now() + 30s);
    ASSERT_TRUE(reply.ok()) << size << ": " << reply.error().text();
    ASSERT_TRUE(*reply == record) << size;
  }
}

/// Nodes and clients of 0.6.0 write such frames.
TEST_F(ZmqKeys, CarryTheLargestFrameThatTheProtocolAllows) {
  Node node{"a", cluster, keys};
  zmq::context_t context;
  zmq::socket_t raw{context, zmq::socket_type::dealer};
  raw.set(zmq::sockopt::linger, 0);
  raw.set(zmq::sockopt::curve_serverkey, cluster.public_key);
  raw.set(zmq::sockopt::curve_publickey, watcher.public_key);
  raw.set(zmq::sockopt::curve_secretkey, watcher.secret_key);
  raw.connect(node.transport->address());
  const Frame hello = hello_frame(FrameKind::hello, {.cluster = "c",
                                                     .node = "raw",
                                                     .incarnation = 1,
                                                     .role = "client",
                                                     .lane = lane_both,
                                                     .session = 1});
  base::Bytes full(batch_header_bytes);
  write_batch_header(full, {.lane = 1, .sequence = 1});
  base::append(full, text_record(std::string(
                         frame_bytes_max - batch_header_bytes - base::record_head_bytes, 'x')));
  ASSERT_TRUE(raw.send(zmq::buffer(*hello), zmq::send_flags::none));
  ASSERT_TRUE(raw.send(zmq::buffer(full), zmq::send_flags::none));
  EXPECT_TRUE(node.sink.wait([](auto& state) { return state.records.size() == 1; }));
}

TEST_F(ZmqKeys, GiveClientsTheirRole) {
  Node node{"a", cluster, keys};
  auto client = connect(node, keys_of(watcher));
  ASSERT_TRUE(client.ok()) << client.error().text();
  ASSERT_TRUE((*client)->send(text_record("ping"), steady_clock.now() + 30s).ok());
  const auto reply = (*client)->receive(steady_clock.now() + 30s);
  ASSERT_TRUE(reply.ok()) << reply.error().text();
  EXPECT_EQ(*reply, text_record("ping"));
  EXPECT_EQ(node.sink.link("client")->peer().role, Role::observe);
}

TEST_F(ZmqKeys, ThatAreRevokedEndTheirConnections) {
  Node node{"a", cluster, keys};
  auto client = connect(node, keys_of(watcher));
  ASSERT_TRUE(client.ok()) << client.error().text();
  node.transport->set_keys({cluster, AllowList{{{cluster.public_key, Role::member, "*"}}}});
  const auto reply = (*client)->receive(steady_clock.now() + 30s);
  ASSERT_FALSE(reply.ok());
  EXPECT_EQ(reply.error().code, base::Errc::refused);
  EXPECT_THAT(reply.error().context, HasSubstr("not allowed"));
  EXPECT_FALSE(connect(node, keys_of(watcher)).ok());
}

TEST_F(ZmqKeys, ThatDoNotFitAreExplained) {
  Node closed{"a", cluster, keys};
  Node open{"b", std::nullopt, {}};
  const auto why = [&](const Node& node, const std::optional<ConnectionKeys>& shown) {
    const auto client = connect(node, shown);
    EXPECT_FALSE(client.ok());
    return client.ok() ? "" : client.error().text();
  };
  EXPECT_THAT(why(closed, keys_of(make_key_pair())), HasSubstr("refused: "));
  EXPECT_THAT(why(closed, keys_of(make_key_pair())), HasSubstr("does not allow the key"));
  EXPECT_THAT(why(closed, ConnectionKeys{make_key_pair().public_key, watcher}),
              HasSubstr("another cluster.key"));
  // Both sides notice it, and either may be the first to close.
  EXPECT_THAT(why(closed, std::nullopt), HasSubstr("--keys"));
  EXPECT_THAT(why(open, keys_of(watcher)), HasSubstr("keys"));
}

/// Without set_keys() nobody is allowed.
TEST_F(ZmqKeys, AreRefusedUntilSomeAreAllowed) {
  const auto transport =
      make_zmq_transport({.listen = "tcp://127.0.0.1:0", .cluster_key = cluster}, steady_clock);
  RecordingSink sink;
  ASSERT_TRUE(transport->start({.cluster = "c", .id = {"a", 1}}, sink).ok());
  const auto client =
      Client::connect({.addresses = {transport->address()}, .keys = keys_of(cluster)}, steady_clock,
                      steady_clock.now() + 30s);
  EXPECT_FALSE(client.ok());
  transport->stop(0);
}

}  // namespace
}  // namespace troupe::transport

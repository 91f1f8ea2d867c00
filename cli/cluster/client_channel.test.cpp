#include "cli/cluster/client_channel.hpp"

#include <gtest/gtest.h>

#include "base/wire/message.hpp"
#include "base/wire/record.hpp"
#include "transport/testing/recording_sink.hpp"
#include "transport/zmq/zmq_transport.hpp"

namespace troupe::cli {
namespace {

using namespace std::chrono_literals;

base::SteadyClock steady_clock;

/// A node that answers every request with the receiver's name. Requests to "mute" get no answer.
struct NamingNode {
  explicit NamingNode(const std::string& cluster)
      : transport(transport::make_zmq_transport({.listen = "tcp://127.0.0.1:0"}, steady_clock)) {
    sink.on_each_record = [this](const auto& from, transport::Lane lane, base::Record record) {
      if (record.kind == base::RecordKind::to_name) {
        base::ToName to;
        ASSERT_TRUE(record.take(to));
        name = base::as_text(record.content);
        return;
      }
      base::Request request;
      ASSERT_TRUE(record.take(request));
      if (name == "mute") {
        return;
      }
      base::Bytes reply;
      base::append_record(reply, base::RecordKind::reply, base::to_wire(name), request.number,
                          std::uint32_t{0});
      EXPECT_EQ(from->send(lane, reply), base::Outcome::accepted);
    };
    EXPECT_TRUE(transport->start({.cluster = cluster, .id = {"n1", 5}}, sink).ok());
  }
  ~NamingNode() { transport->stop(0); }

  std::string name;  ///< of the receiver that was named last
  transport::testing::RecordingSink sink;
  std::unique_ptr<transport::Transport> transport;
};

Request to(const std::string& name, base::Duration timeout = 20s) {
  return {.target = name, .type = 1, .body = {std::byte{0x80}}, .timeout = timeout};
}

TEST(ClientChannel, AsksARealNode) {
  NamingNode node{"shop"};
  const auto cluster =
      connect_cluster({.servers = {node.transport->address()}, .cluster = "shop"}, steady_clock);
  for (const char* name : {"hits", "people"}) {
    const auto answer = cluster->request(to(name));
    ASSERT_FALSE(answer.unsent) << answer.unsent->text();
    ASSERT_FALSE(answer.error || answer.receipt);
    EXPECT_EQ(*base::from_wire<std::string>(answer.body), name);
  }
}

TEST(ClientChannel, NeedsNoClusterName) {
  NamingNode node{"shop"};
  const auto cluster = connect_cluster({.servers = {node.transport->address()}}, steady_clock);
  EXPECT_FALSE(cluster->request(to("hits")).unsent);
}

TEST(ClientChannel, IsRefusedByAnotherCluster) {
  NamingNode node{"shop"};
  const auto cluster =
      connect_cluster({.servers = {node.transport->address()}, .cluster = "demo"}, steady_clock);
  const auto answer = cluster->request(to("hits"));
  ASSERT_TRUE(answer.unsent);
  EXPECT_EQ(answer.unsent->code, base::Errc::cluster_mismatch) << answer.unsent->text();
}

TEST(ClientChannel, ReportsMayHaveRunIfTheNodeIsSilent) {
  NamingNode node{"shop"};
  const auto cluster = connect_cluster({.servers = {node.transport->address()}}, steady_clock);
  ASSERT_FALSE(cluster->request(to("hits")).unsent);  // connects, which takes its time
  const auto answer = cluster->request(to("mute", 20ms));
  ASSERT_FALSE(answer.unsent) << answer.unsent->text();
  ASSERT_TRUE(answer.error);
  EXPECT_EQ(answer.error->kind, FailureKind::may_have_run);
}

TEST(ClientChannel, ReportsThatNoNodeAnswers) {
  std::string address;
  {
    NamingNode node{"shop"};
    address = node.transport->address();
  }
  const auto cluster = connect_cluster({.servers = {address}}, steady_clock);
  const auto answer = cluster->request(to("hits", 2s));
  ASSERT_TRUE(answer.unsent);
  EXPECT_EQ(answer.unsent->code, base::Errc::unavailable) << answer.unsent->text();
}

}  // namespace
}  // namespace troupe::cli

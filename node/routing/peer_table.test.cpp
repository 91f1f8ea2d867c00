#include "node/routing/peer_table.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <optional>
#include <thread>

#include "actors/testing/stepped_test.hpp"
#include "node/routing/name_directory.hpp"
#include "transport/testing/fake_link.hpp"

namespace troupe::node {
namespace {

class PeerTableTest : public troupe::testing::SteppedTest {
 protected:
  std::weak_ptr<RemoteSink> link_up() {
    const auto remote = peers.link_up(peer);
    remote->set_link(std::make_shared<transport::testing::FakeLink>());
    return remote;
  }
  void link_down() {
    peers.find(peer)->lose("it was killed");
    peers.link_down(peer);
  }
  PeerSink& refer() { return dynamic_cast<PeerSink&>(*peers.refer(peer)); }
  void await_sweep() { advance(2 * PeerTable::unlinked_kept); }
  static base::Outcome reply_to(PeerSink& sink) {
    return sink.deliver(
        actors::Envelope::encoded(actors::BlockKind::reply, 0, 0, base::to_wire(1)));
  }

  const base::NodeId peer{"n2", 1};
  NameDirectory names{system.core(), nullptr};
  PeerTable peers{system.core(), names};
};

TEST_F(PeerTableTest, FreesALostPeerAndKeepsItsReferencesLost) {
  const auto remote = link_up();
  PeerSink& sink = refer();
  link_down();
  await_sweep();
  EXPECT_TRUE(remote.expired());
  EXPECT_LE(sizeof sink, 72U) << "each dead peer leaves one";
  EXPECT_EQ(sink.address_of({7}).node, peer);
  EXPECT_EQ(sink.prospect({7}), base::Outcome::node_lost);

  link_up();
  EXPECT_TRUE(peers.has_returned(peer));
  EXPECT_EQ(reply_to(sink), base::Outcome::node_lost);
  EXPECT_EQ(reply_to(refer()), base::Outcome::accepted);
}

TEST_F(PeerTableTest, KeepsNothingOfAPeerWithoutReferences) {
  link_up();
  link_down();
  link_up();
  EXPECT_FALSE(peers.has_returned(peer));
}

TEST_F(PeerTableTest, ConnectsAReferenceThatIsMuchOlderThanTheLink) {
  PeerSink& sink = refer();
  await_sweep();
  EXPECT_EQ(peers.find(peer), nullptr);
  link_up();
  EXPECT_EQ(reply_to(sink), base::Outcome::accepted);
  link_down();
  ASSERT_TRUE(sink.exists());
  EXPECT_EQ(reply_to(sink), base::Outcome::node_lost);
}

TEST_F(PeerTableTest, FreesNoPinnedSink) {
  for (const bool keeps_first : {false, true}) {
    const auto remote = link_up();
    {
      std::optional<PeerSink::Pin> first{refer()};
      std::optional<PeerSink::Pin> second{refer()};
      (keeps_first ? second : first).reset();
      link_down();
      await_sweep();
      EXPECT_FALSE(remote.expired());
    }
    await_sweep();
    EXPECT_TRUE(remote.expired());
  }
}

TEST_F(PeerTableTest, FreesNoSinkInWhichASenderWaits) {
  const auto remote = link_up();
  bool has_room = false;
  ASSERT_TRUE(refer().call_when_room({7}, [&] { return has_room; }));
  link_down();
  await_sweep();
  EXPECT_FALSE(remote.expired());
  has_room = true;
  await_sweep();
  EXPECT_TRUE(remote.expired());
}

TEST_F(PeerTableTest, FreesSinksWhileAnotherThreadSends) {
  std::atomic<PeerSink*> latest{&refer()};
  const std::jthread sender{[&](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const base::Outcome outcome = reply_to(*latest.load());
      ASSERT_TRUE(outcome == base::Outcome::accepted || outcome == base::Outcome::node_lost);
    }
  }};
  for (int i = 0; i < 1'000; ++i) {
    link_up();
    latest.store(&refer());
    link_down();
    await_sweep();
  }
}

}  // namespace
}  // namespace troupe::node

#include "transport/zmq/zmq_transport.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <thread>
#include <utility>
#include <vector>

#include "base/log.hpp"
#include "transport/address.hpp"
#include "transport/client.hpp"
#include "transport/own_address.hpp"
#include "transport/testing/recording_sink.hpp"
#include "transport/testing/seed.hpp"
#include "transport/testing/tcp_relay.hpp"
#include "transport/testing/zmq_node.hpp"

namespace troupe::transport {
namespace {

using testing::meet;
using testing::Node;
using testing::NodeOptions;
using testing::RecordingSink;
using testing::TcpRelay;
using testing::text_record;

base::SteadyClock steady_clock;

/// Whether this machine has IPv6.
bool has_ipv6() {
  return std::ifstream{"/proc/net/if_inet6"}.peek() != std::ifstream::traits_type::eof();
}

TEST(ZmqThreads, FollowTheNumberOfCores) {
  const auto threads = [] {
    return std::distance(std::filesystem::directory_iterator{"/proc/self/task"}, {});
  };
  RecordingSink sink;
  std::vector<std::unique_ptr<Transport>> transports;
  const auto threads_for = [&](std::uint32_t cores) {
    const auto before = threads();
    transports.push_back(
        make_zmq_transport({.listen = "tcp://127.0.0.1:0", .cores = cores}, steady_clock));
    EXPECT_TRUE(transports.back()->start({.cluster = "c", .id = {"a", 1}}, sink).ok());
    return threads() - before;
  };
  (void)threads_for(1);  // a sanitizer starts a thread of its own
  const auto least = threads_for(1);
  EXPECT_EQ(threads_for(7), least);
  EXPECT_EQ(threads_for(16), least + 3);
  EXPECT_EQ(threads_for(256), least + 7);
}

/// An address to listen on, behind the relay.
std::string listen_behind(TcpRelay& relay) {
  const std::uint16_t port = testing::free_port();
  relay.set_target(port);
  return Address{"127.0.0.1", port}.text();
}

/// Sends numbers from `first` up to `end`, waiting for room where the link is full.
void send_numbers(Link& link, Lane lane, std::uint64_t first, std::uint64_t end) {
  base::Bytes record;
  for (std::uint64_t i = first; i < end; ++i) {
    record.clear();
    base::append_record(record, base::RecordKind::cluster, {}, i);
    base::Outcome outcome = link.send(lane, record);
    while (outcome == base::Outcome::mailbox_full) {
      std::this_thread::yield();
      outcome = link.send(lane, record);
    }
    ASSERT_EQ(outcome, base::Outcome::accepted);
  }
}

void carry_both_ways(int workers) {
  Node a{"a", {.workers = workers}};
  Node b{"b", {.workers = workers}};
  a.sink.keep_records = b.sink.keep_records = false;
  meet(a, "a#1", b, "b#1");
  constexpr std::uint64_t count = 200'000;
  const auto to_b = a.sink.link("b");
  const auto to_a = b.sink.link("a");
  std::thread data{[&] { send_numbers(*to_b, Lane::data, 0, count); }};
  std::thread back{[&] { send_numbers(*to_a, Lane::data, 0, count / 4); }};
  send_numbers(*to_b, Lane::control, 0, count / 4);
  data.join();
  back.join();
  ASSERT_TRUE(b.sink.wait([](auto& state) { return state.records_received == count * 5 / 4; }));
  ASSERT_TRUE(a.sink.wait([](auto& state) { return state.records_received == count / 4; }));
  EXPECT_EQ(a.sink.state().out_of_order + b.sink.state().out_of_order, 0U);
  EXPECT_EQ(b.transport->counters().records_received, count * 5 / 4);
  EXPECT_LT(a.transport->counters().frames_sent, count / 2);
}

TEST(ZmqTransport, CarriesRecordsInOrderOnBothLanesAndBothWays) {
  carry_both_ways(0);
  carry_both_ways(2);
}

/// Moves when it is read. So every wait is short, however busy the machine is.
struct CreepingClock final : base::Clock {
  [[nodiscard]] base::TimePoint now() const override {
    return base::TimePoint{base::Duration{nanoseconds += 20}};
  }
  mutable std::atomic<std::int64_t> nanoseconds{0};
};

TEST(ZmqTransport, SpinsBetweenCloseExchangesOnlyIfItMay) {
  const CreepingClock clock;
  Node a{"a", {.workers = 1, .may_spin = true, .clock = &clock}};
  Node b{"b", {.workers = 1, .clock = &clock}};
  meet(a, "a#1", b, "b#1");
  for (std::uint64_t count = 1; a.transport->counters().spins < 5; ++count) {
    ASSERT_LT(count, 2'000U);
    const auto has_arrived = [count](auto& state) { return state.records_received == count; };
    ASSERT_EQ(a.sink.link("b")->send(Lane::data, text_record("ping")), base::Outcome::accepted);
    ASSERT_TRUE(b.sink.wait(has_arrived));
    ASSERT_EQ(b.sink.link("a")->send(Lane::data, text_record("pong")), base::Outcome::accepted);
    ASSERT_TRUE(a.sink.wait(has_arrived));
  }
  EXPECT_EQ(b.transport->counters().spins, 0U);
}

TEST(ZmqTransport, CarriesALargeRecordAndRefusesOneThatIsTooLarge) {
  Node a{"a"};
  Node b{"b"};
  meet(a, "a#1", b, "b#1");
  const auto link = a.sink.link("b");
  const std::string large(records_bytes_max - base::record_head_bytes, 'x');
  EXPECT_EQ(link->send(Lane::data, text_record(large)), base::Outcome::accepted);
  EXPECT_EQ(link->send(Lane::data, text_record(large + "x")), base::Outcome::refused);
  ASSERT_TRUE(b.sink.wait([](auto& state) { return state.records.size() == 1; }));
  EXPECT_EQ(b.sink.state().records[0].size(), large.size());
}

void cut_connections(int workers) {
  base::Random random{testing::test_seed(3)};
  TcpRelay to_a;
  TcpRelay to_b;
  Node a{"a", {.listen = listen_behind(to_a), .advertise = to_a.address(), .workers = workers}};
  Node b{"b", {.listen = listen_behind(to_b), .advertise = to_b.address(), .workers = workers}};
  a.sink.keep_records = b.sink.keep_records = false;
  meet(a, "a#1", b, "b#1");
  constexpr std::uint64_t count = 100'000;
  constexpr std::uint64_t cuts = 10;
  const auto to_b_link = a.sink.link("b");
  const auto to_a_link = b.sink.link("a");
  for (std::uint64_t cut = 0; cut < cuts; ++cut) {
    const std::uint64_t first = cut * count / cuts;
    const std::uint64_t end = first + count / cuts;
    std::thread data{[&] { send_numbers(*to_b_link, Lane::data, first, end); }};
    std::thread back{[&] { send_numbers(*to_a_link, Lane::data, first, end); }};
    const std::uint64_t until = first + random.below(count / cuts);
    EXPECT_TRUE(b.sink.wait([&](auto& state) { return state.records_received >= until; }));
    (random.chance(0.5) ? to_a : to_b).cut();
    data.join();
    back.join();
  }
  ASSERT_TRUE(a.sink.wait([](auto& state) { return state.records_received >= count; }));
  ASSERT_TRUE(b.sink.wait([](auto& state) { return state.records_received >= count; }));
  EXPECT_EQ(a.sink.state().records_received + b.sink.state().records_received, 2 * count);
  EXPECT_EQ(a.sink.state().out_of_order + b.sink.state().out_of_order, 0U);
  EXPECT_GT(to_a.connections_accepted() + to_b.connections_accepted(), 4U);
  EXPECT_TRUE(a.sink.state().downs.empty());
}

TEST(ZmqTransport, LosesNothingWhenTcpConnectionsAreCut) {
  cut_connections(0);
  cut_connections(2);
}

TEST(ZmqTransport, NoticesAConnectionThatIsOnlyHalfOpen) {
  EngineOptions impatient;
  impatient.silence_timeout = std::chrono::milliseconds{200};
  impatient.connect_timeout = std::chrono::milliseconds{200};
  TcpRelay to_b;
  Node a{"a", {.engine = impatient}};
  Node b{"b", {.listen = listen_behind(to_b), .advertise = to_b.address()}};
  a.transport->connect(to_b.address());
  ASSERT_TRUE(a.wait_connected("b#1", true));
  to_b.set_muted(true);
  EXPECT_EQ(a.sink.link("b")->send(Lane::data, text_record("x")), base::Outcome::accepted);
  ASSERT_TRUE(a.wait_connected("b#1", false));
  to_b.set_muted(false);
  ASSERT_TRUE(a.wait_connected("b#1", true));
  ASSERT_TRUE(b.sink.wait([](auto& state) { return state.records.size() == 1; }));
}

TEST(ZmqTransport, ReportsARefusedConnectionAtOnce) {
  std::string address;
  {
    const Node gone{"gone"};
    address = gone.transport->address();
  }
  Node a{"a"};
  a.transport->connect(address);
  ASSERT_TRUE(a.sink.wait([&](auto& state) { return state.unreachable.contains(address); }));
  EXPECT_EQ(a.sink.state().unreachable.at(address).context, "the connection was refused");
  const Node back{"back", {.listen = address}};
  ASSERT_TRUE(a.wait_up("back#1"));
}

TEST(ZmqTransport, ReportsAnUnknownHost) {
  Node a{"a"};
  const std::string address = "tcp://no-such-host.invalid:7400";
  a.transport->connect(address);
  ASSERT_TRUE(a.sink.wait([&](auto& state) { return state.unreachable.contains(address); }));
  EXPECT_NE(a.sink.state().unreachable.at(address).context.find("no-such-host.invalid"),
            std::string::npos);
}

TEST(ZmqTransport, ConnectsToAHostByName) {
  Node a{"a"};
  Node b{"b"};
  a.transport->connect("tcp://localhost:" + std::to_string(b.port()));
  ASSERT_TRUE(a.wait_connected("b#1", true));
  ASSERT_TRUE(b.wait_connected("a#1", true));
  EXPECT_EQ(a.sink.state().ups.size(), 1U);
}

TEST(ZmqTransport, SpeaksIpv6) {
  if (!has_ipv6()) {
    GTEST_SKIP() << "this machine has no IPv6";
  }
  Node a{"a", {.listen = "tcp://[::1]:0"}};
  Node b{"b", {.listen = "tcp://[::1]:0"}};
  EXPECT_TRUE(b.transport->address().starts_with("tcp://[::1]:")) << b.transport->address();
  meet(a, "a#1", b, "b#1");
  const auto client = Client::connect({.addresses = {b.transport->address()}}, steady_clock,
                                      steady_clock.now() + std::chrono::seconds{10});
  EXPECT_TRUE(client.ok()) << client.error().text();
}

TEST(ZmqTransport, RecognisesItsOwnAddress) {
  Node a{"a"};
  Node b{"b"};
  a.transport->connect("tcp://localhost:" + std::to_string(a.port()));
  meet(a, "a#1", b, "b#1");
  EXPECT_EQ(a.sink.state().ups, std::vector<std::string>{"b#1"});
  EXPECT_TRUE(a.sink.state().unreachable.empty());
  EXPECT_TRUE(a.sink.wait([&](auto& state) { return state.own_addresses.size() == 1; }));
}

TEST(ZmqTransport, RefusesAnotherClusterWithAHelpfulMessage) {
  Node a{"a", {.cluster = "shop2"}};
  Node b{"b", {.cluster = "shop"}};
  const std::string address = b.transport->address();
  a.transport->connect(address);
  ASSERT_TRUE(a.sink.wait([&](auto& state) { return state.unreachable.contains(address); }));
  EXPECT_EQ(a.sink.state().unreachable.at(address).text(),
            "cluster_mismatch: cluster name is 'shop', you said 'shop2'");
}

TEST(ZmqTransport, ReportsAPortThatIsInUse) {
  Node a{"a"};
  RecordingSink sink;
  auto second = make_zmq_transport({.listen = a.transport->address()}, steady_clock);
  const auto started = second->start({.cluster = "c", .id = {"b", 1}}, sink);
  ASSERT_FALSE(started.ok());
  EXPECT_EQ(started.error().code, base::Errc::address_in_use);
  EXPECT_NE(started.error().context.find("another port"), std::string::npos);
}

TEST(ZmqTransport, RefusesAddressesItCannotListenOn) {
  for (const char* listen : {"", "7400", "ipc://x", "tcp://", "tcp://127.0.0.1", "tcp://:7400",
                             "tcp://127.0.0.1:70000", "tcp://127.0.0.1:x", "tcp://a b:1"}) {
    RecordingSink sink;
    auto transport = make_zmq_transport({.listen = listen}, steady_clock);
    const auto started = transport->start({.cluster = "c", .id = {"b", 1}}, sink);
    ASSERT_FALSE(started.ok()) << listen;
    EXPECT_EQ(started.error().code, base::Errc::invalid_argument) << listen;
  }
}

TEST(ZmqTransport, CallsAnAddressUnavailableThatTheMachineMayGetLater) {
  for (const char* listen : {"tcp://192.0.2.1:7400", "tcp://no-such-host.invalid:7400"}) {
    RecordingSink sink;
    auto transport = make_zmq_transport({.listen = listen}, steady_clock);
    EXPECT_EQ(transport->start({.cluster = "c", .id = {"b", 1}}, sink).error().code,
              base::Errc::unavailable);
  }
}

TEST(OwnAddress, ChangesOnlyIfItMustAndReturnsToItsInterface) {
  const InterfaceAddress one{"eth0", "10.0.0.1"};
  const InterfaceAddress two{"eth0", "10.0.0.2"};
  const InterfaceAddress six{"eth0", "[fd00::1]"};
  const InterfaceAddress bridge{"docker0", "172.17.0.1"};
  const OwnAddress first = OwnAddress{Address{"*", 1}}.followed({one, bridge});
  EXPECT_EQ(first.followed({two, one}).text(), "tcp://10.0.0.1:1");
  EXPECT_EQ(first.followed({six}).text(), "tcp://10.0.0.1:1");
  EXPECT_EQ(first.followed({bridge}).text(), "tcp://172.17.0.1:1");
  EXPECT_EQ(first.followed({bridge}).followed({bridge, two}).text(), "tcp://10.0.0.2:1");
  EXPECT_EQ(OwnAddress(Address{"[::]", 1}).followed({six}).text(), "tcp://[fd00::1]:1");
  EXPECT_EQ(OwnAddress(Address{"given", 1}).followed({one}).text(), "tcp://given:1");
}

TEST(OwnAddress, TakesTheCardOfAllItsPeersAfterTwoFailures) {
  const std::vector<InterfaceAddress> cards{{"wan", "192.0.2.1"}, {"lan", "10.0.0.1"}};
  OwnAddress own = OwnAddress{Address{"*", 1}}.followed(cards);
  OwnAddress given{Address{"192.0.2.1", 1}};
  const base::TimePoint later{std::chrono::minutes{1}};
  own.doubt({"10.0.0.1"}, {});
  own.doubt({"10.0.0.1"}, later);
  own.doubt({"10.0.0.1", "192.0.2.1"}, later);
  EXPECT_FALSE(own.is_wrong());
  own.doubt({"10.0.0.1"}, later);
  EXPECT_EQ(own.followed(cards).followed(cards).text(), "tcp://10.0.0.1:1");
  EXPECT_FALSE(own.followed(cards).is_wrong());
  given.doubt({"10.0.0.1"}, later);
  given.doubt({"10.0.0.1"}, later);
  EXPECT_FALSE(given.is_wrong());
}

TEST(ZmqTransport, AdvertisesAnAddressThatOthersCanReach) {
  const Node all{"a", {.listen = "tcp://*:0", .advertise = "tcp://127.0.0.1:0"}};
  EXPECT_TRUE(all.transport->address().starts_with("tcp://127.0.0.1:"));
  EXPECT_NE(all.port(), 0);
  RecordingSink sink;
  auto wrong =
      make_zmq_transport({.listen = "tcp://*:0", .advertise = "tcp://0.0.0.0:0"}, steady_clock);
  EXPECT_FALSE(wrong->start({.cluster = "c", .id = {"b", 1}}, sink).ok());
}

TEST(ZmqTransport, RefusesTheOldIncarnationAfterARestart) {
  Node a{"a"};
  auto b1 = std::make_unique<Node>("b", NodeOptions{.incarnation = 1});
  const std::string address = b1->transport->address();
  meet(a, "a#1", *b1, "b#1");
  const auto old_link = a.sink.link("b");
  b1.reset();
  ASSERT_TRUE(a.wait_connected("b#1", false));
  EXPECT_EQ(old_link->send(Lane::data, text_record("for the old one")), base::Outcome::accepted);
  {
    Node b2{"b", {.incarnation = 2, .listen = address}};
    ASSERT_TRUE(a.wait_up("b#2"));
    ASSERT_TRUE(b2.wait_connected("a#1", true));
    const auto state = a.sink.state();
    ASSERT_EQ(state.downs.size(), 1U);
    EXPECT_EQ(state.downs[0].first, "b#1");
    EXPECT_EQ(state.undelivered.at("b#1"), std::vector<std::string>{"for the old one"});
    EXPECT_EQ(old_link->send(Lane::data, text_record("x")), base::Outcome::node_lost);
    EXPECT_TRUE(b2.sink.state().records.empty());
  }
  Node b_old{"b", {.incarnation = 1}};
  b_old.transport->connect(a.transport->address());
  ASSERT_TRUE(b_old.sink.wait([](auto& state) { return !state.unreachable.empty(); }));
  EXPECT_EQ(b_old.sink.state().unreachable.begin()->second.code, base::Errc::stale_incarnation);
}

TEST(ZmqTransport, WaitsForQueuedRecordsWhenItStops) {
  Node a{"a"};
  Node b{"b"};
  b.sink.keep_records = false;
  meet(a, "a#1", b, "b#1");
  constexpr std::uint64_t count = 100'000;
  send_numbers(*a.sink.link("b"), Lane::data, 0, count);
  a.transport->stop(10'000);
  EXPECT_EQ(b.sink.state().records_received, count);
  EXPECT_TRUE(a.sink.state().undelivered.empty());
  EXPECT_EQ(a.sink.state().downs.size(), 1U);
  ASSERT_TRUE(b.wait_connected("a#1", false));
}

}  // namespace
}  // namespace troupe::transport

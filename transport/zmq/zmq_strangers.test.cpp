#include "transport/zmq/zmq_strangers.hpp"

#include <gtest/gtest.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <thread>

#include "transport/client.hpp"
#include "transport/testing/recording_sink.hpp"
#include "transport/zmq/zmq_dealer.hpp"
#include "transport/zmq/zmq_transport.hpp"

namespace troupe::transport {
namespace {

using namespace std::chrono_literals;
using testing::RecordingSink;
using testing::text_record;

base::SteadyClock steady_clock;

/// Waits for the next event of a connection.
std::optional<ZmqDealer::Event> wait_for_event(ZmqDealer& dealer) {
  zmq::pollitem_t item{dealer.monitor().handle(), 0, ZMQ_POLLIN, 0};
  zmq::poll(&item, 1, 30s);
  return dealer.next_event();
}

TEST(ZmqStrangers, WithoutAHelloAreClosedAndOthersStay) {
  RecordingSink sink;
  sink.on_each_record = [](const auto& from, Lane lane, const base::Record& record) {
    EXPECT_EQ(from->send(lane, text_record(base::as_text(record.content))),
              base::Outcome::accepted);
  };
  const auto transport = make_zmq_transport(
      {.listen = "tcp://127.0.0.1:0", .engine = {.connect_timeout = 200ms}}, steady_clock);
  ASSERT_TRUE(transport->start({.cluster = "c", .id = {"a", 1}}, sink).ok());
  auto client = Client::connect({.addresses = {transport->address()}}, steady_clock,
                                steady_clock.now() + 30s);
  ASSERT_TRUE(client.ok()) << client.error().text();

  zmq::context_t context;
  ZmqDealer silent{context, transport->address(), 1};
  EXPECT_EQ(wait_for_event(silent)->change, ZmqDealer::Change::opened);
  EXPECT_EQ(wait_for_event(silent)->change, ZmqDealer::Change::broken);

  ASSERT_TRUE((*client)->send(text_record("ping"), steady_clock.now() + 30s).ok());
  EXPECT_TRUE((*client)->receive(steady_clock.now() + 30s).ok()) << "it was there before";
  transport->stop(0);
}

TEST(ZmqStrangers, AreClosedOldestFirstIfThereAreTooMany) {
  zmq::context_t context;
  zmq::socket_t router{context, zmq::socket_type::router};
  ZmqStrangers strangers{context, router, {.hello_timeout = 1h, .strangers_max = 2}};
  router.bind("tcp://127.0.0.1:*");
  const std::string endpoint = router.get(zmq::sockopt::last_endpoint);
  std::vector<std::unique_ptr<ZmqDealer>> dealers;
  for (std::uint64_t i = 1; i <= 3; ++i) {
    dealers.push_back(std::make_unique<ZmqDealer>(context, endpoint, i));
    EXPECT_EQ(wait_for_event(*dealers.back())->change, ZmqDealer::Change::opened);
    (void)strangers.look(base::TimePoint{std::chrono::seconds{i}});
  }
  EXPECT_EQ(wait_for_event(*dealers[0])->change, ZmqDealer::Change::broken);
  EXPECT_FALSE(dealers[1]->next_event().has_value());
  EXPECT_FALSE(dealers[2]->next_event().has_value());
}

TEST(ZmqStrangers, KeepAGuestWhoseHelloCameBeforeItsEvent) {
  zmq::context_t context;
  zmq::socket_t router{context, zmq::socket_type::router};
  ZmqStrangers strangers{context, router, {.hello_timeout = 1s, .strangers_max = 2}};
  router.bind("tcp://127.0.0.1:*");
  zmq::socket_t dealer{context, zmq::socket_type::dealer};
  dealer.set(zmq::sockopt::linger, 0);
  dealer.connect(router.get(zmq::sockopt::last_endpoint));
  ASSERT_TRUE(dealer.send(zmq::str_buffer("hello")));
  zmq::message_t part;
  ASSERT_TRUE(router.recv(part) && router.recv(part));
  zmq::message_t late;  // taken away, as if it came late
  ASSERT_TRUE(strangers.events().recv(late) && strangers.events().recv(late));
  strangers.welcome("guest", part, {});
  EXPECT_TRUE(strangers.take_ended().empty());
  (void)strangers.look(base::TimePoint{1s});
  EXPECT_EQ(strangers.take_ended(), std::vector<std::string>{"guest"}) << "the event never came";
}

TEST(ZmqStrangers, LeaveASocketAloneThatHasGotTheirNumber) {
  zmq::context_t context;
  zmq::socket_t router{context, zmq::socket_type::router};
  ZmqStrangers strangers{context, router, {.hello_timeout = 1s, .strangers_max = 2}};
  router.bind("tcp://127.0.0.1:*");
  int users[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, users), 0);
  {
    ZmqDealer dealer{context, router.get(zmq::sockopt::last_endpoint), 1};
    EXPECT_EQ(wait_for_event(dealer)->change, ZmqDealer::Change::opened);
    ASSERT_EQ(strangers.look({}), base::TimePoint{1s});
  }
  zmq::message_t ended;  // taken away, as if it came late
  zmq::message_t address;
  ASSERT_TRUE(strangers.events().recv(ended) && strangers.events().recv(address));
  const auto number = static_cast<int>(base::get_fixed<std::uint32_t>(ended.data<std::byte>() + 2));
  while (fcntl(number, F_GETFD) >= 0) {
    std::this_thread::yield();
  }
  ASSERT_EQ(dup2(users[0], number), number);
  (void)strangers.look(base::TimePoint{2s});
  EXPECT_EQ(send(number, "x", 1, MSG_NOSIGNAL), 1);
  for (const int descriptor : {number, users[0], users[1]}) {
    close(descriptor);
  }
}

}  // namespace
}  // namespace troupe::transport

#include <gtest/gtest.h>

#include <string>
#include <vector>
#include <zmq.hpp>

#include "base/random.hpp"
#include "transport/frame.hpp"
#include "transport/testing/recording_sink.hpp"
#include "transport/testing/seed.hpp"
#include "transport/testing/tcp_relay.hpp"
#include "transport/testing/zmq_node.hpp"

// What a ZeroMQ transport does with bytes and frames that no node would send.

namespace troupe::transport {
namespace {

using testing::meet;
using testing::Node;
using testing::text_record;

TEST(StrangeFrames, SurvivesGarbageFromARawTcpSocket) {
  base::Random random{testing::test_seed(4)};
  Node a{"a"};
  Node b{"b"};
  for (int i = 0; i < 20; ++i) {
    std::string bytes(random.below(2000), '\0');
    for (char& byte : bytes) {
      byte = static_cast<char>(random.next());
    }
    testing::send_raw_bytes(a.port(), bytes);
  }
  testing::send_raw_bytes(a.port(), "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
  meet(a, "a#1", b, "b#1");
}

class RawDealer {
 public:
  explicit RawDealer(const std::string& address) : socket_(context_, zmq::socket_type::dealer) {
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::rcvtimeo, 30'000);
    socket_.connect(address);
  }
  void send(const base::Bytes& frame) {
    socket_.send(zmq::buffer(frame.data(), frame.size()), zmq::send_flags::none);
  }
  void send(const Frame& frame) { send(*frame); }
  base::Bytes receive() {
    zmq::message_t message;
    EXPECT_TRUE(socket_.recv(message).has_value());
    const auto* begin = static_cast<const std::byte*>(message.data());
    return {begin, begin + message.size()};
  }
  zmq::socket_t& socket() { return socket_; }

 private:
  zmq::context_t context_{1};
  zmq::socket_t socket_;
};

Hello client_hello() {
  return {.cluster = "c",
          .node = "raw",
          .incarnation = 1,
          .role = "client",
          .lane = lane_both,
          .session = 99};
}

base::Bytes one_record_batch(std::uint64_t sequence, const std::string& text) {
  base::Bytes batch(batch_header_bytes);
  base::append(batch, text_record(text));
  write_batch_header(batch, {.lane = 1, .sequence = sequence});
  return batch;
}

TEST(StrangeFrames, RefusesABatchBeforeTheHello) {
  Node a{"a"};
  RawDealer raw{a.transport->address()};
  raw.send(one_record_batch(1, "too early"));
  const auto refuse = parse_refuse(raw.receive());
  ASSERT_TRUE(refuse.ok());
  EXPECT_EQ(refuse->code, "malformed");
  EXPECT_EQ(refuse->text, "a batch before the hello");
  raw.send(hello_frame(FrameKind::hello, client_hello()));
  RawDealer other{a.transport->address()};
  other.send(hello_frame(FrameKind::hello, client_hello()));
  EXPECT_EQ(parse_kind(other.receive()).value(), FrameKind::welcome);
  // Frames of two connections have no order: exchange more until the refused one was read, too.
  for (int i = 0; i < 10'000 && a.transport->counters().frames_stale == 0; ++i) {
    other.send(hello_frame(FrameKind::hello, client_hello()));
    ASSERT_EQ(parse_kind(other.receive()).value(), FrameKind::welcome);
  }
  EXPECT_EQ(a.sink.state().ups.size(), 1U);
  EXPECT_EQ(a.transport->counters().frames_stale, 1U);
}

TEST(StrangeFrames, SurvivesGarbageFramesAndKeepsServingOthers) {
  base::Random random{testing::test_seed(5)};
  Node a{"a"};
  RawDealer good{a.transport->address()};
  good.send(hello_frame(FrameKind::hello, client_hello()));
  EXPECT_EQ(parse_kind(good.receive()).value(), FrameKind::welcome);
  for (int i = 0; i < 20; ++i) {
    RawDealer bad{a.transport->address()};
    base::Bytes frame(random.below(200));
    for (std::byte& byte : frame) {
      byte = static_cast<std::byte>(random.next());
    }
    if (!frame.empty() && random.chance(0.8)) {
      frame[0] = static_cast<std::byte>(1 + random.below(5));
    }
    bad.send(frame);
    EXPECT_EQ(parse_kind(bad.receive()).value(), FrameKind::refuse);
  }
  RawDealer many_parts{a.transport->address()};
  many_parts.socket().send(zmq::str_buffer("one"), zmq::send_flags::sndmore);
  many_parts.socket().send(zmq::str_buffer("two"), zmq::send_flags::none);
  EXPECT_EQ(parse_kind(many_parts.receive()).value(), FrameKind::refuse);
  good.send(one_record_batch(1, "still here"));
  ASSERT_TRUE(a.sink.wait([](auto& state) { return state.records.size() == 1; }));
  EXPECT_EQ(a.transport->counters().connections_refused, 21U);
}

TEST(StrangeFrames, ClosesAConnectionThatSendsAnOversizedFrameAndKeepsServingOthers) {
  Node a{"a"};
  Node b{"b"};
  meet(a, "a#1", b, "b#1");
  RawDealer raw{a.transport->address()};
  raw.send(hello_frame(FrameKind::hello, client_hello()));
  EXPECT_EQ(parse_kind(raw.receive()).value(), FrameKind::welcome);
  base::Bytes oversized(encrypted_bytes_max + 1);
  write_batch_header(oversized, {.sequence = 1});
  raw.send(oversized);
  EXPECT_EQ(b.sink.link("a")->send(Lane::data, text_record("x")), base::Outcome::accepted);
  ASSERT_TRUE(a.sink.wait([](auto& state) { return state.records_received == 1; }));
  EXPECT_EQ(a.sink.state().records, std::vector<std::string>{"x"});
}

TEST(StrangeFrames, DropsRepeatedBatchesAndRefusesTruncatedOnes) {
  Node a{"a"};
  RawDealer raw{a.transport->address()};
  raw.send(hello_frame(FrameKind::hello, client_hello()));
  EXPECT_EQ(parse_kind(raw.receive()).value(), FrameKind::welcome);
  raw.send(one_record_batch(1, "good"));
  raw.send(one_record_batch(1, "repeated"));
  raw.send(one_record_batch(3, "after a gap"));
  ASSERT_TRUE(a.sink.wait([](auto& state) { return state.records.size() == 1; }));
  base::Bytes truncated = one_record_batch(2, "truncated");
  truncated.pop_back();
  raw.send(truncated);
  ASSERT_TRUE(a.sink.wait([](auto& state) { return state.downs.size() == 1; }));
  EXPECT_EQ(a.sink.state().records, std::vector<std::string>{"good"});
  const auto counters = a.transport->counters();
  EXPECT_EQ(counters.frames_duplicate, 1U);
  EXPECT_EQ(counters.frames_after_gap, 1U);
  EXPECT_EQ(counters.frames_malformed, 1U);
}

TEST(StrangeFrames, DropsAClientWhoseConnectionEndsAfterItsLastFrame) {
  Node a{"a"};
  for (std::uint64_t i = 1; i <= 50; ++i) {
    {
      RawDealer raw{a.transport->address()};
      Hello hello = client_hello();
      hello.incarnation = i;
      raw.send(hello_frame(FrameKind::hello, hello));
      EXPECT_EQ(parse_kind(raw.receive()).value(), FrameKind::welcome);
      raw.send(one_record_batch(1, std::to_string(i)));
      raw.socket().set(zmq::sockopt::linger, 30'000);  // it is sent before the connection ends
    }
    ASSERT_TRUE(a.sink.wait([i](auto& state) { return state.downs.size() == i; }));
    EXPECT_EQ(a.sink.state().records.size(), i);
  }
}

TEST(StrangeFrames, DropsASilentClient) {
  EngineOptions impatient;
  impatient.client_timeout = std::chrono::milliseconds{100};
  Node a{"a", {.engine = impatient}};
  RawDealer raw{a.transport->address()};
  raw.send(hello_frame(FrameKind::hello, client_hello()));
  EXPECT_EQ(parse_kind(raw.receive()).value(), FrameKind::welcome);
  ASSERT_TRUE(a.sink.wait([](auto& state) { return state.downs.size() == 1; }));
}

}  // namespace
}  // namespace troupe::transport

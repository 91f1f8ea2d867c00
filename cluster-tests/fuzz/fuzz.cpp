#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "base/log.hpp"
#include "base/wire/ids_wire.hpp"
#include "base/wire/message.hpp"
#include "cluster-tests/fuzz/gateway.hpp"
#include "protocol/control_protocol.hpp"
#include "registry/cluster.hpp"
#include "registry/messages.hpp"
#include "transport/engine.hpp"
#include "transport/frame.hpp"

/// A program for libFuzzer. The first byte of an input names the part that reads the rest.
namespace troupe::fuzz {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Has a field of every kind.
struct Sample {
  std::int64_t number = 0;
  std::uint8_t small = 0;
  double real = 0;
  float short_real = 0;
  bool flag = false;
  std::string text;
  base::Bytes bytes;
  std::optional<std::int32_t> maybe;
  std::map<std::string, std::vector<std::uint16_t>> lists;
  std::vector<base::NodeId> nodes;
  TROUPE_MESSAGE(Sample, number, small, real, short_real, flag, text, bytes, maybe, lists, nodes)
};

/// What was decoded is encoded as the same bytes again.
template <class T>
void read_body(base::ByteView body) {
  const auto value = base::from_wire<T>(body);
  if (!value.ok()) {
    TROUPE_CHECK(!value.error().context.empty(), "an error says what is wrong");
    return;
  }
  const base::Bytes once = base::to_wire(*value);
  TROUPE_CHECK(base::to_wire(base::from_wire<T>(once).value()) == once, "lists keep all");
  const base::Bytes named = base::to_wire_by_name(*value);
  TROUPE_CHECK(base::to_wire(base::from_wire<T>(named).value()) == once, "maps keep all");
  base::WireReader in{body};
  TROUPE_CHECK(in.skip() && in.at_end(), "what can be read can be skipped");
}

void read_control_message(base::ByteView body) {
  read_body<node::control::Spawn>(body);
  read_body<node::control::TypesReply>(body);
  read_body<node::control::WhyReply>(body);
}

void read_frame(base::ByteView frame) {
  (void)transport::parse_kind(frame);
  (void)transport::parse_refuse(frame);
  (void)transport::parse_goodbye(frame);
  if (const auto hello = transport::parse_hello(frame); hello.ok()) {
    const auto again = transport::hello_frame(transport::FrameKind::hello, *hello);
    TROUPE_CHECK(transport::parse_hello(*again).value() == *hello, "a hello keeps all");
  }
  if (const auto batch = transport::parse_batch(frame); batch.ok()) {
    base::RecordReader records{batch->records};
    for (base::Record record; records.next(record);) {
      TROUPE_CHECK(record.content.size() < frame.size(), "records lie in the frame");
    }
    TROUPE_CHECK(records.at_end(), "records fill the frame");
  }
}

/// Cuts an input into steps: a byte, a length of 16 bits, and so many bytes.
class Steps {
 public:
  explicit Steps(base::ByteView input) : rest_(input) {}
  bool next(std::uint8_t& what, base::ByteView& bytes) {
    if (rest_.size() < 3) {
      return false;
    }
    what = static_cast<std::uint8_t>(rest_[0]);
    const auto size =
        std::min<std::size_t>(base::get_fixed<std::uint16_t>(&rest_[1]), rest_.size() - 3);
    bytes = rest_.subspan(3, size);
    rest_ = rest_.subspan(3 + size);
    return true;
  }

 private:
  base::ByteView rest_;
};

/// A network to which everything can be written.
class Nowhere final : public transport::Carrier {
 public:
  void open(transport::Channel channel, const std::string&) override { latest = channel; }
  void close(transport::Channel) override {}
  Write write(transport::Channel, const transport::Frame&) override { return Write::written; }
  Write answer(const transport::ConnectionId&, const transport::Frame&) override {
    return Write::written;
  }
  void dismiss(const transport::ConnectionId&) override {}
  [[nodiscard]] std::string sender_key() const override { return {}; }
  void use_keys(const transport::Keys&) override {}
  transport::Channel latest = 0;
};

class Ignore final : public transport::FrameSink {
 public:
  void on_peer_up(const std::shared_ptr<transport::Link>&) override {}
  void on_connection(const transport::Link&, transport::Connection, const std::string&) override {}
  void on_peer_down(const transport::Link&, const std::string&) override {}
  void on_records(const std::shared_ptr<transport::Link>&, transport::Lane,
                  const transport::Arrived&) override {}
  void on_room(const transport::Link&) override {}
  void on_undelivered(const transport::Link&, transport::Lane, base::ByteView) override {}
  void on_unreachable(const std::string&, const base::Error&) override {}
  void on_own_address(const std::string&) override {}
  void on_stale(const transport::StaleRefusal&) override {}
};

/// Frames of three strangers, and of a node that was dialled.
void talk_to_engine(base::ByteView input) {
  Nowhere carrier;
  Ignore sink;
  transport::Engine engine{
      carrier, std::make_shared<transport::Doorbell>([](bool) {}), base::Random{1}, {}};
  engine.start({.cluster = "c", .id = {"own", 1}, .address = "tcp://own:1"}, sink);
  base::TimePoint now{seconds{1}};
  Steps steps{input};
  std::uint8_t what = 0;
  for (base::ByteView frame; steps.next(what, frame);) {
    switch (what % 7) {
      case 0: engine.channel_opened(carrier.latest, now); break;
      case 1: engine.channel_frame(carrier.latest, frame, now); break;
      case 2: engine.channel_broken(carrier.latest, "reset", now); break;
      case 6: engine.connection_ended(std::to_string(3 + frame.size() % 3)); break;
      default: engine.connection_frame(std::to_string(what % 7), frame, now); break;
    }
    now += milliseconds{1U << (what >> 4U)};
    engine.attend(now);
    engine.tick(now);
  }
  engine.end("over");
}

/// Messages of two other registries.
void talk_to_registry(base::ByteView input) {
  base::TimePoint now{seconds{1}};
  registry::Cluster cluster{{{"n1", 5}, "tcp://n1", {}}, {}, base::Random{1}};
  const base::NodeId peers[] = {{"n2", 7}, {"n3", 1}};
  (void)cluster.start(now);
  for (const base::NodeId& peer : peers) {
    (void)cluster.on_link_up(peer, "tcp://" + peer.name, now);
  }
  Steps steps{input};
  std::uint8_t what = 0;
  for (base::ByteView message; steps.next(what, message);) {
    (void)cluster.on_message(peers[what % 2], message, now);
    now += milliseconds{1U << (what >> 4U)};
    (void)cluster.tick(now);
  }
}

}  // namespace

/// False if the input names no part.
bool run(std::uint8_t part, base::ByteView input) {
  switch (part) {
    case 'b': read_body<Sample>(input); return true;
    case 'c': read_control_message(input); return true;
    case 'f': read_frame(input); return true;
    case 'e': talk_to_engine(input); return true;
    case 'h': read_http_request(base::as_text(input)); return true;
    case 'j': read_json(base::as_text(input)); return true;
    case 'r': talk_to_registry(input); return true;
    default: return false;
  }
}

}  // namespace troupe::fuzz

extern "C" int LLVMFuzzerInitialize(int*, char***) {
  troupe::base::Log::configure(troupe::base::LogLevel::error, troupe::base::LogFormat::text, "");
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) {
    return -1;
  }
  const auto* rest = reinterpret_cast<const std::byte*>(data + 1);
  return troupe::fuzz::run(*data, {rest, size - 1}) ? 0 : -1;
}

#include "transport/engine.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "transport/testing/recording_sink.hpp"
#include "transport/testing/seed.hpp"

namespace troupe::transport {
namespace {

using namespace std::chrono_literals;
using testing::RecordingSink;
using testing::text_record;

/// A network that accepts every frame and records the answers.
class FakeCarrier final : public Carrier {
 public:
  void open(Channel channel, const std::string& address) override { open_[channel] = address; }
  void close(Channel channel) override { open_.erase(channel); }
  Write write(Channel channel, const Frame& frame) override {
    EXPECT_TRUE(open_.contains(channel));
    written[channel].push_back(frame);
    return is_full ? Write::full : Write::written;
  }
  Write answer(const ConnectionId& connection, const Frame& frame) override {
    answered[connection].push_back(frame);
    return is_full ? Write::full : Write::written;
  }
  void dismiss(const ConnectionId& connection) override { dismissed.insert(connection); }
  [[nodiscard]] std::string sender_key() const override { return key; }
  void use_keys(const Keys&) override {}
  [[nodiscard]] const std::map<Channel, std::string>& open_channels() const { return open_; }

  std::map<Channel, std::vector<Frame>> written;
  std::map<ConnectionId, std::vector<Frame>> answered;
  std::set<ConnectionId> dismissed;
  bool is_full = false;
  std::string key;  // of who sends

 private:
  std::map<Channel, std::string> open_;
};

struct Bench {
  explicit Bench(EngineOptions options = {}) : engine(carrier, doorbell, base::Random{1}, options) {
    engine.start({.cluster = "c", .id = {"own", 1}, .address = "tcp://own:1"}, sink);
  }

  void say_hello(const ConnectionId& connection, const Hello& hello) {
    engine.connection_frame(connection, *hello_frame(FrameKind::hello, hello), now);
  }
  /// Connects in both directions, as a real node does. Returns the channel of the control lane.
  Channel connect(const std::string& name, std::uint64_t incarnation);

  [[nodiscard]] std::string refusal(const ConnectionId& connection) {
    const auto& frames = carrier.answered[connection];
    const auto refuse =
        frames.empty() ? base::Result<Refuse>{base::Error{}} : parse_refuse(*frames.back());
    return refuse ? refuse->text : "none";
  }

  FakeCarrier carrier;
  RecordingSink sink;
  std::shared_ptr<Doorbell> doorbell = std::make_shared<Doorbell>([](bool) {});
  Engine engine;
  base::TimePoint now{1s};
};

Hello node_hello(const std::string& name, std::uint64_t incarnation, std::uint64_t session) {
  return {.cluster = "c",
          .node = name,
          .incarnation = incarnation,
          .address = "tcp://" + name + ":1",
          .role = "node",
          .session = session};
}

Channel Bench::connect(const std::string& name, std::uint64_t incarnation) {
  const Hello hello = node_hello(name, incarnation, 7);
  say_hello(name + "'s", hello);
  Channel first = 0;
  for (const std::uint8_t lane : {0, 1}) {
    const Channel channel = carrier.open_channels().rbegin()->first;
    first = lane == 0 ? channel : first;
    engine.channel_opened(channel, now);
    Hello welcome = hello;
    welcome.lane = lane;
    engine.channel_frame(channel, *hello_frame(FrameKind::welcome, welcome), now);
  }
  return first;
}

base::Bytes batch_of(std::uint64_t sequence, const std::string& text, base::TimePoint sent = {}) {
  base::Bytes frame(batch_header_bytes);
  base::append(frame, text_record(text));
  write_batch_header(frame, {.sequence = sequence, .sent = sent});
  return frame;
}

TEST(Engine, LearnsFromARoundTripThatAPeersClockStoodStill) {
  Bench bench;
  bench.connect("a", 1);
  bench.engine.connection_frame("a's", batch_of(1, "before", bench.now), bench.now);
  EXPECT_EQ(bench.sink.state().clock_offset, 0s);
  bench.now += 2s;
  ASSERT_EQ(bench.sink.link("a")->send(Lane::control, text_record("ping")), base::Outcome::accepted);
  bench.engine.attend(bench.now);
  base::Bytes answer = batch_of(2, "after");
  write_batch_header(answer, {.sequence = 2, .acknowledgement = 1, .sent = bench.now - 1500ms});
  bench.engine.connection_frame("a's", answer, bench.now);
  EXPECT_EQ(bench.sink.state().clock_offset, 1500ms);
}

TEST(Engine, AnswersARepeatedHelloAndRefusesOneThatDiffers) {
  Bench bench;
  const Frame hello = hello_frame(FrameKind::hello, node_hello("a", 1, 7));
  bench.engine.connection_frame("x", *hello, bench.now);
  bench.engine.connection_frame("x", *hello, bench.now);
  EXPECT_EQ(bench.carrier.answered["x"].size(), 2U);
  EXPECT_EQ(bench.sink.state().ups.size(), 1U);
  bench.engine.connection_frame("x", *hello_frame(FrameKind::hello, node_hello("b", 1, 7)),
                                bench.now);
  EXPECT_EQ(bench.refusal("x"), "a second hello that differs");
  EXPECT_EQ(bench.sink.state().ups.size(), 1U);
}

TEST(Engine, RefusesASecondProcessUnderTheSameNameAndIncarnation) {
  Bench bench;
  bench.engine.connection_frame("x", *hello_frame(FrameKind::hello, node_hello("a", 1, 7)),
                                bench.now);
  bench.engine.connection_frame("y", *hello_frame(FrameKind::hello, node_hello("a", 1, 8)),
                                bench.now);
  EXPECT_EQ(bench.refusal("y"), "another process also calls itself a#1");
  bench.engine.connection_frame("z", *hello_frame(FrameKind::hello, node_hello("own", 2, 8)),
                                bench.now);
  EXPECT_NE(bench.refusal("z").find("give one of the two another name"), std::string::npos);
}

TEST(Engine, SoonTriesAgainIfAKnownNodeCannotBeReached) {
  Bench bench;
  bench.connect("a", 1);
  const std::map<Channel, std::string> lanes = bench.carrier.open_channels();
  for (const auto& [channel, address] : lanes) {
    bench.engine.channel_broken(channel, "reset", bench.now);
  }
  const base::TimePoint broken = bench.now;
  std::set<Channel> attempts;
  while (bench.engine.next_deadline() <= broken + 700ms) {
    bench.now = bench.engine.next_deadline();
    bench.engine.tick(bench.now);
    for (const auto& [channel, address] : bench.carrier.open_channels()) {
      attempts.insert(channel);
    }
  }
  // Two for each lane. The kernel would repeat a lost packet after a second.
  EXPECT_GE(attempts.size(), 4U);
}

TEST(Engine, DropsLateFramesOfAReplacedIncarnation) {
  Bench bench;
  bench.engine.connection_frame("x", *hello_frame(FrameKind::hello, node_hello("a", 1, 7)),
                                bench.now);
  bench.engine.connection_frame("x", batch_of(1, "in time"), bench.now);
  bench.engine.connection_frame("y", *hello_frame(FrameKind::hello, node_hello("a", 2, 8)),
                                bench.now);
  bench.engine.connection_frame("x", batch_of(2, "late"), bench.now);
  bench.engine.connection_frame("y", batch_of(1, "new"), bench.now);
  EXPECT_EQ(bench.sink.state().records, (std::vector<std::string>{"in time", "new"}));
  EXPECT_EQ(bench.sink.state().ups, (std::vector<std::string>{"a#1", "a#2"}));
  EXPECT_EQ(bench.sink.state().downs.size(), 1U);
  EXPECT_EQ(bench.engine.counters().frames_stale, 1U);
}

TEST(Engine, ConnectsBackAfterAHelloAndSendsNothingBeforeTheWelcome) {
  Bench bench;
  bench.engine.connection_frame("x", *hello_frame(FrameKind::hello, node_hello("a", 1, 7)),
                                bench.now);
  EXPECT_EQ(bench.sink.link("a")->send(Lane::control, text_record("early")),
            base::Outcome::accepted);
  bench.engine.attend(bench.now);
  ASSERT_EQ(bench.carrier.open_channels().size(), 1U);
  const Channel channel = bench.carrier.open_channels().begin()->first;
  EXPECT_EQ(bench.carrier.open_channels().at(channel), "tcp://a:1");
  bench.engine.channel_opened(channel, bench.now);
  ASSERT_EQ(bench.carrier.written[channel].size(), 1U);
  EXPECT_EQ(parse_kind(*bench.carrier.written[channel][0]).value(), FrameKind::hello);
  bench.engine.channel_frame(channel, *hello_frame(FrameKind::welcome, node_hello("a", 1, 7)),
                             bench.now);
  ASSERT_EQ(bench.carrier.written[channel].size(), 2U);
  EXPECT_EQ(parse_batch(*bench.carrier.written[channel][1])->header.sequence, 1U);
  EXPECT_EQ(bench.carrier.open_channels().size(), 2U);
}

TEST(Engine, GivesUpAConnectionThatNeverWelcomesAndTriesAgain) {
  Bench bench;
  bench.doorbell->post(ConnectCommand{"tcp://a:1"});
  bench.engine.attend(bench.now);
  const Channel first = bench.carrier.open_channels().begin()->first;
  bench.engine.channel_opened(first, bench.now);
  bench.engine.tick(bench.now + 4s);
  EXPECT_TRUE(bench.carrier.open_channels().empty());
  EXPECT_EQ(bench.sink.state().unreachable.at("tcp://a:1").context,
            "connected, but no welcome came");
  bench.engine.tick(bench.now + 6s);
  ASSERT_EQ(bench.carrier.open_channels().size(), 1U);
  EXPECT_NE(bench.carrier.open_channels().begin()->first, first);
}

TEST(Engine, RefusesClientsBeyondTheLimitButAcceptsNodes) {
  EngineOptions small;
  small.clients_max = 2;
  Bench bench{small};
  for (const char* name : {"a", "b", "c"}) {
    Hello hello = node_hello(name, 1, 7);
    hello.role = "client";
    hello.lane = lane_both;
    bench.engine.connection_frame(name, *hello_frame(FrameKind::hello, hello), bench.now);
  }
  EXPECT_EQ(bench.sink.state().ups.size(), 2U);
  EXPECT_EQ(bench.refusal("c"), "this node serves 2 clients already; ask another one");
  bench.say_hello("d", node_hello("d", 1, 7));
  EXPECT_EQ(bench.sink.state().ups.size(), 3U);
}

TEST(Engine, KeepsPeersWhenStrangersOpenTooManyConnections) {
  EngineOptions small;
  small.connections_max = 4;
  Bench bench{small};
  bench.say_hello("a", node_hello("a", 1, 7));
  for (int i = 0; i < 100; ++i) {
    const ConnectionId stranger = "x" + std::to_string(i);
    bench.engine.connection_frame(stranger, base::Bytes{}, bench.now);
    EXPECT_EQ(bench.carrier.answered[stranger].size(), 1U);
  }
  bench.engine.connection_frame("a", batch_of(1, "still here"), bench.now);
  EXPECT_EQ(bench.sink.state().records, std::vector<std::string>{"still here"});
}

TEST(Engine, KeepsTheNameOfALivingNodeFromOthers) {
  Bench bench;
  bench.connect("n2", 1);
  bench.doorbell->post(RosterCommand{{.nodes = {{{"n2", 1}, "tcp://n2:1", false}}}});
  bench.engine.attend(bench.now);
  Hello thief = node_hello("n2", 99, 8);
  thief.address = "tcp://elsewhere:1";
  bench.say_hello("x", thief);
  bench.say_hello("y", node_hello("n2", 99, 8));  // also if it claims the address
  EXPECT_NE(bench.refusal("x").find("the name 'n2' is in use by the node at tcp://n2:1"),
            std::string::npos);
  EXPECT_EQ(bench.refusal("y"), "n2#1 may have ended; asking it");
  EXPECT_EQ(bench.sink.state().ups, std::vector<std::string>{"n2#1"});
  EXPECT_TRUE(bench.sink.state().downs.empty());
}

TEST(Engine, AcceptsARestartedNodeOnceItAnswersAtTheOldAddress) {
  Bench bench;
  const Channel channel = bench.connect("n2", 1);
  bench.doorbell->post(RosterCommand{{.nodes = {{{"n2", 1}, "tcp://n2:1", false}}}});
  bench.engine.attend(bench.now);
  bench.engine.channel_broken(channel, "reset", bench.now);
  bench.say_hello("x", node_hello("n2", 2, 8));
  const Channel again = bench.carrier.open_channels().rbegin()->first;
  bench.engine.channel_opened(again, bench.now);
  bench.engine.channel_frame(again, *hello_frame(FrameKind::welcome, node_hello("n2", 2, 8)),
                             bench.now);
  EXPECT_EQ(bench.sink.state().ups, (std::vector<std::string>{"n2#1", "n2#2"}));
  EXPECT_EQ(bench.sink.state().downs.size(), 1U);
}

TEST(Engine, RefusesANodeThatCannotBeReachedAtItsAddress) {
  Bench bench;
  bench.say_hello("x", node_hello("a", 1, 7));
  bench.engine.channel_broken(bench.carrier.open_channels().begin()->first, "refused", bench.now);
  bench.engine.tick(bench.now);
  EXPECT_NE(bench.refusal("x").find("you advertise tcp://a:1, where own cannot reach you: refused"),
            std::string::npos);
  EXPECT_EQ(bench.sink.state().downs.size(), 1U);
  EXPECT_TRUE(bench.carrier.open_channels().empty());
}

TEST(Engine, AcceptsANewNodeAfterManyFakeOnes) {
  Bench bench;
  for (int i = 0; i < 5000; ++i) {
    const std::string name = "x" + std::to_string(i);
    bench.say_hello(name, node_hello(name, 1, 7));
  }
  bench.connect("n2", 1);
  EXPECT_EQ(bench.sink.state().connected["n2#1"], true);
  bench.engine.tick(bench.now + 7s);
  EXPECT_EQ(bench.sink.state().ups.size() - bench.sink.state().downs.size(), 1U);
}

TEST(Engine, TellsADeadIncarnationTheLatestOne) {
  Bench bench;
  bench.doorbell->post(RosterCommand{{.nodes = {{{"a", 5}, "tcp://a:1", true}}}});
  bench.engine.attend(bench.now);
  bench.say_hello("x", node_hello("a", 4, 7));
  const auto refuse = parse_refuse(*bench.carrier.answered["x"].back());
  ASSERT_TRUE(refuse.ok());
  EXPECT_EQ(refuse->code, "stale_incarnation");
  EXPECT_EQ(refuse->incarnation, 5U);

  bench.doorbell->post(ConnectCommand{"tcp://b:1"});
  bench.engine.attend(bench.now);
  const Channel channel = bench.carrier.open_channels().begin()->first;
  bench.engine.channel_opened(channel, bench.now);
  bench.engine.channel_frame(channel, *refuse_frame(*refuse), bench.now);
  ASSERT_EQ(bench.sink.state().stale.size(), 1U);
  EXPECT_EQ(bench.sink.state().stale[0].address, "tcp://b:1");
  EXPECT_EQ(bench.sink.state().stale[0].incarnation, 5U);
}

TEST(Engine, KeepsItsClientsButNotItsNodesWhenItRejoins) {
  Bench bench;
  bench.connect("n2", 1);
  Hello client = node_hello("cli", 1, 7);
  client.role = "client";
  client.lane = lane_both;
  bench.say_hello("c", client);
  bench.doorbell->post(RejoinCommand{2});
  bench.engine.attend(bench.now);
  EXPECT_EQ(bench.sink.state().downs.size(), 1U);
  bench.engine.connection_frame("c", batch_of(1, "from the client"), bench.now);
  EXPECT_EQ(bench.sink.state().records, std::vector<std::string>{"from the client"});
  bench.say_hello("x", node_hello("n2", 1, 7));
  EXPECT_EQ(parse_hello(*bench.carrier.answered["x"].back())->incarnation, 2U);
  EXPECT_EQ(bench.sink.state().ups.back(), "n2#1");
}

/// Sends valid, damaged and random frames and events to an engine and checks its reports.
class Storm {
 public:
  explicit Storm(std::uint64_t seed) : random_(seed) {}

  void run(int steps) {
    for (int i = 0; i < steps; ++i) {
      bench_.now += base::Duration{static_cast<std::int64_t>(random_.below(200'000'000))};
      bench_.carrier.is_full = random_.chance(0.1);
      step();
      bench_.engine.attend(bench_.now);
      bench_.engine.tick(bench_.now);
    }
    bench_.engine.end("over");
    const auto state = bench_.sink.state();
    EXPECT_EQ(state.ups.size(), state.downs.size());
    for (const auto& [id, ups] : ups_at_death_) {
      EXPECT_EQ(std::count(state.ups.begin() + ups, state.ups.end(), id), 0) << id;
    }
    EXPECT_TRUE(bench_.carrier.open_channels().empty());
  }

 private:
  void step() {
    const ConnectionId connection(1, static_cast<char>('a' + random_.below(8)));
    const auto& open = bench_.carrier.open_channels();
    const Channel channel =
        open.empty()
            ? random_.below(50)
            : std::next(open.begin(), static_cast<long>(random_.below(open.size())))->first;
    switch (random_.below(10)) {
      case 0: bench_.doorbell->post(ConnectCommand{"tcp://" + name() + ":1"}); return;
      case 1: return;
      case 2:
        if (random_.chance(0.1)) {
          const base::NodeId dead{name(), random_.below(4)};
          bench_.doorbell->post(DisconnectCommand{dead, "down"});
          bench_.engine.attend(bench_.now);
          if (dead.name != "own") {
            ups_at_death_.try_emplace(dead.text(), bench_.sink.state().ups.size());
          }
        }
        return;
      case 3: bench_.engine.channel_opened(channel, bench_.now); return;
      case 4: bench_.engine.channel_writable(channel, bench_.now); return;
      case 5: bench_.engine.channel_frame(channel, frame(), bench_.now); return;
      case 6:
        if (const auto link = bench_.sink.link(name())) {
          (void)link->send(random_.chance(0.5) ? Lane::data : Lane::control, text_record("record"));
        }
        return;
      case 7:
        if (random_.chance(0.2)) {
          bench_.engine.channel_broken(channel, "broken", bench_.now);
        }
        return;
      default: bench_.engine.connection_frame(connection, frame(), bench_.now); return;
    }
  }
  std::string name() {
    return random_.chance(0.05) ? "own" : std::string(1, 'p' + random_.below(4));
  }
  base::Bytes frame() {
    base::Bytes bytes = valid_frame();
    if (random_.chance(0.2)) {
      bytes[random_.below(bytes.size())] = static_cast<std::byte>(random_.next());
    }
    if (random_.chance(0.1)) {
      bytes.erase(bytes.begin() + static_cast<std::ptrdiff_t>(random_.below(bytes.size())),
                  bytes.end());
    }
    return bytes;
  }
  base::Bytes valid_frame() {
    const std::uint64_t incarnation = 1 + random_.below(3);
    const std::string who = name();
    Hello hello = node_hello(who, incarnation, incarnation);
    hello.lane = static_cast<std::uint8_t>(random_.below(2));
    if (random_.chance(0.2)) {
      hello.role = "client";
      hello.node = "client-" + who;
      hello.lane = lane_both;
    }
    switch (random_.below(8)) {
      case 0: return *refuse_frame({.code = "refused", .text = "no"});
      case 1: return *goodbye_frame("bye");
      case 2:
      case 3: return *hello_frame(FrameKind::hello, hello);
      case 4:
      case 5: return *hello_frame(FrameKind::welcome, hello);
      default: {
        base::Bytes batch = batch_of(1, "record");
        write_batch_header(batch, {.lane = static_cast<std::uint8_t>(random_.below(2)),
                                   .sequence = 1 + random_.below(5),
                                   .acknowledgement = random_.below(4)});
        return batch;
      }
    }
  }

  base::Random random_;
  Bench bench_;
  /// A node that was declared dead never comes up again.
  std::map<std::string, std::ptrdiff_t> ups_at_death_;
};

TEST(Engine, SurvivesHostileFramesAndEvents) {
  const std::uint64_t seed = testing::test_seed(1);
  for (std::uint64_t i = 0; i < 40; ++i) {
    Storm{seed + i}.run(1000);
    ASSERT_FALSE(HasFailure()) << "seed " << seed + i;
  }
}

TEST(Engine, HasRoomForNodesWhenClientsDoNotRead) {
  Bench bench{{.clients_outbox_bytes_max = 1}};
  bench.connect("a", 1);
  bench.say_hello("c", {.node = "c", .incarnation = 1, .role = "client", .lane = lane_both,
                        .session = 7});
  EXPECT_EQ(bench.sink.link("c")->send(Lane::data, text_record("1")), base::Outcome::accepted);
  bench.engine.attend(bench.now);
  EXPECT_EQ(bench.sink.link("c")->send(Lane::data, text_record("2")), base::Outcome::mailbox_full);
  EXPECT_EQ(bench.sink.link("a")->send(Lane::data, text_record("3")), base::Outcome::accepted);
  bench.engine.attend(bench.now);  // a link with a waiting command keeps itself alive
}

TEST(Engine, ForgetsAClientWhenItsLatestConnectionHasEnded) {
  Bench bench;
  const Hello hello{
      .node = "c", .incarnation = 1, .role = "client", .lane = lane_both, .session = 7};
  bench.say_hello("x", hello);
  bench.say_hello("y", hello);
  bench.engine.connection_ended("x");
  bench.engine.connection_ended("unknown");
  EXPECT_TRUE(bench.sink.state().downs.empty());
  bench.engine.connection_ended("y");
  EXPECT_EQ(bench.sink.state().downs.size(), 1U);
}

TEST(Engine, DoesNotTakeItsOwnStandstillForAClientsSilence) {
  Bench bench;
  bench.say_hello("c", {.node = "c", .incarnation = 1, .role = "client", .lane = lane_both,
                        .session = 7});
  bench.now += 3min;
  const base::TimePoint end = bench.now + EngineOptions{}.client_timeout;
  bench.engine.tick(bench.now);
  EXPECT_TRUE(bench.sink.state().downs.empty());
  for (; bench.now <= end; bench.now += 1s) {
    bench.engine.tick(bench.now);
  }
  EXPECT_EQ(bench.sink.state().downs.size(), 1U) << "it has stayed silent";
}

TEST(Engine, CutsAClientThatDoesNotReadItsAnswers) {
  Bench bench;
  bench.say_hello("c", {.node = "c", .incarnation = 1, .role = "client", .lane = lane_both,
                        .session = 7});
  ASSERT_EQ(bench.sink.state().ups.size(), 1U);
  bench.carrier.is_full = true;
  ASSERT_EQ(bench.sink.link("c")->send(Lane::data, text_record("x")), base::Outcome::accepted);
  const base::TimePoint end = bench.now + EngineOptions{}.unread_timeout;
  bench.engine.attend(bench.now);
  for (; bench.now < end; bench.now += 1s) {
    bench.engine.connection_frame("c", *acknowledgement_frame({}), bench.now);
    bench.engine.tick(bench.now);
    ASSERT_TRUE(bench.sink.state().downs.empty()) << "it may be slow";
  }
  bench.engine.tick(bench.now);
  ASSERT_EQ(bench.sink.state().downs.size(), 1U);
  EXPECT_TRUE(bench.carrier.dismissed.contains("c"));
}

}  // namespace
}  // namespace troupe::transport

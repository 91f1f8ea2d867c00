#include "clients/cpp/exchange.hpp"

#include <gtest/gtest.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <future>
#include <thread>

#include "clients/cpp/connection.hpp"
#include "clients/cpp/dialer.hpp"
#include "clients/cpp/node_check.hpp"
#include "clients/cpp/patient_ask.hpp"
#include "protocol/control_protocol.hpp"
#include "transport/client.hpp"
#include "transport/testing/recording_sink.hpp"
#include "transport/zmq/zmq_transport.hpp"

namespace troupe::clients {
namespace {

using namespace std::chrono_literals;
using actors::AskError;
using base::Errc;
using base::Outcome;
using base::RecordKind;
using Kind = AskError::Kind;

base::Bytes answer_record(RecordKind kind, std::uint64_t number, const base::Bytes& body) {
  base::Bytes record;
  if (kind == RecordKind::reply) {
    base::append_record(record, kind, body, number, std::uint32_t{0});
  } else {
    base::append_record(record, kind, body, number);
  }
  return record;
}

/// What the links of a test have sent, and will receive.
struct Script {
  std::vector<base::Bytes> frames;
  std::deque<base::Result<base::Bytes>> incoming;
  bool takes_frames = true;
  int probes = 0;
  base::TimePoint heard_at{};
};

class ScriptedLink final : public transport::Client {
 public:
  explicit ScriptedLink(Script& script) : script_(script) {}
  [[nodiscard]] const transport::PeerInfo& node() const override { return node_; }
  [[nodiscard]] const base::NodeId& id() const override { return node_.id; }
  [[nodiscard]] const std::string& cluster() const override { return node_.address; }
  base::Result<void> send(base::ByteView records, base::TimePoint /*unused*/) override {
    if (!script_.takes_frames) {
      return base::Error{Errc::unavailable, "gone"};
    }
    script_.frames.emplace_back(records.begin(), records.end());
    return {};
  }
  base::Result<base::Bytes> receive(base::TimePoint /*unused*/) override {
    auto next = script_.incoming.front();
    script_.incoming.pop_front();
    return next;
  }
  [[nodiscard]] bool has_room() const override { return true; }
  [[nodiscard]] bool has_news() const override { return !script_.incoming.empty(); }
  void wait(base::TimePoint /*unused*/, int /*unused*/) override {}
  void probe() override { ++script_.probes; }
  [[nodiscard]] base::TimePoint heard_at() const override { return script_.heard_at; }

 private:
  Script& script_;
  transport::PeerInfo node_;
};

class ExchangeTest : public ::testing::Test {
 protected:
  explicit ExchangeTest(bool checks_nodes = false)
      : exchange{{.servers = 2, .checks_nodes = checks_nodes}} {}
  SharedCall add(Repeat repeat, const std::string& target = "hits") {
    auto call = std::make_shared<Call>();
    call->request = {.target = target, .type = 7, .body = {std::byte{0x80}}, .repeat = repeat};
    call->started = now;
    call->deadline = now + 5s;
    exchange.add(call);
    return call;
  }
  /// Does what a Connection does, each 10 ms.
  void run(base::Duration time = 20ms) {
    for (const base::TimePoint end = now + time; now < end; now += 10ms) {
      script.heard_at = is_silent ? script.heard_at : now;
      if (exchange.dial_deadline(now)) {
        connect();
      }
      exchange.send(now);
      exchange.receive(now);
      for (auto& [call, answer] : exchange.take_ended()) {
        EXPECT_FALSE(call->is_done.exchange(true));
        call->answer = std::move(answer);
      }
    }
  }
  void connect() {
    ++dials;
    if (dial_error) {
      exchange.take_link(*dial_error, now);
    } else {
      script.takes_frames = true;
      script.heard_at = now;
      is_silent = false;
      exchange.take_link(std::unique_ptr<transport::Client>{new ScriptedLink{script}}, now);
    }
  }
  void answer(RecordKind kind, std::uint64_t number, const base::Bytes& body) {
    run();
    script.incoming.emplace_back(answer_record(kind, number, body));
    run();
  }
  void reply(std::uint64_t number, int value) {
    answer(RecordKind::reply, number, base::to_wire(value));
  }
  void fail(std::uint64_t number, const AskError& error) {
    answer(RecordKind::failure, number, base::to_wire_by_name(error));
  }
  void break_link() {
    script.incoming.emplace_back(base::Error{Errc::unavailable, "goodbye"});
    run();
  }
  static std::string end_of(const SharedCall& call) {
    const auto& error = call->answer.error;
    if (!call->is_done) {
      return "open";
    }
    return error ? error->text() : std::to_string(*base::from_wire<int>(call->answer.body));
  }

  Script script;
  base::TimePoint now{1h};
  Exchange exchange;
  std::optional<base::Error> dial_error;
  int dials = 0;
  bool is_silent = false;
};

TEST_F(ExchangeTest, PutsWaitingRequestsIntoOneFrame) {
  const auto first = add(Repeat::never);
  const auto second = add(Repeat::never);
  base::Bytes frame;
  base::append_record(frame, RecordKind::to_name, base::as_bytes("hits"), base::ToName{.type = 7});
  for (const std::uint64_t number : {1U, 2U}) {
    base::append_record(frame, RecordKind::request, first->request.body,
                        base::Request{number, base::to_wire_time(now + 5s)});
  }
  reply(9, 90);
  answer(RecordKind::terminated, 1, {});
  reply(2, 20);
  EXPECT_EQ(script.frames, std::vector<base::Bytes>{frame});
  EXPECT_EQ(end_of(first) + end_of(second), "open20");
}

TEST_F(ExchangeTest, ReadsReceiptsAndFailures) {
  const auto full = add(Repeat::never);
  const auto refused = add(Repeat::always);
  const auto strange = add(Repeat::always);
  answer(RecordKind::receipt, 1, base::to_wire(actors::Receipt{Outcome::mailbox_full}));
  fail(2, {Kind::refusal, Outcome::accepted, "no", Errc::unavailable});
  fail(3, {Kind{9}, Outcome::accepted, ""});
  EXPECT_EQ(full->answer.receipt, Outcome::mailbox_full);
  EXPECT_EQ(end_of(refused), "no");
  EXPECT_EQ(end_of(strange),
            "may_have_run (undecodable): the answer cannot be read: failure of kind 9");
  const auto nameless = add(Repeat::always, std::string(256, 'n'));
  run();
  EXPECT_EQ(end_of(nameless), "not_run (refused): a name has 1 to 255 letters");
}

TEST_F(ExchangeTest, OffersAgainWhileTheMailboxIsFull) {
  const auto call = add(Repeat::if_not_run);
  call->request.wants_receipt = true;
  answer(RecordKind::receipt, 1, base::to_wire(actors::Receipt{Outcome::mailbox_full}));
  answer(RecordKind::receipt, 2, base::to_wire(actors::Receipt{}));
  EXPECT_EQ(call->answer.receipt, Outcome::accepted);
}

TEST_F(ExchangeTest, WaitsBrieflyForTheReceiptOfTheLastOffer) {
  const auto answered = add(Repeat::if_not_run);
  const auto unanswered = add(Repeat::if_not_run);
  answered->request.wants_receipt = unanswered->request.wants_receipt = true;
  const base::Bytes full = base::to_wire(actors::Receipt{Outcome::mailbox_full});
  run(4'800ms);
  answer(RecordKind::receipt, 1, full);
  answer(RecordKind::receipt, 2, full);
  run(600ms);
  answer(RecordKind::receipt, 3, full);
  EXPECT_EQ(answered->answer.receipt, Outcome::mailbox_full);
  run(600ms);
  EXPECT_EQ(end_of(unanswered), "may_have_run (expired): no answer came in time");
}

TEST_F(ExchangeTest, EndsARequestWithoutAnswerAndKeepsTheLink) {
  const auto call = add(Repeat::always);
  run(5'200ms);
  EXPECT_EQ(end_of(call), "may_have_run (expired): no answer came in time");
  const auto next = add(Repeat::never);
  reply(1, 10);
  reply(2, 20);
  EXPECT_EQ(end_of(next), "20");
  EXPECT_EQ(dials, 1);
}

TEST_F(ExchangeTest, RepeatsAfterABreakOnlyWhatMayRunTwice) {
  const auto plain = add(Repeat::if_not_run);
  const auto idempotent = add(Repeat::always);
  run();
  script.takes_frames = false;
  const auto unsent = add(Repeat::never);
  break_link();
  reply(4, 40);
  reply(5, 50);
  EXPECT_EQ(end_of(plain), "may_have_run (node_lost): the connection broke: goodbye");
  EXPECT_EQ(end_of(idempotent) + end_of(unsent), "4050");
}

TEST_F(ExchangeTest, NeverSaysNotRunAfterAnAttemptThatMayHaveRun) {
  const auto call = add(Repeat::always);
  run();
  dial_error = {Errc::unavailable, "nobody listens"};
  break_link();
  run(5s);
  EXPECT_EQ(end_of(call), "may_have_run (node_lost): nobody listens");
}

TEST_F(ExchangeTest, RepeatsWhatALostHolderHasNotBegun) {
  const auto call = add(Repeat::if_not_run);
  fail(1, {Kind::not_run, Outcome::node_lost, "first"});
  run(100ms);
  fail(2, {Kind::may_have_run, Outcome::node_lost, "second"});
  EXPECT_EQ(end_of(call), "may_have_run (node_lost): second");
}

TEST_F(ExchangeTest, DialsAgainUnlessItIsRefused) {
  dial_error = {Errc::unavailable, "nobody listens"};
  const auto hasty = add(Repeat::never);
  const auto patient = add(Repeat::if_not_run);
  run(1s);
  EXPECT_EQ(end_of(hasty) + ", " + end_of(patient), "not_run (node_lost): nobody listens, open");
  EXPECT_EQ(dials, 10);
  dial_error = {Errc::cluster_mismatch, "it is 'shop'"};
  run(200ms);
  EXPECT_EQ(end_of(patient), "not_run (refused): it is 'shop'");
}

TEST_F(ExchangeTest, LeavesASilentNodeWithinThreeSeconds) {
  const auto sent = add(Repeat::if_not_run);
  run();
  is_silent = true;
  run(1'200ms);
  const auto held = add(Repeat::if_not_run);
  run(700ms);
  EXPECT_EQ(script.frames.size(), 1U) << "a new request waits for a sign of life";
  EXPECT_EQ(script.probes, 1);
  run(200ms);
  reply(2, 20);
  EXPECT_EQ(end_of(sent), "may_have_run (node_lost): the node at  gives no sign of life");
  EXPECT_EQ(end_of(held), "20");
}

TEST_F(ExchangeTest, DoesNotBlameTheNodeForItsOwnAbsence) {
  const auto call = add(Repeat::never);
  run();
  is_silent = true;
  run(600ms);
  now += 3s;
  run();
  EXPECT_EQ(end_of(call), "open");
}

TEST_F(ExchangeTest, AsksAnotherServerIfANodeCannotServe) {
  const AskError leaving{Kind::not_run, Outcome::stopped, "leaving"};
  const auto served = add(Repeat::never, "system/control");
  fail(1, leaving);
  reply(2, 20);
  EXPECT_EQ(end_of(served), "20");
  const auto unserved = add(Repeat::never, "system/control");
  fail(3, {Kind::refusal, Outcome::accepted, "not joined", Errc::unavailable});
  fail(4, leaving);
  EXPECT_EQ(end_of(unserved), leaving.text());
  // Only the code decides, and an actor is stopped for all nodes.
  const auto unknown = add(Repeat::never, "system/control");
  const auto stopped = add(Repeat::never);
  fail(5, {Kind::refusal, Outcome::accepted, "unavailable: no", Errc::not_found});
  fail(6, leaving);
  EXPECT_EQ(end_of(unknown) + end_of(stopped), "unavailable: no" + leaving.text());
  EXPECT_EQ(dials, 3);
  const auto alone = add(Repeat::never, "system/control");
  dial_error = {Errc::unavailable, "nobody listens"};
  fail(7, leaving);
  run();
  EXPECT_EQ(end_of(alone), leaving.text());
}

TEST_F(ExchangeTest, StaysWhileAMoveWouldCostAnotherRequestItsAnswer) {
  const auto plain = add(Repeat::if_not_run);
  const auto moving = add(Repeat::always, "system/batch/a");
  fail(2, {Kind::not_run, Outcome::no_such_actor, "too old"});
  run(1'100ms);
  reply(1, 10);
  EXPECT_EQ(end_of(plain) + end_of(moving), "10not_run (no_such_actor): too old");
  EXPECT_EQ(dials, 1);
}

TEST_F(ExchangeTest, KeepsTheRequestsOfAStreamOnTheirConnection) {
  add(Repeat::never);
  break_link();
  const auto pinned = add(Repeat::never);
  pinned->request.connection = 1;
  run();
  EXPECT_EQ(end_of(pinned), "not_run (node_lost): the connection broke");
}

class CheckingExchangeTest : public ExchangeTest {
 protected:
  CheckingExchangeTest() : ExchangeTest(true) {}
  void tell_condition(const std::string& code) {
    const node::control::HealthReply health{true, false, "", {{code, 0, ""}}};
    answer(RecordKind::reply, Exchange::check_number, base::to_wire_by_name(health));
  }
};

TEST_F(CheckingExchangeTest, SendsNoMessageToANodeThatIsOutOfItsCluster) {
  const auto call = add(Repeat::never);
  tell_condition("joining");
  tell_condition("leaving");  // a node that drains serves
  reply(1, 10);
  EXPECT_EQ(end_of(call), "10");
  EXPECT_EQ(dials, 2);
}

TEST_F(CheckingExchangeTest, LeavesAPausedNodeOnceThatCostsNoAnswer) {
  const auto plain = add(Repeat::if_not_run);
  const auto repeatable = add(Repeat::always);
  fail(Exchange::check_number, {Kind::not_run, Outcome::refused, "not with this key"});
  run(NodeCheck::interval);
  tell_condition("paused");
  const auto later = add(Repeat::never);
  const auto status = add(Repeat::never, "system/control");
  status->request.type = base::fnv1a("Status");
  reply(3, 3);
  EXPECT_EQ(dials, 1);
  reply(1, 1);
  tell_condition("store_slow");
  reply(4, 4);
  reply(5, 5);
  EXPECT_EQ(end_of(plain) + end_of(status) + end_of(repeatable) + end_of(later), "1345");
  EXPECT_EQ(dials, 2);
}

/// A node's transport that replies with each request's body. "mute" gets no answer, and it does not
/// know the names in system/.
class ConnectionTest : public ::testing::Test {
 protected:
  ConnectionTest() {
    sink.on_each_record = [this](const auto& from, transport::Lane lane, base::Record record) {
      base::ToName to;
      base::Request request;
      if (record.kind == RecordKind::to_name && record.take(to)) {
        name = base::as_text(record.content);
      } else if (record.take(request) && name != "mute") {
        const AskError unknown{Kind::not_run, Outcome::no_such_actor, ""};
        const base::Bytes body{record.content.begin(), record.content.end()};
        (void)from->send(
            lane, name.starts_with("system/")
                      ? answer_record(RecordKind::failure, request.number, base::to_wire(unknown))
                      : answer_record(RecordKind::reply, request.number, body));
      }
    };
    EXPECT_TRUE(node->start({.cluster = "shop", .id = {"n1", 5}}, sink).ok());
    connection = std::make_shared<Connection>(
        DialerOptions{.servers = {node->address()}, .name = "test"}, 100ms, clock);
  }
  void TearDown() override {
    connection->close();
    node->stop(0);
  }
  static Request echo(int value, const char* target = "echo") {
    return {.target = target, .body = base::to_wire(value), .timeout = 60s};
  }

  base::SteadyClock clock;
  std::string name;  ///< of the receiver that was named last
  transport::testing::RecordingSink sink;
  std::unique_ptr<transport::Transport> node =
      transport::make_zmq_transport({.listen = "tcp://127.0.0.1:0"}, clock);
  std::shared_ptr<Connection> connection;
};

TEST_F(ConnectionTest, GivesEachThreadAndCallbackItsAnswer) {
  std::atomic<int> right = 0;
  std::vector<std::jthread> threads;
  for (int first = 0; first < 800; first += 200) {
    threads.emplace_back([&, first] {
      for (int value = first; value < first + 200; value += 2) {
        std::promise<base::Bytes> called;
        auto body = called.get_future();
        connection->then(
            connection->start(echo(value)),
            [kept = std::make_shared<decltype(called)>(std::move(called))](Answer&& answer) {
              kept->set_value(answer.body);
            },
            value % 4 == 0);
        right += connection->ask(echo(value + 1)).body == base::to_wire(value + 1) ? 1 : 0;
        right += body.get() == base::to_wire(value) ? 1 : 0;
      }
    });
  }
  threads.clear();
  EXPECT_EQ(right, 800);
}

TEST_F(ConnectionTest, AChildOfACallbackTakesSignals) {
  const auto status = std::make_shared<std::promise<int>>();
  const auto start_child = [status](Answer&&) {
    // Not through a shell, which may clear the mask itself.
    std::array<std::string, 4> words{"grep", "-q", "^SigBlk:.0*$", "/proc/self/status"};
    const std::array<char*, 5> line{words[0].data(), words[1].data(), words[2].data(),
                                    words[3].data(), nullptr};
    pid_t child = 0;
    int code = -1;
    if (posix_spawnp(&child, "grep", nullptr, nullptr, line.data(), environ) == 0) {
      waitpid(child, &code, 0);
    }
    status->set_value(code);
  };
  auto ended = status->get_future();
  connection->then(connection->start(echo(1)), start_child, true);
  EXPECT_EQ(ended.get(), 0);
}

TEST_F(ConnectionTest, EndsAllCallsWhenACallbackClosesIt) {
  const SharedCall open = connection->start(echo(1, "mute"));
  std::stop_source stop;
  const SharedCall stopped = connection->start(echo(2, "mute"));
  const std::jthread stopper{[&] { stop.request_stop(); }};
  EXPECT_TRUE(connection->wait(*stopped, base::time_never, stop.get_token()));
  connection->then(
      connection->start(echo(3)), [kept = connection](Answer&&) { kept->close(); }, true);
  connection->wait(*open);
  EXPECT_EQ(open->answer.error.value_or(AskError{}).text(),
            "may_have_run (cancelled): the client was closed");
  EXPECT_EQ(connection->ask(echo(4)).error.value_or(AskError{}).kind, Kind::not_run);
}

TEST_F(ConnectionTest, SaysThatAClusterKeepsNoBatches) {
  ASSERT_FALSE(connection->ask(echo(1)).error);
  try {
    (void)PatientAsk{{connection, 1ms, 1h}, echo(1, "system/batch/a"), "no", false}.get<int>();
    ADD_FAILURE();
  } catch (const ClientError& error) {
    EXPECT_EQ(error.cause().code, Errc::version_mismatch) << error.what();
  }
}

}  // namespace
}  // namespace troupe::clients

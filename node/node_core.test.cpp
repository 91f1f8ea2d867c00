#include <gtest/gtest.h>

#include <string>

#include "actors/scheduler/step_scheduler.hpp"
#include "base/log.hpp"
#include "base/log_hook.hpp"
#include "node/node.hpp"
#include "transport/transport.hpp"

namespace troupe::node {
namespace {

/// Has news before its start() returns, as a real transport's thread can.
class EagerTransport final : public transport::Transport {
 public:
  base::Result<void> start(transport::Identity /*identity*/, transport::FrameSink& sink) override {
    sink.on_unreachable("tcp://n2:7400", {base::Errc::timed_out, "no answer"});
    return {};
  }
  [[nodiscard]] std::string address() const override { return "tcp://n1:7400"; }
  void connect(const std::string& /*address*/) override {}
  void disconnect(const base::NodeId& /*peer*/, const std::string& /*reason*/) override {}
  void set_roster(transport::Roster /*roster*/) override {}
  void set_keys(transport::Keys /*keys*/) override {}
  void rejoin(std::uint64_t /*incarnation*/) override {}
  void stop(std::uint32_t /*linger_ms*/) override {}
};

TEST(StartingNode, TakesEarlyNewsOfItsTransportForNoPause) {
  base::ManualClock clock;
  clock.advance(std::chrono::hours{20});  // the machine's uptime
  EagerTransport eager;
  actors::StepScheduler scheduler{base::Random{1}};
  base::Log::configure(base::LogLevel::info, base::LogFormat::text, "");
  std::string logged;
  {
    const LogHook hook{[&](const LogLine& line) { logged += line.text + "\n"; }};
    NodeParts parts{.clock = clock, .transport = eager, .scheduler = scheduler};
    parts.cluster.seeds = {"tcp://n1:7400", "tcp://n2:7400"};
    Node starting{Config{}, std::move(parts)};
    ASSERT_TRUE(starting.start().ok());
    starting.step();
  }
  EXPECT_NE(logged.find("cannot be reached"), std::string::npos) << logged;
  EXPECT_EQ(logged.find("stood still"), std::string::npos) << logged;
}

}  // namespace
}  // namespace troupe::node

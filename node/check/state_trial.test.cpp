#include "node/check/state_trial.hpp"

#include <gtest/gtest.h>

#include <map>
#include <stdexcept>

namespace troupe::node {
namespace {

struct TrialPoke {
  TROUPE_MESSAGE(TrialPoke)
};

struct TrialChild : actors::Actor {
  using Protocol = actors::Protocol<TrialPoke>;
  TrialChild() { ADD_FAILURE() << "a child has started"; }
  void on(const TrialPoke&) {}
};

/// Uses all that it can before on_start().
struct EagerOnTrial : actors::Actor {
  using Protocol = actors::Protocol<TrialPoke>;
  static constexpr int state_version = 2;

  EagerOnTrial() {
    if (key() == "broken") {
      throw std::runtime_error{"no such device"};
    }
    (void)spawn<TrialChild>({});
    (void)actors::ActorRef<Protocol>{self()}.tell(TrialPoke{});
    watch(other);
  }
  void on_upgrade(const actors::OldState& old) {
    amount = old.get<int>("cents");
    deliver(other, TrialPoke{});
    (void)other.tell(TrialPoke{});
    (void)publish("news", TrialPoke{});
  }
  void on_start() override { ADD_FAILURE() << "on_start() has run"; }
  void on(const TrialPoke&) { ADD_FAILURE() << "a handler has run"; }
  void on(const actors::Terminated&) { ADD_FAILURE() << "a handler has run"; }
  void on(const actors::Undelivered&) { ADD_FAILURE() << "a handler has run"; }

  actors::ActorRef<Protocol> other = find<Protocol>("other", key());
  int amount = 0;
  TROUPE_STATE(other, amount)
};

class StateTrials : public ::testing::Test {
 protected:
  StateTrials() { kinds_.host<EagerOnTrial>("a/*", {}).value(); }
  StateTrial::Verdict run(const std::string& name, const std::map<std::string, int>& fields) {
    return trial_.run(*kinds_.host_of(name), name, {.fields = base::to_wire(fields)});
  }

  Kinds kinds_;
  StateTrial trial_{kinds_};
};

TEST_F(StateTrials, RunTheUpgradeButNoHandler) {
  const std::string large(500'000, 'x');  // so that the sandbox is renewed
  for (int i = 0; i < 40; ++i) {
    const auto verdict = run("a/" + std::to_string(i), {{"cents", i + 1}, {large, 0}});
    ASSERT_EQ(verdict.refusal.value_or(""), "");
    ASSERT_TRUE(verdict.changes.is_converted());
  }
}

TEST_F(StateTrials, GoOnAfterAnException) {
  EXPECT_EQ(run("a/broken", {{"cents", 1}}).refusal, "no such device");
  EXPECT_NE(run("a/1", {}).refusal.value_or("").find("'cents'"), std::string::npos);
  EXPECT_FALSE(run("a/2", {{"cents", 1}}).refusal);
}

}  // namespace
}  // namespace troupe::node

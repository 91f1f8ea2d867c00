#pragma once

#include <gtest/gtest.h>

#include <deque>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/jobs/run_permit.hpp"

namespace troupe::actors::testing {

/// A tracker of runs without an actor system, whose senders the test plays.
class RunTest : public ::testing::Test {
 protected:
  using State = RunReport::State;

  void TearDown() override { requests().clear(); }

  /// Those that the tracker and its runners have sent.
  static std::deque<FakeOwner::Request>& requests() {
    static std::deque<FakeOwner::Request> sent;
    return sent;
  }
  /// Answers the oldest one, with a reply unless there is an error.
  static void answer(std::optional<AskError> error = {}) {
    const FakeOwner::Request first = std::move(requests().at(0));
    requests().pop_front();
    first.on_reply(error ? failure_envelope(*error)
                         : Envelope::of(BlockKind::reply, message_type<Done>, Done{}));
  }
  void advance(base::Duration time) {
    clock.advance(time);
    timers.run_due(clock.now());
  }
  /// `running` if the tracker does not answer at once.
  RunReport report_of(std::uint64_t run, std::uint64_t reply_bytes_max = 0) {
    sender.got.clear();
    tracker.await(run, {{&sender, {1}}, false, base::time_never}, reply_bytes_max);
    return sender.got.empty() ? RunReport{} : sender.got.back()->as<RunReport>();
  }
  State state_of(std::uint64_t run) { return report_of(run).state; }

  base::ManualClock clock;
  Timers timers;
  base::TransitBudget budget;
  FakeSink sender{"sender"};
  RunTracker tracker{
      clock,
      timers,
      {[](const std::function<void()>& function) { function(); },
       [](const AnyRef& to, Envelope message, base::Duration, OnReply on_reply) {
         requests().push_back({to.address().name, std::move(message), std::move(on_reply)});
       },
       &budget}};
  Runner runner{.tracker = &tracker, .host = &sender};
  JobOffer offer{.job = {}, .sender = {sender, {1}}, .attempt = 2, .receiver = "pool"};
};

}  // namespace troupe::actors::testing

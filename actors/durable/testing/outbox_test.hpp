#pragma once

#include <gtest/gtest.h>

#include "actors/durable/outbox.hpp"
#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors::testing {

/// An outbox whose receiver "b" the test plays.
class OutboxTest : public ::testing::Test {
 protected:
  [[nodiscard]] Outbox& outbox() { return owner.tables().get<Outbox>(); }
  void add(const DeliveryOptions& options = {}, bool is_job = false) {
    outbox().add(owner.find("b"), *coin(7), options, {true, true, is_job});
  }
  void deliver(const DeliveryOptions& options = {}, bool is_job = false) {
    owner.handle([&] { add(options, is_job); });
  }
  /// Lets a worker begin the job that was offered first. Returns whether the sender has agreed.
  bool begin_job() {
    const DeliverySerial job = owner.take_request().message->as<JobOffer>().job.key.serial();
    FakeSink& worker = owner.sink("worker");
    owner.handle([&] {
      outbox().permit({RunStep::Verb::begin, 5, job, owner.find("runner")},
                      {{&worker, {1}}, false, base::time_never});
    });
    return worker.got.back()->kind == BlockKind::reply;
  }
  /// Answers the sender's question about the run.
  void report(RunReport::State state, const std::string& why = {}) {
    owner.take_request().on_reply(
        Envelope::of(BlockKind::reply, message_type<RunReport>, RunReport{state, why}));
    owner.run_for({});
    std::erase_if(owner.requests, [](const FakeOwner::Request& request) {
      return request.to == "runner" && request.message->as<RunStep>().verb == RunStep::Verb::forget;
    });
  }
  /// The same when the actor is awake, and when it is read from the store.
  [[nodiscard]] OutboxStatus status() {
    WaitingWork awake{owner.time.wall_now()};
    outbox().describe(awake);
    WaitingWork asleep{owner.time.wall_now()};
    asleep.add(owner.disk.state);
    OutboxStatus row = awake.deliveries().at(0);
    EXPECT_EQ(asleep.deliveries().at(0).failures, row.failures);
    EXPECT_EQ(asleep.deliveries().at(0).failure, row.failure);
    return row;
  }

  FakeOwner owner;
};

}  // namespace troupe::actors::testing

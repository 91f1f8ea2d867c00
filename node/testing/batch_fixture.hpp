#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "node/testing/world.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node::testing {

/// Simulated nodes whose batches have no worker, so their jobs stay where they are.
class BatchFixture : public ::testing::Test {
 protected:
  explicit BatchFixture(std::vector<std::string> nodes = {"n1"})
      : world{1,
              {.seeds = std::move(nodes),
               .demo = false,
               .shares_store = true,
               .calendar = base::WallTime{std::chrono::years{57}}}} {}
  void SetUp() override { ASSERT_TRUE(world.start_all()); }

  template <class M>
  auto ask(const std::string& name, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{world.node(asked).find_any(name)};
    return world.finish(to.ask(message, std::chrono::seconds{30}));
  }
  template <class M>
  auto ask_batch(const std::string& id, const M& message) {
    return ask(control::batch_prefix + id, message);
  }
  template <class M>
  typename M::Reply ask_control(const M& message) {
    return ask(control::actor_name, message).value();
  }
  static control::PlanBatch jobs(std::size_t count, base::Duration delay = {}) {
    control::PlanBatch batch{"mail", "Run", {.delay = delay}};
    batch.part.messages.assign(count, base::Bytes{std::byte{0x80}});
    return batch;
  }
  void submit(const std::string& id, const control::PlanBatch& batch) {
    ASSERT_TRUE(ask_batch(id, batch).ok());
  }
  control::BatchStatus status(const std::string& id) {
    return ask_batch(id, control::ShowBatch{}).value();
  }
  /// Delayed batches: "erased" has no fields, "damaged" wrong ones, and "whole" three jobs.
  void store_bad_rows() {
    for (const char* id : {"damaged", "erased", "whole"}) {
      submit(id, jobs(3, std::chrono::hours{1}));
    }
    world.run_for(std::chrono::seconds{5});
    const auto table = world.states().connect();
    ASSERT_TRUE(table->set_fields("system/batch/erased", {}).ok());
    ASSERT_TRUE(table->set_fields("system/batch/damaged", base::to_wire(7)).ok());
  }

  harness::World world;
  std::string asked = "n1";
};

}  // namespace troupe::node::testing

#include "node/hosting/activator.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

using ActivatorTest = WithCatalog;

TEST_F(ActivatorTest, FailsWithoutTheKindOrTheStore) {
  EXPECT_EQ(activator.activate({.name = "x", .kind = "x"}).error().code, base::Errc::not_found);
  const OpenStates away = [] {
    return base::Result<base::StateStore*>{base::Error{base::Errc::unavailable, "it is away"}};
  };
  Activator without{{loop, system, kinds, hosted, names, router, claims, catalog, away}};
  EXPECT_EQ(without.activate({.name = "solo", .kind = "solo"}).error().context,
            "its state cannot be read: it is away");
}

TEST_F(ActivatorTest, ReportsTheEndAfterTheUsersHookEvenIfThatThrows) {
  std::string calls;
  const actors::ExitHook hook = [&](actors::ExitReason, const std::function<void()>&) {
    calls += "hook ";
    throw std::runtime_error{"in the hook"};
  };
  const Activator::OnExit report = [&](const auto&...) { calls += "report"; };
  kinds.host<Adder>("hooked", {.on_exit = hook}, &starts).value();
  system.stop(
      activator.activate({.name = "hooked", .kind = "hooked", .epoch = 1, .on_exit = &report})
          .value());
  run_for(50ms);
  EXPECT_EQ(calls, "hook report");
}

}  // namespace
}  // namespace troupe::node::lone

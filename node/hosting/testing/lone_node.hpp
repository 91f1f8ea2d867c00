#pragma once

#include <gtest/gtest.h>

#include <list>
#include <map>
#include <string>
#include <utility>

#include "actors/scheduler/step_scheduler.hpp"
#include "node/hosting.hpp"
#include "registry/names/store_state.hpp"
#include "store/testing/simulated_store.hpp"

namespace troupe::node::lone {

using namespace std::chrono_literals;

struct Quit {
  TROUPE_MESSAGE(Quit)
};
/// The reply is the stored number of these messages.
struct Add {
  using Reply = std::int64_t;
  std::int64_t after_ms = 0;
  TROUPE_MESSAGE(Add, after_ms)
};

class Adder : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Quit, Add>;
  static constexpr bool reentrant = true;
  explicit Adder(std::map<std::string, int>* starts) { ++(*starts)[name()]; }
  void on(const Quit&) { stop(); }
  actors::Task<std::int64_t> on(Add m) {
    co_await delay(std::chrono::milliseconds{m.after_ms});
    co_return ++sum_;
  }

 private:
  std::int64_t sum_ = 0;
  TROUPE_STATE(sum_)
};

/// All that node/hosting/ needs, without a transport: a cluster of one node with its stores in
/// memory. It hosts Adder as "solo", "job/*" and "solo/*".
class LoneNode : public ::testing::Test, private RouterListener {
 protected:
  virtual void on_event(const registry::Event& event) = 0;

  void SetUp() override {
    for (const std::string& kind : cluster.self().hosts) {
      kinds.host<Adder>(kind, {}, &starts).value();
    }
    carry_out(cluster.start(clock.now()));
    run_for(1s);
    ASSERT_TRUE(cluster.has_table());
    names.set_ready();
  }
  void TearDown() override {
    names.close();
    loop.clear();
    system.abandon();
    loop.clear();
  }

  /// Events follow in run_for().
  void carry_out(registry::Effects effects) { effects_.push_back(std::move(effects)); }
  Claims::Registry way_to_registry() {
    return {[this]() -> registry::Cluster& { return cluster; },
            [this](registry::Effects effects) { carry_out(std::move(effects)); },
            [this](auto done) { sync_waits.push_back(std::move(done)); }};
  }
  OpenStates open_states() {
    return [this] { return base::Result<base::StateStore*>{&states.store()}; };
  }
  actors::ActorRef<Adder> find(const std::string& name) {
    return actors::ActorRef<Adder>{names.ref(name)};
  }
  std::int64_t add(const std::string& name) {
    auto asked = find(name).ask(Add{}, 90ms);
    run_for(100ms);
    return asked.get().value_or(-1);
  }

  void run_for(base::Duration time) {
    for (const base::TimePoint end = clock.now() + time; clock.now() < end;) {
      clock.set(clock.now() + 1ms);
      if (cluster.next_tick() <= clock.now()) {
        carry_out(cluster.tick(clock.now()));
      }
      states.run_until(clock.now());
      system.timers().run_due(clock.now());
      loop.run();
      scheduler.run_until_idle(1'000'000);
      for (; !effects_.empty(); effects_.pop_front()) {
        apply(effects_.front());
      }
      if (!is_disk_away) {
        end_sync_waits(true);
      }
    }
  }
  void end_sync_waits(bool is_kept) {
    for (const auto& done : std::exchange(sync_waits, {})) {
      done(is_kept);
    }
  }

  const base::NodeId self{"n1", 1};
  std::map<std::string, int> starts;
  bool is_registry_away = false;
  bool is_disk_away = false;  ///< the registry answers, but is not synced
  std::list<std::function<void(bool)>> sync_waits;
  base::ManualClock clock;
  actors::StepScheduler scheduler{base::Random{1}};
  ClusterLoop loop;
  Kinds kinds;
  actors::ActorSystem system{{.node = self, .own_threads = false}, clock, scheduler};
  ClusterTasks tasks{loop, system};
  NameDirectory names{system.core()};
  Router router{system.core(), names, *this};
  store::testing::SimulatedDatabase database{base::Random{1}};
  store::testing::SimulatedStore states{database, clock, base::Random{1}};
  registry::Cluster cluster{
      {self, "tcp://n1:7400", {}, {"solo", "job/*", "solo/*"}}, {}, base::Random{1}};

 private:
  void apply(const registry::Effects& effects) {
    for (const registry::Event& event : effects.events) {
      on_event(event);
    }
    if (effects.store && !is_registry_away) {
      records_.apply(self, *effects.store);
      carry_out(cluster.on_store(records_.answer(self, *effects.store), clock.now()));
    }
  }

  void on_link_up(const base::NodeId&, const std::string&) override {}
  void on_link_lost(const base::NodeId&, bool) override {}
  void on_link_down(const base::NodeId&) override {}
  void on_cluster_message(const base::NodeId&, base::Bytes) override {}
  void on_unreachable(const std::string&, const base::Error&) override {}
  void on_own_address(const std::string&) override {}
  void on_stale(const transport::StaleRefusal&) override {}

  std::list<registry::Effects> effects_;
  registry::StoreState records_;
};

class FakeSupervision final : public Supervision {
 public:
  [[nodiscard]] bool is_stopped(const std::string&) const override { return next == Permit::never; }
  [[nodiscard]] bool supervises(const std::string&) const override {
    return verdict != Verdict::in_no_tree;
  }
  [[nodiscard]] Permit permit(const std::string&, std::uint64_t) override { return next; }
  void set_restart(const std::string&, actors::SpawnOptions&) override {}
  [[nodiscard]] bool may_end(const std::string&) override { return true; }
  Verdict on_exit(const std::string&, const actors::ExitReport&, Hold) override { return verdict; }

  Permit next = Permit::now;
  Verdict verdict = Verdict::in_no_tree;
};

/// The classes up to Locator, without trees.
class WithCatalog : public LoneNode {
 protected:
  WithCatalog() {
    hosted.add({cluster.self()});
    names.set_starter(locator);
  }
  void on_event(const registry::Event& event) override {
    if (const auto* start = std::get_if<registry::StartHere>(&event)) {
      if (!claims.on_granted(*start)) {
        catalog.receive(start->record);
        catalog.open(start->record);
      }
    } else if (const auto* stop = std::get_if<registry::StopHere>(&event)) {
      catalog.close(*stop);
    } else if (const auto* bound = std::get_if<registry::NameBound>(&event)) {
      locator.follow(bound->record);
      catalog.on_settled(bound->record);
    } else if (const auto* released = std::get_if<registry::NameReleased>(&event)) {
      locator.follow(released->record);
    } else if (const auto* done = std::get_if<registry::ClaimDone>(&event)) {
      claims.on_done(*done);
    }
  }

  HostedKinds hosted;
  FakeSupervision tree;
  Claims claims{way_to_registry(), system, hosted};
  const OpenStates own_states = open_states();
  const HostingParts parts{loop, system, kinds, hosted, names, router, claims, catalog, own_states};
  Activator activator{parts};
  Catalog catalog{parts, activator, tree, [] {}};
  Locator locator{parts, tree};
};

/// All classes, as a node joins them.
class WithHosting : public LoneNode {
 protected:
  using Order = actors::Names::Order;

  void SetUp() override {
    LoneNode::SetUp();
    hosting.on_members(cluster.members());
    hosting.on_ready();
  }
  void on_event(const registry::Event& event) override { hosting.on_event(event); }
  void give(Order order, const std::string& name) {
    hosting.give_command(order, name, [this] { ++recorded; });
  }
  [[nodiscard]] bool runs(const std::string& name) const {
    return static_cast<bool>(names.holder_here(name));
  }

  /// The steps of NodeDrain::drain() before it tells the cluster.
  void drain(base::Duration time) { tasks.spawn(drain_slots(time)); }
  Task<> drain_slots(base::Duration time) {
    hosting.drainer().course().enter(DrainPhase::announced);
    Drainer& slots = hosting.begin_drain(time);
    if (co_await slots.await_turn()) {
      co_await slots.finish_handlers();
      co_await slots.finish_jobs_and_mail();
      co_await slots.finish_crews();
    }
    hosting.begin_handover();
    may_leave = true;
  }

  bool may_leave = false;
  int recorded = 0;
  Crews crews{system, kinds};
  Hosting hosting{
      {loop, system, kinds, names, router, crews, way_to_registry(), open_states(), [] {}}};
};

}  // namespace troupe::node::lone

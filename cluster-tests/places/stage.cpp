#include "cluster-tests/places/stage.hpp"

#include <gtest/gtest.h>

#include <array>
#include <bit>

#include "base/log.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/node_core.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::places {

namespace {

using namespace std::chrono_literals;

harness::WorldOptions world_for(Places place) {
  harness::WorldOptions options{.seeds = {"n1", "n2"}, .demo = false, .shares_store = true};
  if ((place & moving) != 0) {
    options.seeds.emplace_back("n3");
  }
  return options;
}

std::string name_of(Places place) {
  constexpr std::array kinds{"spawned", "singleton", "awake", "asleep", "moving", "pool", "crowd"};
  return kinds.at(static_cast<std::size_t>(std::countr_zero(place)) / 2) +
         std::string{(place & here) != 0 ? " here" : " there"};
}

}  // namespace

Stage::Stage(std::uint64_t seed, Places place, const actors::SpawnOptions& options)
    : world(seed, world_for(place)), other_node((place & here) != 0 ? "n1" : "n2"), place_(place) {
  world.prepare = [this, options](node::Node& node) { host(node, options); };
  TROUPE_CHECK(world.start_all(), world.differences());
  Script* const script = this;
  observer = world.node("n1").system().spawn<Puppet>({}, script, std::string{"observer"}).value();
  stored_observer = find("n1/observer");
  if ((place & spawned) != 0) {
    spawn_other(options);
  } else if ((place & moving) != 0) {
    find_moving_other();
  } else if ((place & crowd) != 0) {
    find_crowd();
  } else {
    other_name = (place & stored) != 0 ? "other/1" : "other";
    other = find(other_name);
    in(other, nothing);
  }
  if ((place & asleep) != 0) {
    let_sleep();
  }
}

Stage::~Stage() {
  on_start = on_stop = nullptr;
  on_terminated = nullptr;
}

void Stage::host(node::Node& node, actors::SpawnOptions options) {
  Script* const script = this;
  const std::string own = node.id().name;
  node.host<StoredPuppet>(own + "/*", {.idle = idle}, script, own);
  // A tree, for the scenarios that start it.
  if (own == "n1") {
    node.host<Puppet>("top", {.strategy = actors::Strategy::one_for_all, .restarts_subtree = true},
                      script, std::string{"top"});
    node.host<Puppet>("top/*", {}, script, std::string{"branch"});
  }
  if (own == other_node) {
    node.host<Puppet>("top/second/leaf", {}, script, std::string{"leaf"});
  }
  if (own != other_node && (own == "n1" || own == "n2") && (place_ & crowd) == 0) {
    return;
  }
  if ((place_ & stored) != 0) {
    options.idle = options.idle == actors::SpawnOptions::idle_default ? idle : options.idle;
    node.host<StoredPuppet>("other/*", options, script, std::string{"other"});
  } else {
    options.workers = (place_ & crowd) != 0 ? 3 : (place_ & pool) != 0 ? 1 : 0;
    node.host<Puppet>((place_ & crowd) != 0 ? "other/*" : "other", options, script,
                      std::string{"other"});
  }
}

void Stage::spawn_other(const actors::SpawnOptions& options) {
  Script* const script = this;
  const Ref at_home =
      world.node(other_node).system().spawn<Puppet>(options, script, std::string{"other"}).value();
  in(
      find("n1/courier", other_node),
      [this](Puppet& courier) {
        other = courier.given;
        courier.stop();
      },
      at_home);
}

void Stage::find_moving_other() {
  std::string node;
  for (int key = 1; node != "n3"; ++key) {
    other_name = "other/" + std::to_string(key);
    other = find(other_name);
    in(other, [&node](Puppet& puppet) {
      node = puppet.system().node().name;
      if (node != "n3") {
        puppet.stop();
      }
    });
  }
  bool has_ended = false;
  on_stop = [&has_ended](Puppet& /*puppet*/) { has_ended = true; };
  world.leave("n3");
  TROUPE_CHECK(world.run_until([&] { return has_ended; }, 10s), "the actor does not move");
  on_stop = nullptr;
}

void Stage::find_crowd() {
  const node::Hosting& wanted = world.node(other_node).core().hosting();
  const auto is_there = [](const auto& status) { return status && status->actor != 0; };
  for (int key = 1; key == 1 || !is_there(wanted.status(other_name)); ++key) {
    other_name = "other/" + std::to_string(key);
    other = find(other_name);
    in(other, nothing);
  }
}

void Stage::begin_move() {
  world.start("n4");
  TROUPE_CHECK(world.run_until([this] { return world.has_converged(); }, 10s), world.differences());
  world.leave(other_node);
}

Do Stage::step(Step function, const actors::AnyRef& given) {
  steps.push_back(std::move(function));
  return {steps.size() - 1, given};
}

DoAwaiting Stage::awaiting(CoStep function, const actors::AnyRef& given) {
  co_steps.push_back(std::move(function));
  return {co_steps.size() - 1, given};
}

DoAwaiting Stage::nap(base::Duration time) {
  return awaiting([time](Puppet& /*puppet*/) -> actors::Task<> { co_await Puppet::delay(time); });
}

Step Stage::saying(std::string word) {
  return [this, word = std::move(word)](Puppet& /*puppet*/) { note(word); };
}

void Stage::in(const Ref& puppet, Step function, const actors::AnyRef& given) {
  if (const auto done = world.finish(puppet.ask(step(std::move(function), given))); !done.ok()) {
    note(text_of(done.error()));
  }
}

void Stage::note_why() {
  namespace control = node::control;
  const auto service = world.node("n1").find<actors::Protocol<control::Why>>(control::actor_name);
  const auto why = world.finish(service.ask(control::Why{.name = other_name}));
  note("why:" + (why.ok() ? why->state : why.error().text()));
}

Ref Stage::find(const std::string& name, const std::string& node) {
  return world.node(node).find<PuppetProtocol>(name);
}

Ref Stage::self_of(const Ref& puppet) {
  return Ref{world.finish(puppet.ask(Reflect{})).value()};
}

std::string Stage::text_of(const actors::AskError& error) {
  using Kind = actors::AskError::Kind;
  return error.kind == Kind::refusal   ? "refusal"
         : error.kind == Kind::not_run ? "not_run"
                                       : "may_have_run";
}

void check(const Row& row, const std::function<void(Stage&)>& scenario) {
  for (const std::uint64_t seed : harness::seeds(1)) {
    for (Places left = row.places; left != 0; left &= left - 1) {
      const Places place = left & -left;
      std::string_view expected = row.seen;
      for (const Exception& exception : row.but) {
        expected = (exception.places & place) != 0 ? exception.seen : expected;
      }
      Stage stage{seed, place, row.options};
      scenario(stage);
      stage.run(500ms);
      stage.world.check_ledgers();
      for (const std::string& problem : stage.world.problems()) {
        stage.note(problem);
      }
      if (stage.seen != expected) {
        ADD_FAILURE() << name_of(place) << ": \"" << stage.seen << "\", and not \"" << expected
                      << "\"; TROUPE_SEED=" << seed;
      }
    }
  }
}

}  // namespace troupe::places

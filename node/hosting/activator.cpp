#include "node/hosting/activator.hpp"

#include "actors/cell/actor_cell.hpp"
#include "node/hosting/pools.hpp"
#include "node/routing/options_codec.hpp"

namespace troupe::node {

using base::Errc;
using base::Error;

base::Result<actors::AnyRef> Activator::activate(const Order& order) {
  auto actor = order.own != nullptr ? base::Result<OwnActor>{*order.own} : actor_of_kind(order);
  if (!actor.ok()) {
    return actor.error();
  }
  actors::SpawnOptions& options = actor->options;
  options.name = order.name;
  options.epoch = order.epoch;
  if (!order.may_sleep) {
    options.idle = base::Duration::max();
  }
  if (actor->type->state != nullptr) {
    const auto store = states_();
    if (!store.ok()) {
      return Error{store.error().code, "its state cannot be read: " + store.error().context};
    }
    options.store = store.value();
  }
  options.on_exit = exit_hook(order, std::move(options.on_exit));
  if (order.has_successor && !options.on_left) {
    options.on_left = router_.to_successor(order.name);
  }
  if (order.adjust) {
    order.adjust(options);
  }
  if (order.own == nullptr && options.workers > 0) {
    return spawn_pool(system_, *kinds_.find(order.kind), std::move(options), hosted_, router_);
  }
  return system_.spawn_any(*actor->type, std::move(actor->factory), std::move(options), nullptr);
}

base::Result<OwnActor> Activator::actor_of_kind(const Order& order) const {
  const auto kind = kinds_.find(order.kind);
  if (kind == nullptr) {
    return Error{Errc::not_found, system_.node().name + " does not host '" + order.kind + "'"};
  }
  auto factory = kind->prepare(order.args);
  if (!factory.ok()) {
    return Error{Errc::invalid_argument,
                 "arguments of kind '" + order.kind + "': " + factory.error().context};
  }
  auto options = order.options.empty() ? base::Result<actors::SpawnOptions>{kind->options}
                                       : decode_options(order.options);
  if (!options.ok()) {
    return options.error();
  }
  return OwnActor{kind->counted_type, std::move(factory).value(), std::move(options).value()};
}

actors::ExitHook Activator::exit_hook(const Order& order, actors::ExitHook users) {
  return [&loop = loop_, on_exit = order.on_exit, users = std::move(users)](
             actors::ExitReason reason, const std::function<void()>& proceed) {
    const auto report = [&loop, on_exit, proceed,
                         exit = actors::ActorCell::current()->exit_report()] {
      loop.post([on_exit, exit, proceed] { on_exit(exit, proceed); });
    };
    try {
      users ? users(reason, report) : report();
    } catch (...) {
      report();
      throw;
    }
  };
}

}  // namespace troupe::node

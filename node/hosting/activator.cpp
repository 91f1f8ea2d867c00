#include "node/hosting/activator.hpp"

#include "actors/activation.hpp"
#include "node/hosting/pools.hpp"
#include "node/routing/options_codec.hpp"

namespace troupe::node {

using base::Errc;
using base::Error;

base::Result<actors::AnyRef> Activator::activate(const Request& request) {
  auto actor =
      request.own != nullptr ? base::Result<OwnActor>{*request.own} : actor_of_kind(request);
  TROUPE_RETURN_IF_ERROR(actor);
  actors::SpawnOptions& options = actor->options;
  options.name = request.name;
  options.epoch = request.epoch;
  if (!request.may_sleep) {
    options.idle = base::Duration::max();
  }
  if (actor->type->state != nullptr) {
    const auto store = states_();
    if (!store.ok()) {
      return Error{store.error().code, "its state cannot be read: " + store.error().context};
    }
    options.store = store.value();
  }
  options.on_exit = exit_hook(request, std::move(options.on_exit));
  if (request.has_successor && !options.on_left) {
    options.on_left =
        options.workers > 0 ? router_.to_successor(request.name) : router_.to_own_successor();
  }
  if (request.adjust) {
    request.adjust(options);
  }
  const auto kind = request.own == nullptr ? kinds_.find(request.kind) : nullptr;
  if (kind != nullptr && options.workers > 0) {
    return spawn_pool(system_, *kind, std::move(options), hosted_, router_);
  }
  if (kind != nullptr && kind->shared_maker != nullptr) {
    return system_.spawn_any(*actor->type, kind->shared_maker(), std::move(options), nullptr);
  }
  return system_.spawn_any(*actor->type, std::move(actor->factory), std::move(options), nullptr);
}

base::Result<OwnActor> Activator::actor_of_kind(const Request& request) const {
  const auto kind = kinds_.find(request.kind);
  if (kind == nullptr) {
    return Error{Errc::not_found, system_.node().name + " does not host '" + request.kind + "'"};
  }
  auto factory = kind->prepare(request.args);
  if (!factory.ok()) {
    return Error{Errc::invalid_argument,
                 "arguments of kind '" + request.kind + "': " + factory.error().context};
  }
  auto options = request.options.empty() ? base::Result<actors::SpawnOptions>{kind->options}
                                         : decode_options(request.options);
  TROUPE_RETURN_IF_ERROR(options);
  return OwnActor{kind->counted_type, std::move(factory).value(), std::move(options).value()};
}

actors::ExitHook Activator::exit_hook(const Request& request, actors::ExitHook users) {
  const auto report_for = [on_exit = request.on_exit](const auto& proceed) {
    const auto ended = actors::Activation::current();
    return [on_exit, proceed, name = std::string{ended.status().name}, exit = ended.exit_report()] {
      (*on_exit)(name, exit, proceed);
    };
  };
  if (!users) {  // small enough to need no memory of its own
    return [&loop = loop_, report_for](actors::ExitReason, const auto& proceed) {
      loop.post(report_for(proceed));
    };
  }
  return [&loop = loop_, report_for, users = std::move(users)](actors::ExitReason reason,
                                                               const auto& proceed) {
    const auto report = [&loop, work = report_for(proceed)] { loop.post(work); };
    try {
      users(reason, report);
    } catch (...) {
      report();
      throw;
    }
  };
}

}  // namespace troupe::node

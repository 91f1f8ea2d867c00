#include "actors/system/activations.hpp"

#include <functional>
#include <string>
#include <utility>

namespace troupe::actors {

Activations::Key Activations::key_of(const base::NodeId& node, base::ActorId actor) {
  return {actor.value, node.incarnation, std::hash<std::string>{}(node.name)};
}

AnyRef Activations::ref(MessageSink& actual, ActorAddress address, RefResolver& resolver) {
  const Key key = key_of(address.node, address.actor);
  // Before the lock, because a name may drop messages, and so references, under its own.
  const AnyRef by_name = resolver.ref_for({.node = {}, .actor = {}, .name = address.name});
  ActivationSink* sink = nullptr;
  {
    const base::MutexLock lock{mutex_};
    if (const auto found = sinks_.find(key); found != sinks_.end() && found->second->try_hold()) {
      sink = found->second;
    } else {
      sink = new ActivationSink{shared_from_this(), actual, std::move(address), by_name};
      sink->is_stopped_ = stops_.contains(key);
      sinks_[key] = sink;
    }
  }
  AnyRef made{*sink, sink->address_.actor};
  sink->let_go();
  return made;
}

void Activations::note_stop(const base::NodeId& node, base::ActorId actor) {
  const Key key = key_of(node, actor);
  const base::MutexLock lock{mutex_};
  if (const auto found = sinks_.find(key); found != sinks_.end()) {
    found->second->is_stopped_ = true;
  }
  if (const auto [stop, is_new] = stops_.insert(key); is_new) {
    stops_by_age_.push_back(stop);
  }
  if (stops_.size() > stops_max) {
    stops_.erase(stops_by_age_.front());
    stops_by_age_.pop_front();
  }
}

void Activations::forget(const ActivationSink& sink) {
  const base::MutexLock lock{mutex_};
  // Another thread may have made the next sink since this one has lost its last reference.
  const auto found = sinks_.find(key_of(sink.address_.node, sink.address_.actor));
  if (found != sinks_.end() && found->second == &sink) {
    sinks_.erase(found);
  }
}

void Activations::close() {
  const base::MutexLock lock{mutex_};
  for (const auto& [key, sink] : sinks_) {
    sink->orphan();
  }
  stops_by_age_.clear();
  stops_.clear();
}

}  // namespace troupe::actors

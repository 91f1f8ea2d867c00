#pragma once

#include <functional>
#include <string>

#include "actors/actor_system.hpp"

namespace troupe::node {

struct Collector {
  std::string service;
  /// Sends a request of OTLP in JSON, and returns its HTTP status. Blocks.
  std::function<base::Result<int>(const std::string& json)> post;
};

/// Adds the usual path for traces to a URL without one.
[[nodiscard]] std::string traces_url(const std::string& url);

/// Starts an actor with a thread of its own, which sends the spans of the system to the collector.
/// While that cannot be reached, they wait in the SpanBook. Start it before other actors, so that
/// it stops after them.
void export_spans(actors::ActorSystem& system, Collector collector);

}  // namespace troupe::node

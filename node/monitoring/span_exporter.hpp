#pragma once

#include <cstdint>

#include "actors/actor_system.hpp"
#include "node/monitoring/otlp_settings.hpp"

namespace troupe::node {

/// If these settings or the variables OTEL_* name a collector, starts an actor with a thread of its
/// own, which sends it the spans of the system. While the collector is away or asks for a pause,
/// they wait in the SpanBuffer. Start it before other actors, so that it stops after them.
void export_spans(actors::ActorSystem& system, OtlpSettings own, std::uint64_t seed);

}  // namespace troupe::node

#include "node/migration/drain_phase.hpp"

#include "base/check.hpp"

namespace troupe::node {

bool may_follow(DrainPhase present, DrainPhase next) {
  switch (next) {
    case DrainPhase::none: return false;
    case DrainPhase::announced: return present == DrainPhase::none;
    // Hosting can also drain without a NodeDrain around it.
    case DrainPhase::turn: return present <= DrainPhase::announced;
    case DrainPhase::handlers: return present == DrainPhase::turn;
    case DrainPhase::jobs: return present == DrainPhase::handlers;
    case DrainPhase::crews: return present == DrainPhase::jobs;
    // No slot goes while a handler or a worker may need a kind that only this node hosts (G12).
    case DrainPhase::handover: return present == DrainPhase::turn || present == DrainPhase::crews;
    case DrainPhase::answers: return present == DrainPhase::handover;
    case DrainPhase::clients: return present == DrainPhase::answers;
    // The time may run out in each phase, and the cluster may declare the node down.
    case DrainPhase::departure: return present != DrainPhase::none && present < next;
    case DrainPhase::left: return present == DrainPhase::departure;
  }
  return false;
}

void DrainCourse::enter(DrainPhase next) {
  TROUPE_CHECK(may_follow(phase_, next), "a drain takes its phases in their order");
  phase_ = next;
}

}  // namespace troupe::node

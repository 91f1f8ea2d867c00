#include "node/migration/open_handlers.hpp"

namespace troupe::node {

// Not inline: without optimisation, GCC would emit it into programs that do not link the node.
Task<> OpenHandlers::wait(base::TimePoint deadline) const {
  for (const auto ends = ends_; const auto& [name, end] : ends) {
    co_await end.second.wait(deadline);
  }
}

}  // namespace troupe::node

#pragma once

#include "node/hosting/testing/lone_node.hpp"
#include "node/sleep/wake_pacer.hpp"

namespace troupe::node::lone {

/// A node with a bound of 100 MB, in which each actor takes one.
class BoundedNode : public WithCatalog, private MemoryMeter {
 protected:
  void SetUp() override {
    WithCatalog::SetUp();
    evictor.start();
  }
  [[nodiscard]] bool runs(int job) const {
    return static_cast<bool>(names.holder_here("job/" + std::to_string(job)));
  }
  actors::Ask<std::int64_t> ask(int job, Add message = {}, base::Duration timeout = 20s) {
    return find("job/" + std::to_string(job)).ask(message, timeout);
  }

  std::uint64_t other_megabytes = 0;
  std::uint64_t actor_bytes = std::uint64_t{1} << 20U;
  bool is_bound_default = false;  ///< it is then 80 % of a limit
  Evictor evictor{parts, this};
  WakePacer pacer{parts, evictor};

 private:
  [[nodiscard]] std::uint64_t bound() const override { return std::uint64_t{100} << 20U; }
  [[nodiscard]] std::uint64_t limit() const override {
    return is_bound_default ? bound() / 4 * 5 : 0;
  }
  std::uint64_t used() override {
    return (other_megabytes << 20U) + (system.actor_count() * actor_bytes);
  }
};

}  // namespace troupe::node::lone

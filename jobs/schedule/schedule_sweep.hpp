#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/clock.hpp"
#include "base/state_store.hpp"

namespace troupe::node {

/// Finds the schedules that a wrong clock has planned. They sleep until a time that may be years
/// away, so nothing else would wake them.
///
/// It reads the stored schedules only when a wrong clock may have gone: after the members have
/// changed, or this node's clock was set back. Owned by the cluster thread. It repeats a sweep that
/// has failed or found a schedule.
class ScheduleSweep {
 public:
  using Page = base::Result<base::StateStore::Page>;
  struct Host {
    /// Answers with take().
    std::function<void(base::StateStore::PageQuery)> list;
    /// Sends LookAtSchedule to the actor with this name.
    std::function<void(const std::string&)> wake;
  };
  /// Members change in bursts, and their names move meanwhile.
  static constexpr base::Duration delay = std::chrono::seconds{10};
  static constexpr base::Duration repeat_delay = std::chrono::minutes{1};

  ScheduleSweep(const base::Clock& clock, Host host);

  /// Call it about once a second. `members_version` is above 0, and grows with each change.
  void tick(std::uint64_t members_version);
  void take(const Page& page);

 private:
  void plan_in(base::Duration time);
  void read_after(const std::string& name);

  const base::Clock& clock_;
  const Host host_;
  std::uint64_t members_version_ = 0;
  /// The wall time at which the steady clock began: its highest value since the last step back.
  base::WallTime origin_ = base::WallTime::min();
  base::TimePoint due_ = base::time_never;
  bool is_reading_ = false;
};

}  // namespace troupe::node

#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/patterns/watchdog.hpp"
#include "base/clock.hpp"
#include "base/state_store.hpp"
#include "protocol/control_protocol.hpp"
#include "registry/store.hpp"

namespace troupe::node {

/// The names are those that users see. The first one that a node has is its reason.
enum class ConditionCode : std::uint8_t {
  hanging,
  leaving,
  joining,
  paused,
  store_failing,
  workers_stuck,
  store_damaged,
  names_down,  ///< it stays ready: the fault is the name's, and the node's other actors work
  store_slow,
  pinned,
  jobs_stuck,
  overloaded,
  old_snapshot,
  quarantine,
  starts_failing,  ///< it stays ready: all nodes have this if a name or a service is at fault
  crashing,
  process_shortage,
  old_member,  ///< a member stays ready, because the old node has no link to it
  split,       ///< the registry ends the side that has to give way, and the other goes on serving
  foreign_seed,
  store_distant,
  unsteady,
  commits_lost,
  keys_ignored,     ///< it stays ready, because all nodes may read the same folder
  link_breaking,    ///< it stays ready, because a bad network gives this to all nodes at once
  work_unreadable,  ///< it stays ready: all nodes run that program, and its other work goes on
};

/// What the parts of a node report. An empty text means that all is well.
struct Symptoms {
  /// The conditions that a part has judged and worded itself.
  std::map<ConditionCode, std::string> texts{};
  bool is_leaving = false;
  std::string pause{};
  base::TimePoint paused_since = base::time_never;
  base::StateStore::Health store{};
  std::vector<actors::BusyActor> busy{};
  std::uint32_t workers = 0;
  /// The cluster thread sets it each second. time_never: that thread is not meant to run.
  base::TimePoint heartbeat = base::time_never;
  std::size_t left_threads = 0;  ///< see RunTracker::leave_thread()
  std::string overload{};        ///< see Overload::text()
  /// Since then it has been at its bound of memory, and no actor could sleep.
  base::TimePoint stuck_since = base::time_never;
  /// See WorkCounters::quarantined().
  std::map<std::string, std::vector<std::string>> quarantined{};
  std::string shortage{};  ///< see RunTracker::shortage()
};

/// Empty once the loss is a day old, which is long enough for every shift to see it.
[[nodiscard]] std::string lost_commits_text(const registry::LostCommits& lost, base::WallTime now);

/// What keeps a node from doing all its work, at one moment. Commands, probes, metrics and the log
/// all show this list, and judge nothing themselves.
class Conditions {
 public:
  using Code = ConditionCode;
  struct Condition {
    base::TimePoint since{};
    std::string text{};
    bool ends_readiness = false;
  };

  static constexpr base::Duration slow_after = std::chrono::seconds{1};
  /// For a request to the store, for the cluster thread, and for all workers together.
  static constexpr base::Duration failing_after = std::chrono::seconds{10};
  /// Longer, because a restart would cut off handlers that only compute for long.
  static constexpr base::Duration workers_hang_after = std::chrono::minutes{1};
  /// Longer than a peak of memory lasts, because all nodes may have it at once.
  static constexpr base::Duration stuck_unready_after = std::chrono::seconds{30};

  Conditions() = default;
  /// A condition that `before` has, too, keeps its beginning.
  Conditions(const Symptoms& symptoms, base::TimePoint now, const Conditions& before);

  void log_changes(const Conditions& before) const;

  [[nodiscard]] control::HealthReply health() const;
  /// The code of the first condition for which the node is not ready, or empty.
  [[nodiscard]] std::string_view obstacle() const;
  /// Null unless the node has this condition.
  [[nodiscard]] const Condition* find(Code code) const;
  /// 0 unless the node has this condition.
  [[nodiscard]] base::Duration duration_of(Code code) const;
  /// Every code, and whether the node has it.
  [[nodiscard]] std::map<std::string, bool> by_code() const;

 private:
  void add(Code code, Condition condition);
  void add_store(const base::StateStore::Health& store);
  void add_left_threads(std::size_t count);
  void add_quarantine(const std::map<std::string, std::vector<std::string>>& sites_by_pool);
  void add_workers(const Symptoms& symptoms);

  base::TimePoint now_{};
  std::map<Code, Condition> present_;
};

}  // namespace troupe::node

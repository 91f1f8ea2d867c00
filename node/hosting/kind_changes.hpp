#pragma once

#include <map>
#include <set>
#include <string>

#include "node/hosting/tree_supervisor.hpp"

namespace troupe::node {

/// Follows a program that hosts a name by another kind than before: by a pattern in place of the
/// name itself or of a narrower pattern, or the other way round. The name keeps its state, and it
/// stays started.
///
/// The narrowest kind hosts a name, so a new one takes its names at once. One that no member hosts
/// any more may only be restarting, and the pattern may have another class. So it keeps its names
/// for `absence_max`, unless one of its nodes has come back without it. Owned by the cluster
/// thread.
class KindChanges : private HostingParts {
 public:
  static constexpr base::Duration absence_max = std::chrono::seconds{30};

  KindChanges(const HostingParts& parts, TreeSupervisor& trees)
      : HostingParts(parts), trees_(trees) {}

  /// The members have changed, or the node knows the names of its cluster now.
  void poll_soon();
  void on_record(const registry::Record& record);

 private:
  void poll();
  void poll_later();
  void take_names(const std::string& kind);
  [[nodiscard]] bool is_removed(const std::string& kind, const std::string& pattern);
  void give_names(const std::string& kind, const std::string& pattern);
  void move_starts(const std::string& kind, const std::string& pattern);
  void move_starts_out_of(const registry::Record& slot);
  void move_start(const std::string& name, const NameLocation& from, const NameLocation& to);

  TreeSupervisor& trees_;
  std::set<std::string> nested_;  ///< the kinds with a host that lie within a pattern
  std::map<std::string, std::set<std::string>> former_hosts_;  ///< of each kind, by their names
  std::map<std::string, base::TimePoint> absent_since_;
  std::set<std::string> removed_;
  std::set<std::string> moving_;  ///< names whose start is being recorded elsewhere
  std::uint64_t highest_epoch_ = 0;
  bool will_poll_ = false;
  bool will_poll_later_ = false;
};

}  // namespace troupe::node

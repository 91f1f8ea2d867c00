#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "node/hosting/name_commands.hpp"

namespace troupe::node {

/// Finds the started names that have not run for a minute, and says what they wait for.
///
/// A node reports the names that it holds. The leader also reports those of which the registry
/// shows that they cannot run. Owned by the cluster thread.
class DownNames : private HostingParts {
 public:
  static constexpr base::Duration down_after = std::chrono::minutes{1};
  /// So many names have their causes in the text. It counts the others.
  static constexpr std::size_t named_max = 20;

  DownNames(const HostingParts& parts, TreeSupervisor& trees, NameCommands& commands)
      : HostingParts(parts), trees_(trees), commands_(commands) {}

  /// Empty if all is well. Call it each second: from time to time it polls all started names.
  [[nodiscard]] std::string report();
  /// What keeps a started name from beginning. Empty if it runs, is not started, or has only its
  /// own start ahead.
  [[nodiscard]] std::string obstacle_of(const std::string& name);
  /// Whether the name is to run always. That includes one that its tree has given up.
  [[nodiscard]] bool is_started(const std::string& name) const;

 private:
  struct Down {
    base::TimePoint since{};
    /// Since then this node knows that the name is down. Before, its last holder may have known.
    base::TimePoint known_since = base::time_never;
    bool is_reported_here = false;
    std::string cause{};
  };
  using Downs = std::map<std::string, Down>;

  void poll();
  void check(const std::string& name, const Downs& before);
  void probe(const std::string& name, base::ActorId actor);
  void note_down(const std::string& name, const Downs& before, std::string cause, bool is_own);
  [[nodiscard]] std::string obstacle_of_started(const std::string& name);
  [[nodiscard]] std::string own_obstacle_of(const std::string& name) const;

  TreeSupervisor& trees_;
  NameCommands& commands_;
  Downs down_;
  std::map<std::string, base::ActorId> probed_;  ///< they have not answered yet
  base::TimePoint polls_at_{};
  bool is_leader_ = false;
};

}  // namespace troupe::node

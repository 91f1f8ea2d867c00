#pragma once

#include <cstdint>
#include <string>

#include "actors/rules/exit_report.hpp"
#include "actors/spawn_options.hpp"

namespace troupe::node {

/// All that Catalog and Locator know of trees. TreeSupervisor implements it.
///
/// is_stopped() is thread-safe. The others belong to the cluster thread.
class Supervision {
 public:
  enum class Permit : std::uint8_t {
    now,
    later,  ///< the tree starts it when its order has come
    never,
  };
  enum class Verdict : std::uint8_t { in_no_tree, goes_on, given_up, gone };
  struct Hold {
    std::uint64_t epoch = 0;
    bool moves = false;  ///< the actor has ended so that the next holder goes on with it
  };

  virtual ~Supervision() = default;

  /// Whether no message may start the name: it or one above it was stopped, or it was given up.
  [[nodiscard]] virtual bool is_stopped(const std::string& name) const = 0;
  /// Whether the name was started in a tree.
  [[nodiscard]] virtual bool supervises(const std::string& name) const = 0;
  /// Whether the holder with this epoch may start the actor. After `now` it has to.
  [[nodiscard]] virtual Permit permit(const std::string& name, std::uint64_t epoch) = 0;
  /// How an actor is restarted depends on the name above it.
  virtual void set_restart(const std::string& name, actors::SpawnOptions& options) = 0;
  /// False while later names of its tree have to end first. A drain then asks again.
  [[nodiscard]] virtual bool may_end(const std::string& name) = 0;
  virtual Verdict on_exit(const std::string& name, const actors::ExitReport& exit, Hold hold) = 0;
};

}  // namespace troupe::node

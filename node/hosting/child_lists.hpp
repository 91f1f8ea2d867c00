#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/hosting/catalog.hpp"
#include "registry/tree.hpp"

namespace troupe::node {

/// Tells the trees which children the parents on this node start, and in which order. So the
/// program decides a tree, and not what an earlier version has stored.
///
/// A child that its parent does not start, and that no node hosts, holds up nobody. It is forgotten
/// if an earlier on_start() has started it. Any other is only passed over, because nothing would
/// start it again. No state is deleted. Owned by the cluster thread.
class ChildLists : private HostingParts {
 public:
  /// So long a child may lack a host before it is passed over. Nodes that start together have met
  /// by then.
  static constexpr base::Duration host_wait_max = std::chrono::seconds{10};

  /// After `recheck`, follow() has to be called for that name and all below it.
  ChildLists(const HostingParts& parts, std::function<void(const std::string&)> recheck)
      : HostingParts(parts), recheck_(std::move(recheck)) {}

  /// The program on this node has called start() for the name.
  void note_start(const std::string& name) { started_here_.insert(name); }
  /// Calls `then` when the name's actor on this node is past on_start(), and the registry has the
  /// children that it has started there. Calls nothing if the actor ends before.
  void await_start(const std::string& name, std::function<void()> then);
  /// Does what is due for a name whose parent runs on this node, or that was passed over.
  void follow(const registry::Tree& tree, const registry::TreeName& name);
  /// `before` has the former entries of the names that have changed.
  void on_changed(const registry::Tree& before, const registry::Tree& now);
  void on_exit(const std::string& name) { lists_.erase(name); }
  void reset();

 private:
  /// What the start of a parent has started.
  struct List {
    base::ActorId actor{};
    bool is_read = false;
    bool is_partial = false;  ///< the handlers of handle_first() still run
    std::vector<std::string> names{};
    std::set<std::string> members{};  ///< the same
    std::set<std::string> warned_of{};
    std::vector<std::string> to_warn_of{};
  };
  struct Reading {
    std::string name;
    base::ActorId actor;
    std::function<void()> then{};
    base::Duration pause{};
    std::uint64_t last_order = 0;  ///< of a stored actor, when its start was first seen done
  };

  void listen_to(const std::string& parent, base::ActorId actor);
  void read(Reading reading);
  void take(const std::string& parent, List list);
  void declare(const std::string& parent, const List& list);
  void follow_undeclared(const registry::Tree& tree, const registry::TreeName& name,
                         const std::string& parent);
  void forget(const registry::Tree& tree, const registry::TreeName& name);
  void warn_of(const std::string& name, const std::string& parent);
  void note_once(registry::TreeEvent event);
  [[nodiscard]] bool has_host(const std::string& name) const;

  const std::function<void(const std::string&)> recheck_;
  std::map<std::string, List> lists_;   ///< by parent
  std::set<std::string> started_here_;  ///< until they are stopped or forgotten
  std::map<std::string, base::TimePoint> unhosted_since_;
  std::set<std::pair<std::string, registry::TreeEvent::Kind>> told_;  ///< since a tree has changed
};

}  // namespace troupe::node

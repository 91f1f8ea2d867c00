#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/hosting/claims.hpp"
#include "node/hosting/hosting_parts.hpp"
#include "registry/tree.hpp"

namespace troupe::node {

/// Keeps the order of a tree's start where its record is out of date: after a stop of all nodes,
/// the record says that each name runs.
///
/// A name *resumes* if it was handed over, and had no next holder yet when this node joined. It has
/// not failed, so nothing restarts with it. But it begins in its turn. Owned by the cluster thread.
class StartOrder : private HostingParts {
 public:
  /// So long a group waits for the start of its parent, which may insert a child. It is less than
  /// the timeout of an ask, because an on_start() on its own thread may wait for a child.
  static constexpr base::Duration parent_wait_max = std::chrono::seconds{3};

  /// `recheck` is called when such a wait is over.
  StartOrder(const HostingParts& parts, std::function<void()> recheck)
      : HostingParts(parts), recheck_(std::move(recheck)) {}

  /// The node knows the names of its cluster. Until then, each tree is one that it has found.
  void on_ready() { is_ready_ = true; }
  /// `before` has the former entries of the names that have changed.
  void on_replaced(const registry::Tree& before, const registry::Tree& now);
  /// Names may have other places in their trees, or other slots.
  void on_moved() { reported_.clear(); }
  void reset();

  [[nodiscard]] bool resumes(const registry::TreeName& name) const;
  /// For a name that its tree lets begin: another one that has to begin before it, or null.
  [[nodiscard]] const registry::TreeName* awaited_by(const registry::Tree& tree,
                                                     const registry::TreeName& name);

 private:
  [[nodiscard]] bool is_about_to_report(const registry::TreeName& name) const;
  [[nodiscard]] bool awaits_list_of(const registry::TreeName& parent);

  const std::function<void()> recheck_;
  bool is_ready_ = false;
  /// The names that this node has found, with their epochs, until they have begun anywhere.
  std::map<std::string, std::uint64_t> found_;
  std::map<std::string, base::TimePoint> awaited_until_;  ///< by parent
  /// By record and place: the epoch of a name that is known not to be about to report. Otherwise
  /// each child of a group would look up the holders of all earlier ones.
  std::map<std::string, std::vector<std::uint64_t>> reported_;
  std::uint64_t last_holder_epoch_ = 0;  ///< for which `reported_` holds
};

}  // namespace troupe::node

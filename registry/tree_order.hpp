#pragma once

#include <functional>
#include <vector>

#include "registry/tree.hpp"

/// Which names of a tree come before which. The results point into the tree.
namespace troupe::registry {

/// All names: each before those below it, and those before its next sibling.
[[nodiscard]] std::vector<const TreeName*> start_sequence(const Tree& tree);

/// A name that `fits` and has to run before this one starts, or null. These are its earlier
/// siblings in a group or a subtree, the subtrees of those, and a parent that restarts its subtree.
/// Names that are stopped, given up or passed over hold up nobody.
[[nodiscard]] const TreeName* find_predecessor(const Tree& tree, const TreeName& name,
                                               const std::function<bool(const TreeName&)>& fits);

struct AwaitedName {
  const TreeName* name = nullptr;
  bool has_to_end = false;  ///< else it has to begin
};
/// The name for which the order to begin this one waits in the end. Null if it waits for none.
[[nodiscard]] AwaitedName awaited_by(const Tree& tree, const TreeName& name);

}  // namespace troupe::registry

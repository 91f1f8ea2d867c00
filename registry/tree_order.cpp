#include "registry/tree_order.hpp"

#include <algorithm>
#include <cstddef>
#include <unordered_map>

namespace troupe::registry {

namespace {

bool is_set_aside(const TreeName& name) {
  return name.is_stopped || name.is_passed_over || !name.failure.empty();
}

/// The child of `parent` with which the name starts: itself, or the top of its subtree. Or null.
const TreeName* branch_of(const Tree& tree, const TreeName& name, const TreeName& parent) {
  const TreeName* branch = is_below(name.name, parent.name) ? &name : nullptr;
  while (branch != nullptr && !is_set_aside(*branch)) {
    // This runs for all siblings of each name that begins, so it avoids the search where it can.
    const bool is_child = branch->name.find('/', parent.name.size() + 1) == std::string::npos;
    const TreeName* above = is_child ? &parent : tree.parent_of(branch->name);
    if (above == &parent) {
      return branch;
    }
    branch = above != nullptr && tree.restarts_subtree(*above) ? above : nullptr;
  }
  return nullptr;
}

/// The last name that has yet to end before this one may begin, or null.
const TreeName* find_ending(const Tree& tree, const TreeName& name) {
  const TreeName* top = &name;
  while (tree.parent_of(top->name) != nullptr && tree.is_ordered(*tree.parent_of(top->name))) {
    top = tree.parent_of(top->name);
  }
  top = tree.is_in_group(*top) ? tree.parent_of(top->name) : top;
  const auto found =
      std::find_if(tree.names.rbegin(), tree.names.rend(), [&](const TreeName& each) {
        return each.want == Want::halt && !each.has_ended() && each.name != name.name &&
               is_below(each.name, top->name) && tree.is_ordered(each);
      });
  return found == tree.names.rend() ? nullptr : &*found;
}

}  // namespace

std::vector<const TreeName*> start_sequence(const Tree& tree) {
  std::unordered_map<const TreeName*, std::vector<const TreeName*>> children;
  for (const TreeName& each : tree.names) {
    children[tree.parent_of(each.name)].push_back(&each);
  }
  std::vector<const TreeName*> sequence;
  std::vector<const TreeName*> open{children[nullptr].rbegin(), children[nullptr].rend()};
  while (!open.empty()) {
    sequence.push_back(open.back());
    open.pop_back();
    const std::vector<const TreeName*>& below = children[sequence.back()];
    open.insert(open.end(), below.rbegin(), below.rend());
  }
  return sequence;
}

const TreeName* find_predecessor(const Tree& tree, const TreeName& name,
                                 const std::function<bool(const TreeName&)>& fits) {
  const TreeName* const own = tree.find(name.name);
  TROUPE_CHECK(own != nullptr, "only a name of a tree has predecessors in it");
  const TreeName* const parent = tree.parent_of(name.name);
  if (parent == nullptr) {
    return nullptr;
  }
  const bool is_in_subtree = tree.restarts_subtree(*parent);
  if (!is_in_subtree && parent->strategy == TreeStrategy::one_for_one) {
    return nullptr;
  }
  // Backwards from its own index, because in a large group the nearest one mostly fits.
  const std::size_t size = tree.names.size();
  const auto index = static_cast<std::size_t>(own - tree.names.data());
  for (std::size_t distance = 1; distance < size; ++distance) {
    const TreeName& each = tree.names[(index + size - distance) % size];
    const TreeName* const branch = branch_of(tree, each, *parent);
    if (branch != nullptr && branch < own && fits(each)) {
      return &each;
    }
  }
  return is_in_subtree && fits(*parent) ? parent : nullptr;
}

AwaitedName awaited_by(const Tree& tree, const TreeName& name) {
  const auto awaits_order = [&tree](const TreeName& each) {
    return !is_set_aside(each) && tree.is_ordered(each) &&
           (each.want == Want::halt || each.has_ended());
  };
  if (!awaits_order(name)) {
    return {};
  }
  if (const TreeName* ending = find_ending(tree, name)) {
    return {ending, true};
  }
  // The first one of the chain is the cause. Each step leads to an earlier name, so the loop ends.
  const TreeName* awaited = nullptr;
  for (const TreeName* next = &name; next != nullptr && awaits_order(*next);) {
    next = find_predecessor(tree, *next, [](const TreeName& each) { return !each.is_up(); });
    awaited = next != nullptr ? next : awaited;
  }
  return {awaited, false};
}

}  // namespace troupe::registry

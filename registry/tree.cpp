#include "registry/tree.hpp"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <limits>
#include <optional>
#include <ranges>
#include <unordered_map>
#include <utility>

namespace troupe::registry {

namespace {

constexpr std::string_view tree_mark = "/**";

void index_names(const Tree& tree) {
  for (std::size_t i = tree.places.size(); i < tree.names.size(); ++i) {
    tree.places.emplace(tree.names[i].name, i);
  }
}

/// Gives the orders that follow from what has happened.
class Settlement {
 public:
  Settlement(Tree& tree, const TreeRules& rules) : tree_(tree), rules_(rules) {}

  void run() {
    if (!rules_.settles || tree_.is_plain()) {
      return;  // quickly, because trees may be large
    }
    do {
      read();
    } while (end_stopped());
    restart_below(nullptr, false);
    for (const TreeName* const each : set_aside_) {
      // Its siblings do not wait for the names below it either.
      if (each->is_passed_over && !tree_.is_stopped(each->name)) {
        (void)(tree_.restarts_subtree(*each) ? halt_below(*each) : restart_below(each, false));
      }
    }
  }

 private:
  void read() {
    children_.clear();
    set_aside_.clear();
    std::string_view prefix;
    std::vector<TreeName*>* siblings = &children_[nullptr];
    for (TreeName& each : tree_.names) {
      // Siblings mostly stand together, and then share one search.
      const auto own = std::string_view{each.name}.substr(0, each.name.rfind('/') + 1);
      if (std::exchange(prefix, own) != own) {
        siblings = &children_[tree_.parent_of(each.name)];
      }
      siblings->push_back(&each);
      if (each.is_stopped || each.is_passed_over) {
        set_aside_.push_back(&each);
      }
    }
    has_children_.assign(tree_.names.size(), 0);
    for (const TreeName* const parent : std::views::keys(children_)) {
      if (parent != nullptr) {
        has_children_[index_of(*parent)] = 1;
      }
    }
  }

  [[nodiscard]] std::size_t index_of(const TreeName& name) const {
    return static_cast<std::size_t>(&name - tree_.names.data());
  }
  [[nodiscard]] bool is_leaf(const TreeName& name) const {
    return has_children_[index_of(name)] == 0;
  }

  void order(TreeName& name, Want want) const {
    name.want = want;
    name.order = ++tree_.orders;
  }

  /// Ends what lies below stopped names, the last one started first. Returns true if names were
  /// removed.
  bool end_stopped() {
    for (TreeName* const each : set_aside_) {
      if (!each->is_stopped || (each->want == Want::gone && each->has_ended())) {
        continue;
      }
      TreeName* last = each;
      while (!is_leaf(*last)) {
        last = children_.at(last).back();
      }
      if (last->want != Want::gone) {
        order(*last, Want::gone);
      } else if (last != each && last->has_ended()) {  // it was stopped before
        tree_.erase(last->name);
        return true;
      }
    }
    return false;
  }

  /// Without those that were stopped or passed over. Null has the topmost names.
  [[nodiscard]] std::vector<TreeName*> children_of(const TreeName* parent) const {
    if (parent != nullptr && is_leaf(*parent)) {
      return {};
    }
    std::vector<TreeName*> children = children_.at(parent);
    if (!set_aside_.empty()) {
      std::erase_if(children,
                    [](const TreeName* each) { return each->is_stopped || each->is_passed_over; });
    }
    return children;
  }

  [[nodiscard]] bool has_obeyed(const TreeName& name) const {
    return name.obeyed == name.order || !rules_.compares_orders;
  }
  [[nodiscard]] bool has_failed(const TreeName& name) const {
    return name.want == Want::run && has_obeyed(name) && !name.runs;
  }

  /// Which children have to end because another one has failed.
  struct Failures {
    std::size_t first = std::numeric_limits<std::size_t>::max();  ///< all behind this child
    std::uint64_t order = 0;  ///< and all whose order is older
  };
  [[nodiscard]] Failures failures_of(const std::vector<TreeName*>& children,
                                     TreeStrategy strategy) const {
    Failures failures;
    for (std::size_t i = 0; strategy != TreeStrategy::one_for_one && i < children.size(); ++i) {
      if (has_failed(*children[i])) {
        failures.first = std::min(failures.first, i);
        if (strategy == TreeStrategy::one_for_all) {
          failures.order = std::max(failures.order, children[i]->order);
        }
      }
    }
    return failures;
  }

  /// Returns whether it has ended.
  bool halt(TreeName& name, bool with_parent) const {
    if (name.want == Want::run) {
      order(name, Want::halt);
      name.halts_with_parent = with_parent;
      return false;
    }
    return has_obeyed(name) && !name.runs;
  }

  /// Halts the last name that runs below, the deepest first. Returns whether all have ended.
  bool halt_below(const TreeName& parent) const {
    const std::vector<TreeName*> children = children_of(&parent);
    return std::all_of(children.rbegin(), children.rend(), [this](TreeName* each) {
      // A subtree begins anew as a whole, also with those that were given up.
      each->failure.clear();
      each->is_left_out = false;
      return halt_below(*each) && halt(*each, true);
    });
  }

  /// Halts those that must not go on, the last one first. Then starts all, the first one first.
  /// Gives one order at a time, and waits until it is carried out. `is_subtree`: the parent restarts
  /// its subtree. Returns whether all have begun.
  bool restart_below(const TreeName* parent, bool is_subtree) const {
    const std::vector<TreeName*> children = children_of(parent);
    const TreeStrategy strategy = parent != nullptr ? parent->strategy : TreeStrategy::one_for_one;
    const bool is_group = strategy != TreeStrategy::one_for_one;
    const Failures failures = failures_of(children, strategy);
    const auto is_down = [&](std::size_t i) {
      const TreeName& each = *children[i];
      return i > failures.first || each.order < failures.order || each.want != Want::run ||
             has_failed(each);
    };
    const auto bring_down = [&](TreeName& each) {
      return (!(is_subtree || each.restarts_subtree) || halt_below(each)) &&
             (has_failed(each) || halt(each, false));
    };
    bool is_turn = true;
    for (std::size_t i = children.size(); is_group && is_turn && i-- > 0;) {
      is_turn = !is_down(i) || bring_down(*children[i]);
    }
    for (std::size_t i = 0; i < children.size(); ++i) {
      TreeName& each = *children[i];
      const bool has_subtree = is_subtree || each.restarts_subtree;
      if (!has_subtree && !is_leaf(each)) {
        (void)restart_below(&each, false);  // those run whatever happens to this one
      }
      if (!has_subtree && !is_group) {
        continue;  // its node needs no order
      }
      bool is_up = false;
      if (!is_down(i)) {
        is_up = has_obeyed(each) && (!has_subtree || is_leaf(each) || restart_below(&each, true));
      } else if (is_group ? is_turn
                          // With one_for_one, only the start of a subtree has an order.
                          : bring_down(each) && (is_turn || !is_subtree || has_failed(each))) {
        is_up = begin_or_skip(each);
      }
      is_turn = is_turn && is_up;
    }
    return is_turn;
  }

  /// Returns whether the next one need not wait for it.
  bool begin_or_skip(TreeName& name) const {
    if (name.failure.empty()) {
      order(name, Want::run);
    } else if (name.is_left_out) {
      // It no longer counts as failed, so the later ones are not halted again.
      name.want = Want::halt;
    }
    return name.is_left_out;
  }

  Tree& tree_;
  const TreeRules& rules_;
  std::unordered_map<const TreeName*, std::vector<TreeName*>> children_;  ///< by their parent
  std::vector<char> has_children_;    ///< by index_of(), which is quicker than a search
  std::vector<TreeName*> set_aside_;  ///< those that are stopped or passed over
};

TreeName* find(Tree& tree, std::string_view name) {
  return const_cast<TreeName*>(tree.find(name));
}

/// Returns whether that changes anything.
bool set_restarts_subtree(Tree& tree, TreeName& name, bool restarts) {
  if (name.restarts_subtree == restarts) {
    return false;
  }
  for (TreeName& each : tree.names) {
    // Its node has not told that it runs. It goes on as after a move, without a restart.
    if ((&each == &name || is_below(each.name, name.name)) && !tree.is_ordered(each) &&
        each.want == Want::run && each.failure.empty()) {
      each.obeyed = each.order;
      each.runs = true;
      each.epoch = 0;
    }
  }
  name.restarts_subtree = restarts;
  return true;
}

/// A name that begins, or begins again.
void begin(Tree& tree, TreeName& name) {
  name.want = tree.is_ordered(name) ? Want::halt : Want::run;
  name.is_left_out = false;
  name.is_passed_over = false;
  name.order = ++tree.orders;
  name.is_stopped = false;
  name.starts_again = false;
  name.failure.clear();
}

bool is_stopped_above(const Tree& tree, std::string_view name) {
  const TreeName* const parent = tree.parent_of(name);
  return parent != nullptr && (parent->is_stopped || is_stopped_above(tree, parent->name));
}

bool start(Tree& tree, const TreeEvent& event, const TreeRules& rules) {
  if (rules.looks_above && is_stopped_above(tree, event.name)) {
    return false;
  }
  bool is_changed = false;
  for (const std::string& above : event.above) {
    if (find(tree, above) == nullptr) {
      // It runs already.
      const std::uint64_t order = ++tree.orders;
      tree.names.push_back(
          {.name = above,
           .order = order,
           .strategy = &above == &event.above.back() ? event.strategy : TreeStrategy::one_for_one,
           .obeyed = order,
           .runs = true});
      is_changed = true;
    }
  }
  if (event.restarts_subtree && !event.above.empty()) {
    is_changed |= set_restarts_subtree(tree, *find(tree, event.above.back()), true);
  }
  TreeName* name = find(tree, event.name);
  if (name == nullptr) {
    if (tree.names.size() >= Tree::names_max) {
      return is_changed;
    }
    tree.names.push_back({.name = event.name});
    begin(tree, tree.names.back());
    return true;
  }
  if (name->origin == TreeOrigin::left_over) {
    name->origin = TreeOrigin::other;  // somebody still wants it, so it must not be forgotten
    is_changed = true;
  }
  if (name->is_stopped && !(name->want == Want::gone && name->has_ended())) {
    return !std::exchange(name->starts_again, true) || is_changed;
  }
  if (!name->failure.empty() && tree.is_ordered(*name)) {
    name->failure.clear();  // the next order is for all that have to begin anew with it
    name->is_left_out = false;
    name->want = Want::run;
    return true;
  }
  if (name->is_stopped || !name->failure.empty()) {
    begin(tree, *name);
    return true;
  }
  return is_changed;
}

bool stop(Tree& tree, const TreeEvent& event) {
  TreeName* name = find(tree, event.name);
  if (name == nullptr) {
    tree.names.push_back({.name = event.name, .order = ++tree.orders});
    name = &tree.names.back();
  } else if (name->is_stopped && !name->starts_again) {
    return false;
  }
  name->is_stopped = true;
  name->starts_again = false;
  return true;
}

bool has_begun(TreeName& name, const TreeEvent& event, const TreeRules& rules) {
  const bool is_handed_over = name.runs && name.epoch == 0;
  if (name.want != Want::run || name.order != event.order ||
      (rules.begins_once && !is_handed_over &&
       (name.obeyed == name.order || name.epoch != event.epoch))) {
    return false;
  }
  name.obeyed = name.order;
  name.runs = true;
  name.epoch = event.epoch;
  return true;
}

bool has_ended(Tree& tree, TreeName& name, const TreeEvent& event) {
  if (name.order != event.order || event.epoch < name.epoch ||
      (name.has_ended() && event.epoch == name.epoch)) {
    return false;
  }
  // All siblings that have begun before this failure must end, also those that began after the name.
  if (const TreeName* const parent = tree.parent_of(name.name);
      parent != nullptr && parent->strategy == TreeStrategy::one_for_all &&
      name.want == Want::run && !name.has_ended()) {
    name.order = ++tree.orders;
  }
  name.obeyed = name.order;
  name.runs = false;
  name.epoch = event.epoch;
  if (name.want == Want::run && name.failure.empty()) {
    name.failure = event.text;
  } else if (name.want == Want::gone && name.starts_again) {
    begin(tree, name);
  } else if (name.want == Want::gone && !name.is_stopped) {
    tree.erase(name.name);
  }
  return true;
}

/// Returns whether that changes anything. `rank` is its place among the declared names.
bool set_origin(TreeName& child, std::optional<std::size_t> rank, bool is_partial) {
  if (rank) {
    const bool was_passed_over = std::exchange(child.is_passed_over, false);
    return std::exchange(child.origin, TreeOrigin::declared) != TreeOrigin::declared ||
           was_passed_over;
  }
  if (child.origin != TreeOrigin::declared || is_partial) {
    return false;
  }
  child.origin = TreeOrigin::left_over;
  return true;
}

/// Gives the children the order of their parent's start. It restarts none of them, because by
/// default a parent restarts alone.
bool declare(Tree& tree, TreeName& parent, const TreeEvent& event) {
  if (event.epoch < parent.declared_epoch) {
    return false;  // its former node may run another version, and write later than the present one
  }
  std::unordered_map<std::string_view, std::size_t> ranks;
  for (const std::string& name : event.names) {
    ranks.emplace(name, ranks.size() + 1);
  }
  bool is_changed = false;
  std::vector<std::size_t> places;
  std::vector<std::pair<std::size_t, std::size_t>> ranked;  // with the place
  std::size_t last_rank = 0;
  for (std::size_t i = 0; i < tree.names.size(); ++i) {
    TreeName& each = tree.names[i];
    if (!is_below(each.name, parent.name) || tree.parent_of(each.name) != &parent) {
      continue;
    }
    const auto found = ranks.find(each.name);
    const auto rank = found == ranks.end() ? std::nullopt : std::optional{found->second};
    is_changed |= set_origin(each, rank, event.is_partial);
    // Any other child stays behind all that were started before it, because it may build on them.
    last_rank = std::max(last_rank, rank.value_or(0));
    places.push_back(i);
    ranked.emplace_back(rank.value_or(last_rank), i);
  }
  const bool is_in_order = std::ranges::is_sorted(ranked);
  // Only a group waits for this epoch. A move of any other parent need not write the whole tree.
  if (is_changed || !is_in_order || parent.strategy != TreeStrategy::one_for_one) {
    is_changed |= std::exchange(parent.declared_epoch, event.epoch) != event.epoch;
  }
  if (is_in_order) {
    return is_changed;
  }
  std::ranges::sort(ranked);
  std::vector<TreeName> children;
  children.reserve(ranked.size());
  for (const auto& [rank, place] : ranked) {
    children.push_back(std::move(tree.names[place]));
  }
  for (std::size_t i = 0; i < places.size(); ++i) {
    tree.names[places[i]] = std::move(children[i]);
  }
  tree.places.clear();
  return true;
}

bool pass_over(Tree& tree, TreeName& name) {
  if (name.is_passed_over || name.is_stopped || name.origin == TreeOrigin::declared ||
      !tree.is_ordered(name)) {
    return false;
  }
  // It must not count as failed. Or a stored tree without that mark would restart its group.
  name.want = Want::halt;
  name.obeyed = name.order = ++tree.orders;
  name.runs = false;
  name.is_passed_over = true;
  return true;
}

bool take_in(TreeName& name) {
  if (!std::exchange(name.is_passed_over, false)) {
    return false;
  }
  if (name.want == Want::halt && name.failure.empty()) {
    name.want = Want::run;  // it counts as failed, so those that build on it begin anew after it
  }
  return true;
}

/// A name with a hosted one below it stays. Or that one would get another parent and its siblings.
bool forget_unhosted(Tree& tree, const TreeName& top, const TreeEvent& event) {
  if (top.origin != TreeOrigin::left_over) {
    return false;  // somebody has started it meanwhile
  }
  std::vector<std::string> names = event.names;
  std::ranges::sort(names, std::greater{});  // each comes before the names above it
  const std::size_t size = tree.names.size();
  for (const std::string& name : names) {
    if (std::ranges::none_of(tree.names,
                             [&](const TreeName& each) { return is_below(each.name, name); })) {
      tree.erase(name);
    }
  }
  return tree.names.size() != size;
}

bool note(Tree& tree, const TreeEvent& event, const TreeRules& rules) {
  using Kind = TreeEvent::Kind;
  if (event.kind == Kind::start) {
    return start(tree, event, rules);
  }
  if (event.kind == Kind::stop) {
    return stop(tree, event);
  }
  TreeName* name = find(tree, event.name);
  if (name == nullptr) {
    return false;
  }
  switch (event.kind) {
    case Kind::strategy: {
      const bool is_changed = set_restarts_subtree(tree, *name, event.restarts_subtree);
      return std::exchange(name->strategy, event.strategy) != event.strategy || is_changed;
    }
    case Kind::left_out:
      return !name->failure.empty() && name->order == event.order &&
             !std::exchange(name->is_left_out, true);
    case Kind::resume:
      if (!tree.is_stranded(*name)) {
        return false;
      }
      begin(tree, *name);
      return true;
    case Kind::declare: return declare(tree, *name, event);
    case Kind::forget: return forget_unhosted(tree, *name, event);
    case Kind::pass_over: return pass_over(tree, *name);
    case Kind::take_in: return take_in(*name);
    case Kind::retry:
      // Each of its hosts tries that. None may undo a stop, or cut the next backoff short.
      return !name->failure.empty() && !name->is_stopped && name->order == event.order &&
             start(tree, event, rules);
    case Kind::begins: return has_begun(*name, event, rules);
    case Kind::hand_over:
      return name->runs && name->epoch == event.epoch && std::exchange(name->epoch, 0) != 0;
    default: return has_ended(tree, *name, event);
  }
}

}  // namespace

void Tree::update(const Tree& changed, const std::vector<std::string>& removed) {
  orders = changed.orders;
  for (const std::string& name : std::views::reverse(removed)) {
    erase(name);
  }
  for (const TreeName& each : changed.names) {
    if (TreeName* const known = registry::find(*this, each.name)) {
      *known = each;
    } else {
      names.push_back(each);
    }
  }
}

void Tree::erase(std::string_view name) {
  const TreeName* const found = find(name);
  if (found == nullptr) {
    return;
  }
  const std::ptrdiff_t index = found - names.data();
  if (places.erase(found->name) > 0 && found != &names.back()) {
    for (std::size_t& place : std::views::values(places)) {
      place -= std::cmp_greater(place, index) ? 1 : 0;
    }
  }
  names.erase(names.begin() + index);
}

void Tree::truncate(std::size_t size) {
  for (; names.size() > size; names.pop_back()) {
    places.erase(names.back().name);
  }
}

bool Tree::is_plain() const {
  return std::ranges::none_of(names, [](const TreeName& each) {
    return (each.is_stopped && !(each.want == Want::gone && each.has_ended())) ||
           each.strategy != TreeStrategy::one_for_one || each.restarts_subtree;
  });
}

const TreeName* Tree::find(std::string_view name) const {
  if (names.size() > 32) {
    index_names(*this);
    const auto place = places.find(name);
    return place == places.end() ? nullptr : &names[place->second];
  }
  const auto found = std::ranges::find(names, name, &TreeName::name);
  return found == names.end() ? nullptr : &*found;
}

std::vector<const TreeName*> Tree::below(std::string_view name) const {
  index_names(*this);
  std::vector<const TreeName*> all;
  for (auto at = places.lower_bound(std::string{name} + '/');
       at != places.end() && is_below(at->first, name); ++at) {
    all.push_back(&names[at->second]);
  }
  std::ranges::sort(all);
  return all;
}

const TreeName* Tree::parent_of(std::string_view name) const {
  for (std::size_t slash = name.rfind('/'); slash != std::string_view::npos && slash > 0;
       slash = name.rfind('/', slash - 1)) {
    if (const TreeName* const parent = find(name.substr(0, slash))) {
      return parent;
    }
  }
  return nullptr;
}

bool Tree::is_stopped(std::string_view name) const {
  const TreeName* own = find(name);
  return (own != nullptr && own->is_stopped) || is_stopped_above(*this, name);
}

bool Tree::restarts_subtree(const TreeName& name) const {
  const TreeName* each = &name;
  while (each != nullptr && !each->restarts_subtree) {
    each = parent_of(each->name);
  }
  return each != nullptr;
}

bool Tree::is_stranded(const TreeName& name) const {
  return name.want == Want::halt && name.failure.empty() && !is_ordered(name) &&
         !is_stopped(name.name);
}

bool Tree::is_in_group(const TreeName& name) const {
  const TreeName* parent = parent_of(name.name);
  return parent != nullptr && parent->strategy != TreeStrategy::one_for_one;
}

bool apply(Tree& tree, const TreeEvent& event, TreeRules rules) {
  const bool is_changed = note(tree, event, rules);
  if (is_changed) {
    Settlement{tree, rules}.run();
  }
  return is_changed;
}

TreeDuty duty_of(const Tree& tree, const TreeName& name, const TreeHold& hold, TreeRules rules) {
  using Kind = TreeEvent::Kind;
  const auto tell = [&](Kind kind) {
    return TreeDuty{TreeStep::tell,
                    {.kind = kind, .name = name.name, .order = name.order, .epoch = hold.epoch}};
  };
  const bool is_ordered = tree.is_ordered(name);
  const bool is_own = name.epoch == hold.epoch;
  if (name.want != Want::run || !name.failure.empty()) {
    const bool is_done = name.has_ended() && (is_own || !is_ordered);
    return hold.is_running ? TreeDuty{TreeStep::end} : is_done ? TreeDuty{} : tell(Kind::ended);
  }
  if (!is_ordered) {
    return {hold.is_running ? TreeStep::none : TreeStep::begin};
  }
  if (!is_own) {
    // It goes on here, or it has failed with its node.
    return tell(name.runs && name.epoch == 0 ? Kind::begins : Kind::ended);
  }
  if (name.has_ended()) {
    return {hold.is_running ? TreeStep::end : TreeStep::none};  // the next order begins it
  }
  if (hold.is_running) {
    return name.obeyed == name.order ? TreeDuty{} : tell(Kind::begins);
  }
  return hold.begun == name.order && rules.begins_once ? tell(Kind::ended)
                                                       : TreeDuty{TreeStep::begin};
}

std::string tree_of(std::string_view name) {
  return std::string{name.substr(0, name.find('/'))} += tree_mark;
}

bool is_tree(std::string_view record) {
  return record.ends_with(tree_mark);
}

bool is_below(std::string_view name, std::string_view above) {
  return name.size() > above.size() && name[above.size()] == '/' && name.starts_with(above);
}

}  // namespace troupe::registry

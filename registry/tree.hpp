#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/wire/message.hpp"
#include "registry/record.hpp"

/// The order of started names, such as plant, plant/north and plant/south: what is to run, and in
/// which order. Each name is the parent of those below it. All names with one first part share one
/// record in the store, here "plant/**". So a change sees all of them, and no two changes meet.
///
/// Nobody supervises: whoever writes what has happened also writes the orders that follow from it.
namespace troupe::registry {

/// Which names begin anew when one fails.
enum class TreeStrategy : std::uint8_t {
  one_for_one,   ///< only that one
  one_for_all,   ///< all with the same parent
  rest_for_one,  ///< that one, and those with the same parent that were started later
};

enum class Want : std::uint8_t {
  run,
  halt,  ///< until the next order
  gone,  ///< for good
};

/// What the parent's start has to do with a child.
enum class TreeOrigin : std::uint8_t {
  other,      ///< a handler, main() or an operator has started it, or nobody knows
  declared,   ///< the parent's latest on_start() has started it
  left_over,  ///< only an earlier on_start() has
};

struct TreeName {
  std::string name{};
  Want want = Want::run;
  std::uint64_t order = 0;                            ///< the number of the order that says so
  TreeStrategy strategy = TreeStrategy::one_for_one;  ///< for the names below
  bool is_stopped = false;    ///< by its name; nothing starts below it until it is started again
  bool starts_again = false;  ///< it was started while it was ending
  std::string failure{};      ///< it failed too often, and rests until the next start

  // What its node says. Unless it is_ordered(): only that it is given up, or gone.
  std::uint64_t obeyed = 0;  ///< the last order that its node has carried out
  bool runs = false;
  std::uint64_t epoch = 0;  ///< of that node; 0: the next node goes on with it

  // A tree that 0.3.0 has stored lacks these.
  bool restarts_subtree = false;  ///< see Tree::restarts_subtree()
  bool is_left_out = false;       ///< it was given up, and the others go on without it
  bool halts_with_parent = false;  ///< and not for a sibling; only with Want::halt

  // A tree that 0.5.0 has stored lacks these. The parent's node then writes them.
  TreeOrigin origin = TreeOrigin::other;
  bool is_passed_over = false;       ///< no node hosts it, and the others go on without it
  std::uint64_t declared_epoch = 0;  ///< of the holder that has last declared its children
  TROUPE_MESSAGE(TreeName, name, want, order, strategy, is_stopped, starts_again, failure, obeyed,
                 runs, epoch, restarts_subtree, is_left_out, halts_with_parent, origin,
                 is_passed_over, declared_epoch)

  bool operator==(const TreeName&) const = default;
  [[nodiscard]] bool has_ended() const { return obeyed == order && !runs; }
  /// For a name that is_ordered(): whether it runs as it should, or moves.
  [[nodiscard]] bool is_up() const { return want == Want::run && obeyed == order && runs; }
};

struct Tree {
  std::uint64_t orders = 0;       ///< the number of the last order
  std::vector<TreeName> names{};  ///< siblings stand in the order in which they start
  TROUPE_MESSAGE(Tree, orders, names)
  /// For find(): the places of the first names. Clear it after moving a name.
  mutable std::map<std::string, std::size_t, std::less<>> places{};
  using TroupeHasLocalFields = void;

  /// Then no further name starts: the tree is one record.
  static constexpr std::size_t names_max = 10'000;

  [[nodiscard]] const TreeName* find(std::string_view name) const;
  /// All names below one, in the order of `names`.
  [[nodiscard]] std::vector<const TreeName*> below(std::string_view name) const;
  /// Erases `removed`. Then each name of `changed` replaces its namesake, or is appended.
  void update(const Tree& changed, const std::vector<std::string>& removed);
  void erase(std::string_view name);
  void truncate(std::size_t size);
  /// Whether no name waits for another one.
  [[nodiscard]] bool is_plain() const;
  /// The nearest name above, or null.
  [[nodiscard]] const TreeName* parent_of(std::string_view name) const;
  /// Whether the name or one above it was stopped.
  [[nodiscard]] bool is_stopped(std::string_view name) const;
  /// Whether its parent's strategy restarts others with it.
  [[nodiscard]] bool is_in_group(const TreeName& name) const;
  /// Whether the names below it run only while it does: it or a name above it wants that.
  [[nodiscard]] bool restarts_subtree(const TreeName& name) const;
  /// Whether its node waits for orders.
  [[nodiscard]] bool is_ordered(const TreeName& name) const {
    return is_in_group(name) || restarts_subtree(name);
  }
  /// Whether it was halted by rules that no longer hold, so that no order would start it.
  [[nodiscard]] bool is_stranded(const TreeName& name) const;
};

/// What has happened to a name of a tree.
struct TreeEvent {
  enum class Kind : std::uint8_t {
    start,      ///< somebody wants it to run. Without effect below a stopped name
    stop,       ///< somebody wants it to end, and all below it
    strategy,   ///< its class says how to restart those below it
    begins,     ///< its node runs it now, because of `order`
    ended,      ///< its node does not run it (any more)
    given_up,   ///< the same, for good: it failed too often. `text` says why
    hand_over,  ///< its node has stopped it, so that another one goes on with it
    left_out,   ///< its parent runs on, although it was given up because of `order`
    resume,     ///< it is_stranded()
    declare,    ///< its on_start() has started `names`, in this order, on the node with `epoch`
    forget,     ///< it is left over, and no node hosts `names`: itself, and some below it
    pass_over,  ///< no node hosts it, and its parent does not start it
    take_in,    ///< it was passed over, and has a holder again
    retry,      ///< it was given up because of `order`, and begins again
  };
  Kind kind = Kind::start;
  std::string name{};
  std::uint64_t order = 0;
  std::uint64_t epoch = 0;
  TreeStrategy strategy = TreeStrategy::one_for_one;
  std::string text{};
  /// For start: the names above it that run, the topmost first. The tree gets those that it lacks;
  /// `strategy` and `restarts_subtree` are those of the last one.
  std::vector<std::string> above{};
  /// Not 0: a ClaimDone with this token follows when the store has the event.
  std::uint64_t token = 0;
  bool restarts_subtree = false;
  std::vector<std::string> names{};
  /// For declare: the start goes on, so `names` may lack some that are not left over.
  bool is_partial = false;
};

/// A test switches them off, one by one, to show that each is needed.
struct TreeRules {
  bool looks_above = true;      ///< nothing starts below a name that is stopped
  bool compares_orders = true;  ///< counts only what a node says about the last order
  bool begins_once = true;      ///< an order begins one life
  bool settles = true;          ///< gives orders; a plain tree needs none
};

/// Notes what has happened, and gives the orders that follow. Returns false if that changes
/// nothing.
bool apply(Tree& tree, const TreeEvent& event, TreeRules rules = {});

/// A name as the node sees it that holds it.
struct TreeHold {
  std::uint64_t epoch = 0;
  bool is_running = false;
  std::uint64_t begun = 0;  ///< the order that the last life here has begun by
};
enum class TreeStep : std::uint8_t {
  none,
  tell,   ///< write `event` first
  begin,  ///< start the actor
  end,    ///< stop the actor, then write that it has ended
};
struct TreeDuty {
  TreeStep step = TreeStep::none;
  TreeEvent event{};
};
/// What the node that holds a name has to do for it.
[[nodiscard]] TreeDuty duty_of(const Tree& tree, const TreeName& name, const TreeHold& hold,
                               TreeRules rules = {});

/// The record of the tree of a name: "plant/**" for plant and all names below it.
[[nodiscard]] std::string tree_of(std::string_view name);
[[nodiscard]] bool is_tree(std::string_view record);
[[nodiscard]] bool is_below(std::string_view name, std::string_view above);

}  // namespace troupe::registry

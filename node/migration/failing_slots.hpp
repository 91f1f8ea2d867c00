#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/migration/rebalancer.hpp"

namespace troupe::node {

/// Between nodes: whether the last start of this kind that says anything about the node has worked.
struct DoesKindStart {
  using Reply = bool;
  std::string kind{};
  TROUPE_MESSAGE(DoesKindStart, kind)
};
/// Between nodes: whether an actor of this name runs on the node, and has got through its start.
/// Refused with the reason if its last start has failed.
struct HasNameStarted {
  using Reply = bool;
  std::string name{};
  TROUPE_MESSAGE(HasNameStarted, name)
};

/// Gives a slot to another node if its actors fail to start here, says which slots stay, and sends
/// such slots home when their node is mended.
///
/// While other names of a pattern start here, a failure is the name's own, and nothing follows.
/// Otherwise one node cannot tell whether the fault is its own, the name's or that of all nodes. So
/// each move must be harmless in all three cases: only a slot moves in which no actor runs, its
/// hash chooses the next host, and a slot that has just come waits. A poison name then moves one
/// empty slot each minute, and an outage of all nodes shuffles the empty slots evenly.
///
/// The slot is offloaded to its next host; see Rebalancer. That host asks the slot's own node
/// whether the kind starts there again. A node without slots would never know, so it gets one for a
/// trial.
///
/// Owned by the cluster thread.
class FailingSlots : private HostingParts {
 public:
  static constexpr std::uint32_t failures_to_move = 2;
  /// How long a slot that has come stays, and how long text() tells of a slot.
  static constexpr base::Duration rest_time = std::chrono::minutes{1};

  /// A kind fails here only if none of its actors has started for so long.
  static constexpr base::Duration without_start_min = std::chrono::seconds{10};
  /// Until the first trial. Then each pause is as long as all before, up to an hour.
  static constexpr base::Duration trial_pause_min = std::chrono::minutes{3};

  FailingSlots(const HostingParts& parts, Rebalancer& rebalancer)
      : HostingParts(parts), rebalancer_(rebalancer) {}

  void on_failed_start(const Catalog::FailedStart& failed);
  /// A slot has another holder, or none.
  void on_changed(const registry::Record& record);
  [[nodiscard]] bool on(const DoesKindStart& question) const { return !is_failing(question.kind); }
  void on(const HasNameStarted& question, actors::ReplyTo<bool> reply) const;
  /// What fails here, and the cure. Empty if nothing has failed repeatedly within `rest_time`, or
  /// only keys that are not known to start anywhere.
  [[nodiscard]] std::string text() const;

  /// The hosts stand in a ring, in an order of the slot's own. Returns the one after `from`, or a
  /// later one if the slot has `moved_before` from there. Empty if there is no other host.
  [[nodiscard]] static std::optional<base::NodeId> next_host(
      const registry::Record& slot, const base::NodeId& from,
      const std::vector<registry::Member>& members, std::uint32_t moved_before);

 private:
  /// Those that need an operator come last.
  enum class Fate : std::uint8_t { open, moves, has_just_come, has_no_other_host, has_actors };
  struct Slot {
    std::string kind{};
    std::string name{};           ///< that has failed last
    bool may_be_bad_key = false;  ///< nothing shows that this name has ever run
    std::uint32_t failures = 0;   ///< since the last decision
    std::uint32_t moves = 0;
    base::TimePoint failed_at{};
    base::TimePoint decides_at = base::TimePoint::min();  ///< at the earliest
    Fate fate = Fate::open;
  };
  struct Kind {
    base::TimePoint failed_at{};
    base::TimePoint started_elsewhere_at = base::TimePoint::min();  ///< a name that has failed here
  };
  struct Trials {
    base::TimePoint since{};
    base::TimePoint next_at{};
    std::size_t count = 0;
  };
  using Home = std::pair<base::NodeId, std::string>;  ///< and a kind

  [[nodiscard]] std::optional<base::TimePoint> last_start(const std::string& kind) const;
  [[nodiscard]] bool is_failing(const std::string& kind) const;
  void decide(const registry::Record& record, Slot& slot);
  Task<> move_unless_running(std::string name, base::NodeId to);
  void check_soon();
  void check();
  void check_for_starts_elsewhere();
  void check_homes();
  void try_home(Trials& trials, std::vector<std::string> slots);
  template <class Question>
  void ask(const base::NodeId& node, Question question, std::function<void()> if_so);

  ClusterTasks tasks_{loop_, system_};
  Rebalancer& rebalancer_;
  std::map<std::string, Slot> slots_;
  std::map<std::string, Kind> failed_kinds_;  ///< that have ever failed here
  std::map<Home, Trials> trials_;
  std::size_t names_asked_ = 0;
  bool is_check_planned_ = false;
};

}  // namespace troupe::node

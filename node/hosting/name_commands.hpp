#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/hosting/tree_supervisor.hpp"

namespace troupe::node {

/// To the holder of a name of a pattern, after the registry has its stop. The reply says whether
/// the name had an activation.
struct EndActivation {
  using Reply = bool;
  std::string name;
  /// Of the slot's record with the stop. An older copy could start the actor again.
  std::uint64_t revision = 0;
  /// How long before the deadline of this request the stop was issued. An actor that a message
  /// has started since then stays. 0: every actor ends.
  std::int64_t ordered_before_ns = 0;
  TROUPE_MESSAGE(EndActivation, name, revision, ordered_before_ns)
};

/// Carries out start(name) and stop(name), for each name in sequence.
///
/// Owned by the cluster thread. A command is repeated until the store has it on its disk. It fails
/// with `closed` if the node ends first.
class NameCommands : private HostingParts {
 public:
  static constexpr base::Duration record_wait_max = std::chrono::seconds{2};
  enum class Verb : std::uint8_t {
    /// Waits in memory until a node hosts the name, or ends with the next command for it.
    /// invalid_argument: no node can host the name.
    start,
    stop,           ///< ends without waiting for the actor; may fail with not_found if none runs
    stop_and_wait,  ///< ends when the name is free, or all of its tree have ended
  };

  NameCommands(const HostingParts& parts, TreeSupervisor& trees)
      : HostingParts(parts), trees_(trees) {}

  /// A stop spares an actor that a message has started at this time or later. It is
  /// TimePoint::min() until it is known.
  using StopTime = std::shared_ptr<std::atomic<base::TimePoint>>;
  /// For the thread that issues the stop, before it sends anything else.
  [[nodiscard]] StopTime time_of_stop(const std::string& name) const;
  /// `done` may be empty, and so may `ordered`, which then spares none. See Claims::Origin.
  void give(Verb verb, const std::string& name, Claims::Done done, StopTime ordered = {},
            Claims::Origin origin = {});
  /// If the last command for the name is a stop under way, calls `then` after it, and returns true.
  [[nodiscard]] bool defer_behind_stop(const std::string& name, const std::function<void()>& then);
  /// The node knows the names of its cluster now, or a member may host other names.
  void resume();
  /// Waits for the record. Does not reply if it has not come by `end`, or if the slot has gone.
  void on(const EndActivation& request, base::TimePoint deadline, base::TimePoint end,
          const std::function<void(bool)>& reply);
  [[nodiscard]] bool is_busy() const { return !lines_.empty(); }
  /// The started names that wait in this node's memory for a host.
  [[nodiscard]] std::set<std::string> unhosted() const;
  /// The program has started a name for which its tree has no room.
  void note_unstarted(const std::string& name, const std::string& why);
  /// Those names, until their next command, or until their tree has them or is stopped.
  [[nodiscard]] const std::set<std::string>& unstarted() const { return unstarted_; }
  void forget_settled();

 private:
  struct Command {
    Verb verb;
    std::string name;
    std::vector<Claims::Done> waiting;
    StopTime ordered{};
    Claims::Origin origin{};
    void operator()(const base::Result<control::NameRow>& result) const;
  };

  void add(Command command);
  Command take_first(const std::string& name);
  void carry_out(const std::string& name);
  bool pass_to_tree(const Command& command);
  void start(const std::string& name);
  void stop(const std::string& name, Verb verb);
  [[nodiscard]] bool may_fail_over(const std::string& kind) const;
  void end_activation(const std::string& name, bool was_kept);
  void finish(const std::string& name, const base::Result<control::NameRow>& result);

  TreeSupervisor& trees_;
  std::vector<Command> early_;                       ///< before this node knows the names
  std::map<std::string, std::list<Command>> lines_;  ///< the first of each is under way
  std::map<std::string, Command> unhosted_;          ///< started names that wait for a host
  std::set<std::string> unstarted_;
};

}  // namespace troupe::node

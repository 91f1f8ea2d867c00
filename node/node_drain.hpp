#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.hpp"
#include "node/hosting.hpp"
#include "node/migration/drain_phase.hpp"

namespace troupe::node {

class NodeCore;

/// Takes a node out of its cluster, by the steps in drain(). Drainer ends the actors; this
/// class then waits for messages, answers and clients, and reports what was lost.
///
/// Owned by the cluster thread, except where a function says otherwise. At the timeout it goes to
/// the departure from any phase, and counts all open work as lost.
class NodeDrain {
 public:
  using Left = std::function<void(control::DrainReply)>;

  /// The core has its Hosting already.
  explicit NodeDrain(NodeCore& core);

  /// Names an actor that the leader of every cluster starts, so that it need not be handed over.
  void spare(std::string name) { spared_ = std::move(name); }
  /// Begins the drain, unless it has begun. Calls `done` when the node has left.
  void begin(const Left& done);
  /// The node holds no slot any more. Other nodes have taken `moved` of them.
  void on_drained(std::uint64_t moved);
  /// Departs now, or when the processes of stopped jobs have ended. Does nothing unless a drain
  /// runs.
  void finish();
  /// The node stops its actors, with or without a drain.
  void on_node_ending();

  // Thread-safe.
  [[nodiscard]] bool has_begun() const { return course_.has_reached(DrainPhase::announced); }
  [[nodiscard]] bool is_running() const { return course_.is_running(); }
  [[nodiscard]] bool has_left() const { return course_.has_reached(DrainPhase::left); }
  /// Empty if the node has not left.
  [[nodiscard]] std::optional<control::DrainReply> departure() const;
  /// See Node::when_left().
  void when_left(std::function<void()> wake);

 private:
  using CutOff = std::map<std::string, std::uint32_t>;

  Task<> drain();
  void announce();
  Task<> attend_clients();
  Task<> await_answers();
  Task<> depart_after_jobs();
  [[nodiscard]] bool has_all_answers();
  /// Ends the messages that wait for a name, and counts those that are lost by that.
  void close_names();
  [[nodiscard]] bool must_stay_for_clients(bool is_patient, const std::set<std::string>& unheld);
  [[nodiscard]] bool has_everything_arrived();
  [[nodiscard]] std::set<base::NodeId> awaited_members();
  [[nodiscard]] bool awaits_stopping_jobs();
  void depart();
  [[nodiscard]] control::DrainReply report();
  [[nodiscard]] control::DrainReply account() const;
  std::uint32_t add_cut_off(control::DrainReply& reply);
  void add_unfinished_transfers(CutOff& cut_off);
  [[nodiscard]] base::TimePoint now() const { return system_.clock().now(); }
  [[nodiscard]] actors::RunTracker& runs() const { return system_.core().runs(); }

  NodeCore& core_;
  actors::ActorSystem& system_;
  Hosting& hosting_;
  DrainCourse& course_ = hosting_.drainer().course();
  ClusterTasks& tasks_;
  const Signal slots_moved_{tasks_};
  bool has_moved_slots_ = false;  ///< other nodes have taken some
  std::string spared_;
  std::vector<Left> callers_;
  base::TimePoint began_at_;
  std::vector<Hosting::Movable> held_at_begin_;
  /// Since then, the drain waits only for acknowledgements.
  base::TimePoint work_done_at_ = base::time_never;
  /// The bytes that the link to each member had taken at that time.
  std::map<base::NodeId, std::uint64_t> queued_when_done_;
  /// Messages that no new holder took.
  std::size_t messages_left_ = 0;
  std::set<std::string> kinds_of_messages_left_;  ///< the first hundred types and receivers
  bool is_node_ending_ = false;

  mutable base::Mutex mutex_;
  std::optional<control::DrainReply> departure_ TROUPE_GUARDED_BY(mutex_);
  std::vector<std::function<void()>> wakes_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

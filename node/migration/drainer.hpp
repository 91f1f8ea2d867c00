#pragma once

#include <set>
#include <string>

#include "node/hosting/crews.hpp"
#include "node/migration/actor_drain.hpp"
#include "node/migration/drain_pacer.hpp"

namespace troupe::node {

/// The steps of a drain that end the actors of this node, and move its slots. NodeDrain::drain()
/// takes them in their order.
///
/// If only this node hosts some kinds, it stays a full member while open handlers and jobs may need
/// them. Meanwhile the kinds that other nodes host too work on as before, and so do batches and
/// schedules. The last node stays until its jobs have ended, and those of its batches on nodes that
/// leave, because they may submit and read.
///
/// Owned by the cluster thread.
class Drainer : private HostingParts {
 public:
  Drainer(const HostingParts& parts, Crews& crews) : HostingParts(parts), crews_(crews) {}

  /// Handlers and jobs that are still open after `time` are cut off.
  void begin(base::Duration time);
  /// Returns whether the node is the only host of some kind, or the last node. Then the next three
  /// steps follow.
  Task<bool> await_turn();
  Task<> finish_handlers();
  Task<> finish_jobs_and_mail();
  Task<> finish_crews();
  /// Tell the cluster right after this call. Its orders then close() the slots.
  void begin_handover();
  /// Closes a slot, now or in its turn.
  void close(const registry::StopHere& order) { pacer_.close(order); }
  /// The node has left or ends. No step returns any more.
  void stop() { tasks_.cancel_all(); }

  [[nodiscard]] DrainCourse& course() { return course_; }
  [[nodiscard]] ActorDrain& actors() { return actors_; }
  [[nodiscard]] const ActorDrain::CutOff& cut_off() const { return actors_.handlers_cut_off(); }
  /// Whether the time is over, and a sender that cannot move still waits for the end of a job.
  [[nodiscard]] bool awaits_stopped_jobs() const;

 private:
  Task<> await_joint_stop();
  void cut_off_workers();
  void shut_slots(const std::function<bool(const std::string& slot)>& is_spared = nullptr);
  [[nodiscard]] bool stays_open(const std::string& kind) const;
  Task<> move_slots();
  Task<> shut_slots_in_turns();
  Task<> run_rounds_until(std::function<bool()> is_done);
  void run_round();
  Task<> watch_jobs_of_leavers();
  Task<> ask_for_jobs(base::ActorId batch, std::shared_ptr<void> answers);
  [[nodiscard]] bool has_finished_jobs();
  [[nodiscard]] bool has_finished_mail();
  [[nodiscard]] bool has_stored_results();
  /// The kinds of the program that have another host, or those that have none.
  [[nodiscard]] LastMail::Scope own_kinds(bool with_successor) const;
  [[nodiscard]] LastMail::Scope plan_mail();
  [[nodiscard]] bool awaits_slots_of_leavers() const;
  [[nodiscard]] bool awaits_only_workers() const {
    return course_.phase() == DrainPhase::jobs || course_.phase() == DrainPhase::crews;
  }
  [[nodiscard]] actors::RunTracker& runs() const { return system_.core().runs(); }
  [[nodiscard]] base::TimePoint now() const { return tasks_.now(); }

  Crews& crews_;
  ClusterTasks tasks_{loop_, system_};
  DrainCourse course_;
  Successors successors_{*this};
  SlotKeeper keeper_{tasks_, claims_, catalog_};
  DrainPacer pacer_{*this, tasks_, keeper_};
  LastMail mail_{*this, tasks_};
  ActorDrain actors_{*this, tasks_, keeper_, mail_, course_};
  /// The kinds with another host, while they work on here.
  std::set<std::string> working_on_;
  /// Those that their actors had at the start. They may need the kinds that only this node hosts.
  OpenHandlers earlier_handlers_;
  base::TimePoint last_handlers_at_{};   ///< from then on, no slot works on
  std::size_t ending_names_ = 0;         ///< in the last round
  int idle_polls_ = 0;                   ///< begun since a job was seen on a node that leaves
  bool has_unseen_client_mail_ = false;  ///< jobs have kept the node open to clients
  bool is_only_host_ = false;            ///< of some kind of the program
  bool may_crews_need_node_ = false;     ///< only this node hosts some kind that is no pool
};

}  // namespace troupe::node

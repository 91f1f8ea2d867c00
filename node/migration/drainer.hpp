#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "node/hosting/catalog.hpp"
#include "node/hosting/crews.hpp"
#include "node/migration/child_work.hpp"
#include "node/migration/drain_pacer.hpp"
#include "node/migration/drain_phase.hpp"
#include "node/migration/last_mail.hpp"
#include "node/migration/open_looks.hpp"
#include "node/migration/slot_keeper.hpp"
#include "node/routing/client_gate.hpp"

namespace troupe::node {

/// Ends the actors of a node that leaves, each when its open handlers have ended and its children
/// have no work.
///
/// An actor begins no new message, unless an open handler may wait for it:
///
/// - a request from an actor of this node that has an open handler
/// - a message without a reply, while the actor holds a ReplyTo
/// - in a few short windows, any message from an actor, because a chain may pass other nodes
///
/// Such a message also starts its actor again, if open handlers keep its slot on this node.
///
/// An actor that no other node can take over also handles its mail; see LastMail. A slot that can
/// move stays open while an earlier handler holds it here; see SlotKeeper.
///
/// If only this node hosts some kinds, it stays a full member while open handlers and jobs may need
/// them. Meanwhile the kinds that other nodes host too work on as before, and so do batches and
/// schedules. The last node stays until its jobs have ended, and those of its batches on nodes that
/// leave, because they may submit and read.
///
/// An actor with running jobs waits a moment for the news that other nodes leave too. If it has no
/// node to move to, it waits for its jobs on the nodes that leave.
///
/// Owned by the cluster thread.
class Drainer {
 public:
  Drainer(ClusterLoop& loop, actors::ActorSystem& system, const Kinds& kinds,
          const HostedKinds& hosted, const NameDirectory& names, const Claims& claims,
          Catalog& catalog, Crews& crews, const ClientGate& clients)
      : loop_(loop),
        system_(system),
        kinds_(kinds),
        hosted_(hosted),
        names_(names),
        claims_(claims),
        catalog_(catalog),
        crews_(crews),
        clients_(clients),
        keeper_(loop, system, claims, catalog),
        pacer_(loop, system, claims, catalog, keeper_),
        mail_(loop, system, names, claims, catalog) {}

  /// Cuts off the handlers that are still open after `time`. Calls `leave` when the slots may go:
  /// at once, or after the open handlers if only this node hosts some of the names that they may
  /// need.
  void start(base::Duration time, std::function<void()> leave);
  /// Ends only the actors of one slot that moves, in the same way. The slots of one batch share
  /// their time. Not for a Drainer that is also start()ed.
  void empty_slot(const std::string& slot, base::Duration time);
  /// Closes a slot, now or in its turn.
  void close(const registry::StopHere& order) { pacer_.close(order); }
  [[nodiscard]] DrainCourse& course() { return course_; }
  /// The number of handlers that were cut off, by the names of their actors.
  [[nodiscard]] const std::map<std::string, std::uint32_t>& cut_off() const { return cut_off_; }
  /// Whether the time is over, and a sender that cannot move still waits for the end of a job.
  [[nodiscard]] bool awaits_stopped_jobs() const;

 private:
  /// Which messages may begin in one round. Shared with the actors.
  struct Admission {
    std::set<std::uint64_t> open_actors;
    bool is_wide = false;
    /// They stay for mail, and have no open handler. MailRule alone admits their requests.
    std::set<std::uint64_t> idle_actors{};
    [[nodiscard]] bool admits(const actors::MessageBlock& message) const;
  };
  struct Progress {
    base::ActorId actor{};
    bool is_asked = false;
    bool is_open = false;
    std::uint32_t handlers = 0;
    std::shared_ptr<ChildWork> children{};  ///< null if it has had none
    std::set<base::NodeId> job_nodes{};     ///< where its jobs run
    bool is_kept_overdue = false;
    bool has_own_work = false;  ///< for LastMail; its children do not count
    bool lingers = false;       ///< it has coroutines, but none for which a drain waits
  };
  /// An actor that works on, and may still have a handler from before the drain.
  struct Earlier {
    base::ActorId actor{};
    bool is_asked = false;
  };
  /// When the node decides whether other nodes can take over.
  struct Turns {
    base::TimePoint with_jobs;
    base::TimePoint with_mail;
    base::TimePoint bound_from;  ///< a node that still has mail then keeps to its turn
  };
  using Round = std::shared_ptr<const Admission>;

  void shut_slots(const std::function<bool(const std::string& slot)>& is_spared = nullptr);
  void leave();
  void watch_earlier_handlers();
  void ask_for_earlier_handlers(const std::string& name, base::ActorId actor, bool is_first);
  void watch_jobs_of_leavers();
  void run_round();
  void run_round_of_moves(std::uint64_t batch);
  void inspect_slot(const Catalog::Slot& slot, const Round& round);
  [[nodiscard]] Round plan_round();
  void start_needed(const Round& round);
  void start_deferred(const std::string& name, const Round& round);
  void inspect(const std::string& name, const Round& round, bool is_new);
  void inspect_queue(const std::string& name);
  void on_inspected(const std::string& name, Progress progress,
                    const std::vector<base::ActorId>& children, std::optional<MailLook> mail);
  [[nodiscard]] Turns plan_turns(base::Duration time) const;
  void await_turn(const Turns& turns, bool had_mail);
  void begin();
  void cut_off_workers();
  void note_cut_off(const std::string& name, const Progress& progress);
  void leave_if_done();
  [[nodiscard]] bool finish_jobs();
  [[nodiscard]] bool finish_mail();
  [[nodiscard]] bool finish_results();
  /// The kinds of the program that have another host, or those that have none.
  [[nodiscard]] LastMail::Scope own_kinds(bool with_other_host) const;
  [[nodiscard]] LastMail::Scope plan_mail();
  [[nodiscard]] bool awaits_slots_of_leavers() const;
  [[nodiscard]] bool awaits_only_workers() const;
  [[nodiscard]] bool is_last_node() const;
  [[nodiscard]] bool only_passes_on(const std::string& kind) const;
  [[nodiscard]] bool stays_open(const std::string& kind) const;
  [[nodiscard]] bool has_other_host(const std::string& kind) const;
  [[nodiscard]] bool must_await_jobs(const std::string& name,
                                     const std::set<base::NodeId>& nodes) const;
  [[nodiscard]] base::Duration waited_for_streams() const;

  ClusterLoop& loop_;
  actors::ActorSystem& system_;
  const Kinds& kinds_;
  const HostedKinds& hosted_;
  const NameDirectory& names_;
  const Claims& claims_;
  Catalog& catalog_;
  Crews& crews_;
  const ClientGate& clients_;
  SlotKeeper keeper_;
  DrainPacer pacer_;
  LastMail mail_;
  DrainCourse course_;
  std::function<void()> tell_cluster_;
  base::TimePoint began_at_{};
  base::TimePoint ends_at_{};
  base::TimePoint last_handlers_at_{};   ///< from then on, no slot works on
  bool has_unseen_client_mail_ = false;  ///< jobs have kept the node open to clients
  bool is_overdue_ = false;    ///< set when the jobs are stopped, so that no actor ends before that
  bool is_only_host_ = false;  ///< of some kind of the program
  bool may_crews_need_node_ = false;  ///< only this node hosts some kind that is no pool
  int idle_surveys_ = 0;              ///< begun since a job was seen on a node that leaves
  OpenLooks survey_{system_};         ///< the batches that have yet to tell where their jobs run
  /// The kinds with another host, while they work on here.
  std::set<std::string> working_on_;
  std::set<std::string> moving_;  ///< the slots of empty_slot()
  std::uint64_t batches_ = 0;     ///< of such slots; only the rounds of the last one go on
  std::map<std::string, Earlier> earlier_;
  std::map<std::string, Progress> progress_;
  std::map<std::string, std::uint32_t> cut_off_;
};

}  // namespace troupe::node

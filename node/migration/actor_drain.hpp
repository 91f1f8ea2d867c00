#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "node/migration/drain_phase.hpp"
#include "node/migration/last_mail.hpp"
#include "node/migration/slot_keeper.hpp"
#include "node/migration/successors.hpp"

namespace troupe::node {

/// Ends the actors of slots that move by a deadline: all slots of a node that leaves, or some whose
/// move an operator forces. One coroutine for each actor holds its messages, waits until it is
/// quiet, and hands it over.
///
/// A held actor begins no new message, unless an open handler may wait for it:
///
/// - a request from an actor of this node that has an open handler
/// - a message without a reply, while the actor holds a ReplyTo
/// - in a few short *windows*, any message from an actor, because a chain may pass other nodes
///
/// Such a message also starts its actor again, if open handlers keep its slot on this node. An
/// actor that no other node can take over also handles its mail; see LastMail.
///
/// Its owner calls it in *rounds*, because actors start and messages arrive while slots move. Owned
/// by the cluster thread.
class ActorDrain : private HostingParts {
 public:
  static constexpr base::Duration round_interval = std::chrono::milliseconds{5};
  /// Nodes that are stopped together know of each other after this time.
  static constexpr base::Duration joint_stop_time = std::chrono::milliseconds{250};
  using CutOff = std::map<std::string, std::uint32_t>;

  /// All of them outlive it.
  ActorDrain(const HostingParts& parts, ClusterTasks& tasks, const SlotKeeper& keeper,
             LastMail& mail, const DrainCourse& course)
      : HostingParts(parts), tasks_(tasks), keeper_(keeper), mail_(mail), course_(course) {}

  /// Ends the actors of a slot that moves, in rounds of its own. The slots of one batch share their
  /// time. Not for a node that leaves.
  void empty_slot(const std::string& slot, base::Duration time);

  // For a node that leaves.
  void set_deadline(base::TimePoint deadline);
  /// Further slots have shut. The windows and the time of streams begin anew.
  void restart() { began_at_ = tasks_.now(); }
  /// From now on no actor stays for its open handlers.
  void cut_off() { is_overdue_ = true; }
  /// Decides which messages are admitted. The requests of `also_open` are, as of actors that it
  /// holds.
  void begin_round(const OpenHandlers::Actors& also_open, bool keeps_window_open);
  /// How long the next round should wait, for the actors that could not end since the last call.
  [[nodiscard]] base::Duration take_pause_for_groups();
  /// These two do nothing for an actor that it already holds.
  void end_actors_of(const Catalog::Slot& slot);
  void end_actor(const std::string& name) { hold(name, LastMail::Past::running); }
  /// Starts an actor in a slot that has shut, and holds it from its first message on.
  void start_actor(const std::string& name);
  /// Does so for the names for which an admitted message waits.
  void start_awaited_actors();
  void note_cut_off(const std::string& name, const actors::OpenWork& work,
                    base::ActorId actor = {});

  [[nodiscard]] bool is_empty() const { return held_.empty(); }
  [[nodiscard]] bool is_overdue() const { return is_overdue_; }
  [[nodiscard]] base::TimePoint began_at() const { return began_at_; }
  [[nodiscard]] base::TimePoint deadline() const { return deadline_; }
  /// Whether a sender that cannot move still waits for the end of a job that was stopped.
  [[nodiscard]] bool awaits_stopped_jobs() const;
  /// The number of handlers that were cut off, by the names of their actors.
  [[nodiscard]] const CutOff& handlers_cut_off() const { return cut_off_; }

 private:
  /// Which messages may begin. Actors read it in their turns, so a change makes a new one.
  struct Admission {
    std::set<base::ActorId> open_actors{};
    /// They stay for mail, and have no open handler. MailRule alone admits their requests.
    std::set<base::ActorId> idle_actors{};
    bool is_window_open = false;
    base::TimePoint began_at{};

    bool operator==(const Admission&) const = default;
    [[nodiscard]] bool admits(const actors::MessageBlock& message,
                              actors::ActorSystem& system) const;
  };
  struct Report {
    actors::OpenWork work{};
    std::set<base::NodeId> job_nodes{};  ///< where its jobs run
    std::optional<MailReport> mail{};
    /// It has only coroutines for which no drain waits, such as the reader of an endless stream.
    /// They hold its mailbox, so it cannot handle its mail before it has ended.
    bool is_stuck = false;
  };
  struct Held {
    std::string name;
    std::string slot;
    std::string kind;
    Signal wake;
    std::shared_ptr<const Admission> admission{};  ///< that the actor knows
    bool is_open = true;
    bool is_idle = true;
    bool awaits_round = false;  ///< it waits for something that the actor cannot report
    bool awaits_stopped_jobs = false;
  };

  void hold(const std::string& name, LastMail::Past past);
  Task<> end_when_quiet(base::ActorId actor, LastMail::Past past);
  Task<std::optional<Report>> inspect(base::ActorId actor, LastMail::Past past);
  [[nodiscard]] bool must_stay(Held& held, const Report& report) const;
  [[nodiscard]] bool must_await_jobs(const Held& held, const std::set<base::NodeId>& nodes) const;
  [[nodiscard]] bool is_in_window() const;
  [[nodiscard]] actors::DrainTerms terms() const;
  Task<> run_rounds_of_move(std::uint64_t batch);

  ClusterTasks& tasks_;
  const SlotKeeper& keeper_;
  LastMail& mail_;
  const DrainCourse& course_;
  const Successors successors_{*this};
  base::TimePoint began_at_{};
  base::TimePoint deadline_{};
  bool is_overdue_ = false;
  std::shared_ptr<const Admission> admission_ = std::make_shared<Admission>();
  std::map<base::ActorId, Held> held_;  ///< each is erased by its coroutine
  std::set<std::string> moving_;        ///< the slots of empty_slot()
  std::uint64_t batches_ = 0;           ///< of such slots; only the rounds of the last one go on
  std::int64_t awaiting_turn_ = 0;      ///< quiet actors that their tree has kept from ending
  CutOff cut_off_;
};

}  // namespace troupe::node

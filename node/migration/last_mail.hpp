#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/hosting/catalog.hpp"
#include "node/loop/cluster_tasks.hpp"
#include "node/migration/mail_rule.hpp"

namespace troupe::node {

/// Follows the mail of the kinds that no other node can take over, until it is handled (G12).
///
/// It tells MailRule of actors, pools and parked messages. ActorDrain gives the actors their
/// passes, and starts the wanted names. Owned by the cluster thread.
class LastMail : private HostingParts {
 public:
  using Start = std::function<void(const std::string& name)>;

  LastMail(const HostingParts& parts, ClusterTasks& tasks) : HostingParts(parts), tasks_(tasks) {}

  struct Scope {
    std::set<std::string> kinds{};
    std::set<std::string> pools{};     ///< those of the kinds that are pools
    bool is_all_accepted = false;      ///< clients or leaving nodes may have brought further mail
    std::set<std::string> accepted{};  ///< else only for these names
    base::TimePoint idle_until{};      ///< no actor waits for further mail after this
  };
  /// Before the first round: whether an actor or a pool of these kinds may have mail. A pool counts
  /// if it has not answered by the deadline.
  Task<bool> is_any_waiting(Scope scope, base::TimePoint deadline);
  /// Further slots of the same kinds have shut.
  void renew() { scope_.kinds.clear(); }
  /// Each round of the drain has these two calls around its inspections of the actors.
  void begin_round(Scope scope);
  void end_round(const Start& start);

  [[nodiscard]] bool covers(const std::string& kind) const { return scope_.kinds.contains(kind); }
  /// What the actor has done until its inspection.
  enum class Past : std::uint8_t { started_now, running, held };
  /// For the next inspection of the running actor of a name.
  [[nodiscard]] MailPass take_pass(const std::string& name, Past past);
  void on_report(const std::string& name, base::ActorId actor, const MailReport& report);
  [[nodiscard]] bool is_done() const { return rule_.is_done(); }
  [[nodiscard]] bool keeps_idle_actors() const {
    return !is_done() && tasks_.now() < scope_.idle_until;
  }

 private:
  /// A pool stays open for the handlers that need it. So its messages are counted instead.
  struct Pool {
    bool is_asked = false;
    std::uint64_t owed = 0;      ///< it works until it has finished so many messages
    std::uint64_t finished = 0;  ///< at the last report
    bool has_moved = false;      ///< it has finished a message that it did not owe
  };
  struct PoolCounts {
    std::uint64_t accepted = 0;
    std::uint64_t finished = 0;
  };

  /// For the turn of a pool, also of one whose workers are clients.
  [[nodiscard]] static PoolCounts count_in_turn(actors::Activation actor);
  [[nodiscard]] bool awaits_external_worker() const;
  void forget_ended();
  void cut(const std::function<bool(const std::string& name)>& fits);
  Task<> inspect_pool(std::string name, base::ActorId actor);
  [[nodiscard]] bool has_queued(const std::string& name) const;
  /// The names of the scope that have no watched actor, and for which mail of such a sender waits.
  [[nodiscard]] std::vector<std::string> parked(
      const std::function<bool(std::uint64_t sender)>& fits) const;
  [[nodiscard]] bool may_start_later(const std::string& name) const;

  ClusterTasks& tasks_;
  Scope scope_;
  bool has_awaited_external_worker_ = false;  ///< in the last round
  MailRule rule_;
  std::map<std::string, Pool> pools_;
};

}  // namespace troupe::node

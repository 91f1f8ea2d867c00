#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "registry/names/log_entry.hpp"
#include "registry/names/store_state.hpp"

namespace troupe::node {

/// Finds out for one process whether a failover of the database has lost commits, and since when.
///
/// A node can check only its own commits. But its next save may follow from a message that another
/// node has sent after a lost commit. So its states wait until every incarnation has renewed on the
/// new server, which a node does only after its own check. If an incarnation ends before that,
/// nobody can vouch for its commits. They count as lost, unless the server should have all.
///
/// Thread-safe. It outlives the incarnations of its node.
class LossWatch {
 public:
  /// These two are the calls of store::StateMachine.
  void on_commits_lost();
  void on_other_history(std::uint64_t server, bool is_loss_unlikely);
  /// An entry of the log says that this incarnation has checked its commits on that server.
  void on_check(const base::NodeId& incarnation, std::uint64_t server);

  /// Call it after each complete read of the log. A result has to be added to the log before any
  /// request is answered; then call on_reported(), and read again.
  [[nodiscard]] std::optional<registry::LogEntry> on_read(const registry::StoreState& names,
                                                          const base::NodeId& own,
                                                          base::WallTime now);
  void on_reported();
  /// Whether on_read() has to come before this node's next entry.
  [[nodiscard]] bool has_news() const;
  /// For LogEntry::checked. Nothing before the first change of the server.
  [[nodiscard]] std::optional<std::uint64_t> new_server() const;
  /// Whether the table of states may go on.
  [[nodiscard]] bool is_settled() const;

 private:
  using Renewals = std::map<base::NodeId, std::uint64_t>;
  /// A store that has this renewal has all commits before that time.
  struct Renewal {
    base::NodeId incarnation;
    std::uint64_t count = 0;
    base::WallTime sent_after{};
  };

  void await_lives(const Renewals& lives, const base::NodeId& own) TROUPE_REQUIRES(mutex_);
  /// Returns the name of an incarnation whose commits count as lost, or an empty one.
  [[nodiscard]] std::string note_checks(const Renewals& lives) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] registry::LostCommits span_of_loss(const Renewals& lives, base::WallTime now) const
      TROUPE_REQUIRES(mutex_);
  void note_renewal(const Renewals& lives, const base::NodeId& own, base::WallTime now)
      TROUPE_REQUIRES(mutex_);

  mutable base::Mutex mutex_;
  bool has_loss_ TROUPE_GUARDED_BY(mutex_) = false;  ///< that is not in the log yet
  bool is_history_new_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_loss_possible_ TROUPE_GUARDED_BY(mutex_) = false;  ///< since the last settled read
  std::optional<std::uint64_t> server_ TROUPE_GUARDED_BY(mutex_);
  /// The server of each incarnation's last check.
  std::map<base::NodeId, std::uint64_t> checks_ TROUPE_GUARDED_BY(mutex_);
  Renewals awaited_ TROUPE_GUARDED_BY(mutex_);  ///< as the new server had them at first
  std::optional<registry::LostCommits> span_ TROUPE_GUARDED_BY(mutex_);  ///< while in doubt
  /// Of the last read that has found no loss.
  std::uint64_t boot_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint64_t revision_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::optional<base::WallTime> read_at_ TROUPE_GUARDED_BY(mutex_);
  /// The own ones, the oldest first. The older they are, the fewer are kept.
  std::vector<Renewal> renewals_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

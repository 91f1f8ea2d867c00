#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/rules/exit_reason.hpp"
#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "base/outcome.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

/// The watches between actors of this node and of one incarnation of another node.
///
/// Thread-safe. Keeps for each pair of actors whether a watch is wanted and what the peer was told.
/// So at most one change for each pair waits for a full link. Holds its lock while it calls the
/// link, so that records stay in order. Keeps nothing after lose() and take_theirs().
class PeerWatches {
 public:
  struct Pair {
    base::ActorId watcher;
    base::ActorId watched;
    auto operator<=>(const Pair&) const = default;
  };
  /// A longer text of an actor's end is cut.
  static constexpr std::size_t end_text_bytes_max = 1024;

  /// An actor of this node watches one of the peer. If accepted, one notice follows, by end() or
  /// lose(). If node_lost, none follows.
  [[nodiscard]] base::Outcome watch(const Pair& pair, transport::Link& link)
      TROUPE_EXCLUDES(mutex_);
  void unwatch(const Pair& pair, transport::Link& link) TROUPE_EXCLUDES(mutex_);
  /// Tells the peer that an actor of this node has ended, which the peer watches.
  void tell_end(const Pair& pair, actors::ExitReason reason, const std::string& text,
                transport::Link& link, const std::string& restarting_parent = {})
      TROUPE_EXCLUDES(mutex_);

  /// The peer reports that its actor has ended. Returns false if no actor here watches it.
  [[nodiscard]] bool end(const Pair& pair) TROUPE_EXCLUDES(mutex_);
  /// The peer reports that its actor watches one of this node.
  void watched(const Pair& pair) TROUPE_EXCLUDES(mutex_);
  /// The peer reports that its actor has stopped watching.
  void unwatched(const Pair& pair) TROUPE_EXCLUDES(mutex_);

  /// Sends waiting records until the link is full.
  void say_waiting(transport::Link& link) TROUPE_EXCLUDES(mutex_);
  /// The peer was lost. Returns the watches whose watchers need a notice, in order.
  [[nodiscard]] std::vector<Pair> lose() TROUPE_EXCLUDES(mutex_);
  /// The open watches of the peer's actors. A lost peer never ends them.
  [[nodiscard]] std::set<Pair> take_theirs() TROUPE_EXCLUDES(mutex_);
  /// The number of pairs with a waiting record.
  [[nodiscard]] std::size_t waiting() const TROUPE_EXCLUDES(mutex_);

 private:
  struct Watch {
    bool is_wanted = false;
    bool is_told = false;  ///< the peer knows the watch
  };
  using Watches = std::map<Pair, Watch>;

  base::Outcome say(Watches::value_type& entry, transport::Link& link) TROUPE_REQUIRES(mutex_);
  void settle(Watches::iterator entry) TROUPE_REQUIRES(mutex_);

  mutable base::Mutex mutex_;
  bool lost_ TROUPE_GUARDED_BY(mutex_) = false;
  /// All watches that are wanted or known to the peer.
  Watches watches_ TROUPE_GUARDED_BY(mutex_);
  /// The pairs for which the peer has to be told a change.
  std::set<Pair> waiting_ TROUPE_GUARDED_BY(mutex_);
  /// Waiting records of ended actors.
  std::map<Pair, base::Bytes> ends_ TROUPE_GUARDED_BY(mutex_);
  std::set<Pair> theirs_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

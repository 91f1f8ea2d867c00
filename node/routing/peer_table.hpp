#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "node/routing/peer_sink.hpp"
#include "node/routing/remote_sink.hpp"

namespace troupe::node {

/// The sinks of the other nodes: those with a link, and those that references name.
///
/// Thread-safe. Frees the RemoteSink of a node without a link within twice `unlinked_kept`. The
/// PeerSink stays if there was ever a reference to it. No timer may run after the table's end.
///
/// A lost node may return with the same incarnation, if this process has joined again, or if both
/// sides have forgotten each other. It gets new sinks, and old references to it stay lost.
class PeerTable {
 public:
  /// Longer than any pause before an ask is repeated, which needs its RemoteSink.
  static constexpr base::Duration unlinked_kept = std::chrono::seconds{30};
  /// The number of nodes that references may name although they never had a link.
  static constexpr std::size_t strangers_max = 65'536;

  PeerTable(actors::SystemCore& system, NameDirectory& names) : system_(system), names_(names) {}

  /// The sink for a reference. Null if the node would exceed `strangers_max`.
  [[nodiscard]] actors::MessageSink* refer(const base::NodeId& node);
  /// The sink for a new link.
  [[nodiscard]] std::shared_ptr<RemoteSink> link_up(const base::NodeId& node);
  /// Call it after RemoteSink::lose().
  void link_down(const base::NodeId& node);

  /// Null if the node has no link, and no reference to it was made recently.
  [[nodiscard]] std::shared_ptr<RemoteSink> find(const base::NodeId& node) const;
  [[nodiscard]] std::vector<std::shared_ptr<RemoteSink>> all() const;
  /// Whether references to this incarnation are lost, although it has a new sink.
  [[nodiscard]] bool has_returned(const base::NodeId& node) const;

 private:
  struct Entry {
    std::shared_ptr<RemoteSink> remote;
    PeerSink* sink = nullptr;    ///< null if it was retired without a reference
    base::TimePoint kept_until;  ///< time_never while it has a link
  };
  using Entries = std::map<base::NodeId, Entry>;

  Entry& entry_of(const base::NodeId& node) TROUPE_REQUIRES(mutex_);
  Entries::iterator retire(Entries::iterator entry) TROUPE_REQUIRES(mutex_);
  void sweep_later() TROUPE_REQUIRES(mutex_);
  void sweep() TROUPE_EXCLUDES(mutex_);

  actors::SystemCore& system_;
  NameDirectory& names_;
  mutable base::Mutex mutex_;
  /// Sorted by peer, then by age. A map would double the bytes that a dead peer leaves.
  std::vector<std::unique_ptr<PeerSink>> sinks_ TROUPE_GUARDED_BY(mutex_);
  Entries entries_ TROUPE_GUARDED_BY(mutex_);
  /// Detached, but threads may still use them.
  std::vector<Entry> retired_ TROUPE_GUARDED_BY(mutex_);
  std::size_t strangers_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool is_sweep_planned_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::node

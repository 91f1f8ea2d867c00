#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "actors/coroutine/task.hpp"
#include "jobs/admin/queue_counts.hpp"
#include "node/monitoring/busy_sampler.hpp"
#include "node/monitoring/job_watch.hpp"
#include "node/monitoring/load_rates.hpp"
#include "node/monitoring/topic_clients.hpp"

namespace troupe::node {

/// Events of so many milliseconds count as happening now.
inline constexpr std::int64_t recent_ms = 10'000;

[[nodiscard]] inline std::int64_t unix_ms(base::WallTime time) {
  return time.time_since_epoch() / std::chrono::milliseconds{1};
}

/// What one node knows of its own load, events and traces. Owned by the cluster thread.
class NodeWatch {
 public:
  /// The control service of a living member.
  struct Peer {
    base::NodeId node;
    actors::AnyRef control;
  };
  struct Parts {
    actors::ActorSystem& system;
    actors::Scheduler& cluster_thread;
    actors::Topics& topics;
    const WorkerGauge& workers;
    std::function<base::Histogram()> commits;
    /// With this node.
    std::function<std::vector<Peer>()> peers;
    /// Null while it is not open.
    std::function<std::shared_ptr<base::StateStore>()> store;
    /// The member that is in charge of the QueueCounts. Empty if none has a store with marks.
    std::function<std::optional<Peer>()> counter;
    /// Of this node, by pool.
    std::function<actors::Task<WorkerCounts>()> count_workers;
    /// Called each second; see actors::PoolNames.
    std::function<void()> name_pools = [] {};
  };

  explicit NodeWatch(Parts parts);

  /// Takes a reading, and writes the events to the log.
  void begin_second();
  /// Call it each second. A node acts while its lease holds.
  void follow_marks(bool acts, std::uint64_t view_version);
  /// Whether it has acted before, but did not at the last follow_marks(). Any thread.
  [[nodiscard]] bool is_paused() const { return is_paused_; }
  /// Any thread may use these counts.
  [[nodiscard]] QueueCounts& queue_counts() const { return *queue_counts_; }
  [[nodiscard]] std::optional<Peer> counter() const { return parts_.counter(); }
  [[nodiscard]] auto count_workers() const { return parts_.count_workers(); }
  /// The WatchActor, which starts when it is first needed. Empty if the node is ending.
  [[nodiscard]] actors::AnyRef service();
  [[nodiscard]] const BusySampler& sampler() const { return sampler_; }
  [[nodiscard]] TopicClients& topic_clients() { return topic_clients_; }
  [[nodiscard]] std::vector<Peer> peers() const { return parts_.peers(); }

  /// Adds kinds, and busy and failing actors, to the result of walk_queues(). It is not merged.
  [[nodiscard]] control::TopReply load(std::vector<control::ActorLoad> queues) const;
  [[nodiscard]] control::HistoryReply history() const;
  /// `after` and `next` are numbers.
  [[nodiscard]] control::EventsReply events(const control::Events& request) const;
  [[nodiscard]] control::SpansReply spans(const base::TraceContext& trace) const;

 private:
  [[nodiscard]] LoadRates::Reading read() const;
  void log_events() const;

  const Parts parts_;
  actors::Observer& observer_;
  /// Those who look are not shown.
  const std::vector<actors::KindId> hidden_;
  BusySampler sampler_;
  LoadRates rates_;
  TopicClients topic_clients_;
  const std::shared_ptr<QueueCounts> queue_counts_;
  std::uint64_t told_mark_changes_ = 0;
  std::uint64_t counted_view_ = 0;
  bool has_acted_ = false;
  std::atomic<bool> is_paused_{false};
  actors::AnyRef service_;
};

}  // namespace troupe::node

#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/jobs/pool_rules.hpp"
#include "actors/observe/kind_figures.hpp"
#include "actors/observe/own_metrics.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/system/blocking_calls.hpp"
#include "base/clock.hpp"
#include "protocol/control_protocol.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

struct ProcessUsage {
  std::uint64_t resident_bytes = 0;
  double cpu_seconds = 0;
};
[[nodiscard]] ProcessUsage process_usage();

/// How near a node is to its capacity.
struct CapacityFigures {
  std::map<std::string, bool> overloads{};      ///< by cause
  std::map<std::string, std::uint64_t> shed{};  ///< asks, by cause
  double load = 0;
  std::uint64_t memory_bound = 0;
  std::uint64_t memory_used = 0;
  std::uint64_t evictions = 0;
  std::uint64_t moves_by_load = 0;
  std::uint64_t waiting_lists = 0;
  // See Expirer::Figures.
  std::uint64_t expiry_deletions = 0;
  std::uint64_t expiry_wakes = 0;
  double expiry_lag_seconds = 0;
};

/// Empty on all nodes but one; see QueueCounts.
struct MarkFigures {
  bool is_in_charge = false;
  bool is_partial = false;
  bool lacks_index = false;
  std::int64_t age_ms = 0;
  /// The jobs that count in base::QueueMark. Each receiver is in MetricsSnapshot::work too.
  std::map<std::string, control::ReceiverLoad> by_receiver{};
};

/// The longest times among the jobs that a node runs for one pool; see actors::RunningJob.
struct SilenceFigures {
  base::Duration quiet{};
  base::Duration idle{};
};

/// See control::ScheduleCheck.
struct TroubledSchedule {
  std::string name{};
  std::string receiver{};
  std::string trouble{};
};

/// The figures of a node at one moment.
struct MetricsSnapshot {
  std::string version;
  std::string cluster;
  std::string node;
  base::Duration uptime{0};
  bool is_ready = false;
  std::uint64_t actors = 0;
  std::uint64_t open_asks = 0;
  std::uint64_t names_held = 0;
  actors::LedgerSnapshot ledger;
  /// The number of members by state, with the names of `troupe node ls`.
  std::map<std::string, std::uint64_t> members;
  std::uint64_t store_waiting = 0;  ///< states that are not stored yet
  base::Duration store_failing{0};  ///< for so long the store has not answered
  transport::TransportCounters transport;
  base::Duration store_oldest{0};            ///< for so long its oldest request has waited
  std::map<std::string, bool> conditions{};  ///< all codes, so that no series comes and goes
  actors::FiguresByKind kinds{};
  base::Histogram commits{};
  std::uint64_t deliveries_waiting = 0;
  std::uint64_t spans_dropped = 0;
  ProcessUsage process{};
  actors::OwnMetrics::All own{};
  std::vector<actors::WorkFigures> work{};
  base::WallTime time{};
  CapacityFigures capacity{};
  std::map<std::string, SilenceFigures> silences{};               ///< by receiver
  std::map<std::string, std::vector<std::string>> quarantined{};  ///< sites, by receiver
  std::vector<TroubledSchedule> schedules{};
  std::uint64_t transit_limit = 0;
  std::map<std::string, std::uint64_t> transit_bytes{};    ///< by use of the base::TransitBudget
  std::map<std::string, std::uint64_t> transit_waiting{};  ///< bookings, by use
  actors::PoolRules::All rules{};
  MarkFigures marks{};
  std::uint64_t store_losses = 0;  ///< see registry::LostCommits
  actors::BlockingCalls::Counts blocking{};
};

/// Writes the figures in Prometheus' text format. Uses base units, and counters end in `_total`. No
/// label contains the name or number of an actor, so that the number of series is bounded.
[[nodiscard]] std::string metrics_text(const MetricsSnapshot& snapshot);

}  // namespace troupe::node

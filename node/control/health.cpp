#include <chrono>
#include <string>
#include <utility>

#include "base/log.hpp"
#include "base/version.hpp"
#include "node/node_core.hpp"

// What a node tells of itself: its health, its figures, and why its named actors pause.

namespace troupe::node {

using base::LogLevel;

control::HealthReply NodeCore::health() const {
  base::MutexLock lock{mutex_};
  control::HealthReply reply{true, ready_ && !leaving_, {}};
  if (leaving_) {
    reply.reason = "it is leaving the cluster";
  } else if (!ready_) {
    reply.reason = not_ready_because_;
  } else {
    reply.reason = pause_;
  }
  return reply;
}

std::string NodeCore::pause() const {
  const base::Duration since = clock_.now() - cluster_->acts_until();
  if (!knows_names_ || has_left_ || since < base::Duration{0}) {
    return {};
  }
  const std::string problem = names_access_.problem();
  return "its node's named actors have paused for " +
         std::to_string(std::chrono::duration_cast<std::chrono::seconds>(since).count()) +
         " s, because the store of names does not answer" + (problem.empty() ? "" : ": " + problem);
}

void NodeCore::note_pause() {
  const std::string now = pause();
  const std::string problem = has_joined_ && !knows_names_ ? names_access_.problem() : "";
  std::string before;
  {
    base::MutexLock lock{mutex_};
    if (!problem.empty()) {
      not_ready_because_ = "the store of names does not answer: " + problem;
    }
    if (const std::string& node = cluster_->awaited(); !node.empty()) {
      not_ready_because_ = "it has no connection to the member " + node +
                           ", and joins again when it has; check the network between the two";
    }
    before = std::exchange(pause_, now);
  }
  if (before.empty() && !now.empty()) {
    base::log(LogLevel::error, "node", "{}", now);
  } else if (!before.empty() && now.empty()) {
    base::log(LogLevel::info, "node", "named actors continue");
  }
}

base::StateStore::Health NodeCore::store_health() const {
  base::MutexLock lock{mutex_};
  return states_ ? states_->health() : base::StateStore::Health{};
}

control::LedgerRow NodeCore::ledger() const {
  actors::LedgerSnapshot snapshot = system_.ledger();
  snapshot.in_flight += names_.parked();
  control::LedgerRow row;
  row.node = id().name;
  row.sent = snapshot.sent;
  row.delivered = snapshot.delivered;
  row.in_flight = snapshot.in_flight;
  for (std::uint8_t reason = 0; reason < base::outcome_count; ++reason) {
    if (snapshot.dead[reason] > 0) {
      row.dead.push_back({std::string{base::to_string(static_cast<base::Outcome>(reason))},
                          snapshot.dead[reason]});
    }
  }
  row.balanced = snapshot.is_balanced();
  return row;
}

MetricsSnapshot NodeCore::metrics_snapshot() const {
  MetricsSnapshot snapshot;
  snapshot.version = base::version;
  snapshot.cluster = config_.cluster;
  snapshot.node = id().name;
  snapshot.uptime = clock_.now() - started_at_;
  snapshot.is_ready = health().ready;
  snapshot.actors = system_.actor_count();
  snapshot.open_asks = system_.requests().open_count();
  snapshot.ledger = system_.quick_ledger();
  snapshot.transport = transport_.counters();
  const base::StateStore::Health store = store_health();
  snapshot.store_waiting = store.waiting;
  snapshot.store_failing =
      store.problem.empty() ? base::Duration{0} : clock_.now() - store.failing_since;
  base::MutexLock lock{mutex_};
  snapshot.names_held = names_held_;
  for (const registry::Member& member : members_) {
    ++snapshot.members[std::string{registry::to_string(member.state)}];
  }
  return snapshot;
}

control::MemberRow NodeCore::own_row() const {
  control::MemberRow row;
  row.name = id().name;
  row.incarnation = id().incarnation;
  row.address = transport_.address();
  row.actors = system_.actor_count();
  row.messages_per_second = messages_per_second_.load(std::memory_order_relaxed);
  row.mailbox_messages = static_cast<std::int64_t>(system_.quick_ledger().in_flight);
  row.uptime_ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock_.now() - started_at_).count();
  return row;
}

}  // namespace troupe::node

#include "protocol/permissions.hpp"

#include <fmt/ranges.h>

#include <algorithm>

#include "actors/state/failure_note.hpp"
#include "actors/system/name_watch.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/stream_protocol.hpp"
#include "protocol/watch_protocol.hpp"
#include "protocol/witness_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

using control::is_one_of;
using transport::Role;

namespace {

template <class... Messages>
void add(std::vector<Permission>& table, Role role) {
  (table.push_back({Messages::troupe_message_name(), role}), ...);
}

/// The first fields of a message to a batch or a schedule.
struct BatchReceiver {
  std::string to;
  std::string message;
  TROUPE_MESSAGE(BatchReceiver, to, message)
};

Role least_role(std::string_view name, std::uint32_t type) {
  using namespace control;
  if (name.starts_with(batch_prefix)) {
    return is_one_of<SubmitBatch, ShowBatch, ReadBatch, CancelBatch, RetryBatch, PauseBatch,
                     ShowJob, SteerJob, PlanBatch, ReadBatchInOrder, AcceptBatch>(type)
               ? Role::operate
               : Role::member;
  }
  if (name.starts_with(schedule_prefix)) {
    return is_one_of<SetSchedule, ShowSchedule, ReadSchedule, RunSchedule, RunScheduleOnce,
                     PauseSchedule, RemoveSchedule>(type)
               ? Role::operate
               : Role::member;
  }
  if (name.starts_with(actors::history_prefix)) {
    return Role::member;
  }
  if (name != control::actor_name) {
    return Role::operate;
  }
  const auto& table = control_permissions();
  const auto found = std::find_if(table.begin(), table.end(), [&](const Permission& one) {
    return base::fnv1a(one.message) == type;
  });
  return found == table.end() ? Role::member : found->role;
}

bool matches(std::string_view names, std::string_view name) {
  return names.ends_with('*') ? name.starts_with(names.substr(0, names.size() - 1)) : name == names;
}

bool has_pattern_for(const std::vector<std::string>& patterns, std::string_view name,
                     std::uint32_t type) {
  return std::any_of(patterns.begin(), patterns.end(), [&](std::string_view pattern) {
    const std::string_view names = pattern.substr(0, pattern.rfind(':'));
    const std::string_view message = pattern.substr(names.size() + 1);
    return matches(names, name) && (message == "*" || base::fnv1a(message) == type);
  });
}

template <class Message>
bool has_pattern_for_topic(const transport::PeerInfo& client, std::uint32_t type,
                           base::ByteView body) {
  if (!is_one_of<Message>(type)) {
    return false;
  }
  const auto message = base::from_wire<Message>(body);
  return message.ok() && has_pattern_for(client.patterns, message->topic, type);
}

/// The batch or schedule refuses a message that names another receiver than its own.
bool has_pattern_for_batch(const transport::PeerInfo& client, std::uint32_t type,
                           base::ByteView body) {
  const BatchReceiver receiver = base::from_wire<BatchReceiver>(body).value_or({});
  return is_one_of<control::ShowBatch, control::ShowSchedule>(type) ||
         (!receiver.to.empty() &&
          has_pattern_for(client.patterns, receiver.to, base::fnv1a(receiver.message)));
}

std::optional<std::string> refusal_by_patterns(const transport::PeerInfo& client,
                                               std::string_view name, std::uint32_t type,
                                               base::ByteView body) {
  // A pattern such as *:Read must not open the batches of all pools.
  const bool names_pool = control::is_batch_or_schedule(name);
  if (client.patterns.empty() ||
      (names_pool ? has_pattern_for_batch(client, type, body)
                  : has_pattern_for(client.patterns, name, type)) ||
      (name == control::actor_name &&
       (has_pattern_for_topic<control::Listen>(client, type, body) ||
        (is_one_of<control::ReadOutput>(type) && has_pattern_for_batch(client, type, body)) ||
        has_pattern_for_topic<control::Publish>(client, type, body)))) {
    return std::nullopt;
  }
  return refusal_of_patterns(client.patterns);
}

/// Whether it names all that it uses by ids, so that the control service can look their pools up.
/// A filter without ids reaches all pools, and only reminders run before their time.
bool is_for_own_work(const LimitedRequest& request) {
  using namespace control;
  if (const auto read = request.as<ReadOutput>()) {
    return read->to.empty() && read->message.empty();
  }
  if (const auto retry = request.as<RetryWork>()) {
    return !retry->filter.ids.empty() && !retry->runs_now;
  }
  if (const auto cancel = request.as<CancelWork>()) {
    return !cancel->filter.ids.empty();
  }
  return request.as<ShowWork>() || request.as<ReadStream>();
}

bool may_be_for_own_work(std::string_view name, std::uint32_t type) {
  using namespace control;
  return name == actor_name &&
         is_one_of<ShowWork, ReadOutput, RetryWork, CancelWork, ReadStream>(type);
}

std::optional<std::string> refusal_for_worker(const transport::PeerInfo& client,
                                              std::string_view name, std::uint32_t type,
                                              base::ByteView body) {
  if (name == control::actor_name && is_one_of<control::Work>(type)) {
    const auto work = base::from_wire<control::Work>(body);
    if (work.ok() && std::ranges::any_of(client.patterns, [&](std::string_view names) {
          return matches(names, work->name);
        })) {
      return std::nullopt;
    }
  }
  return fmt::format("your key has the role work, and may only work for {}",
                     fmt::join(client.patterns, " "));
}

}  // namespace

const std::vector<Permission>& control_permissions() {
  static const std::vector<Permission> table = [] {
    using namespace control;
    std::vector<Permission> all;
    add<Status, NodeStats, Health, List, control::Tree>(all, Role::observe);
    add<Types, Describe, Enums, Why, Ledger>(all, Role::observe);
    add<Top, Events, History, Spans>(all, Role::observe);
    add<ListBlockedBatches>(all, Role::observe);
    add<SteerFailedJobs>(all, Role::operate);
    add<WorkLoad, RunningJobs, ListWork, ListBatches>(all, Role::observe);
    add<ListEndedJobs, OutlineWork, ListSchedules>(all, Role::observe);
    add<ShowWork, RetryWork, CancelWork, SteerPool>(all, Role::operate);
    add<ReadOutput, States, ReadState, ReadStream, Listen, Publish>(all, Role::operate);
    add<Spawn, Work, Start, Stop, EraseState, Recall, Drain, Cordon, Rebalance>(all, Role::admin);
    add<SetState, ReportDeath, RemoveNode>(all, Role::admin);
    return all;
  }();
  return table;
}

std::optional<std::string> refusal_for(const transport::PeerInfo& client, std::string_view name,
                                       std::uint32_t type, base::ByteView body) {
  if (name.empty()) {
    return "clients reach actors by name only";
  }
  if (type == actors::message_type<actors::TroupeNameWatch>.id) {
    return "only actors can watch";
  }
  if (client.role == Role::work) {
    return refusal_for_worker(client, name, type, body);
  }
  const Role least = least_role(name, type);
  if (client.role >= least) {
    return least == Role::observe ? std::nullopt : refusal_by_patterns(client, name, type, body);
  }
  const bool is_work = least == Role::admin && is_one_of<control::Work>(type);
  return "this needs a key with the role " + std::string{transport::to_string(least)} +
         (is_work ? " or work" : "") + "; yours has the role " +
         std::string{transport::to_string(client.role)};
}

std::optional<std::string> refusal_before_body(const transport::PeerInfo& client,
                                               std::string_view name, std::uint32_t type) {
  const bool body_decides =
      control::is_batch_or_schedule(name) || may_be_for_own_work(name, type) ||
      (name == control::actor_name && is_one_of<control::Listen, control::Publish>(type));
  return body_decides && client.role != Role::work
             ? refusal_for({.is_client = true, .role = client.role}, name, type)
             : refusal_for(client, name, type);
}

Verdict verdict_for(const transport::PeerInfo& client, std::string_view name, std::uint32_t type,
                    base::ByteView body, bool is_ask) {
  Verdict verdict{.refusal = refusal_for(client, name, type, body)};
  // All these messages need the role operate, so only the patterns have refused them.
  if (verdict.refusal && is_ask && client.role >= Role::operate &&
      may_be_for_own_work(name, type)) {
    LimitedRequest request{client.key_name, client.id.name, client.patterns, type,
                           base::Bytes{body.begin(), body.end()}};
    if (is_for_own_work(request)) {
      return {.limited = std::move(request)};
    }
  }
  return verdict;
}

bool may_use_batches(const LimitedRequest& request, std::string_view pool,
                     std::string_view message) {
  return !pool.empty() && has_pattern_for(request.patterns, pool, base::fnv1a(message));
}

std::string refusal_of_patterns(const std::vector<std::string>& patterns) {
  return fmt::format("your key is limited to {}", fmt::join(patterns, " "));
}

}  // namespace troupe::node

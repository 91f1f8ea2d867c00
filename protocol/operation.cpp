#include "protocol/operation.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <unordered_map>
#include <vector>

#include "actors/message/readable_types.hpp"
#include "protocol/watch_protocol.hpp"
#include "protocol/witness_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t logged_ids_max = 20;

/// Such as "night/7 night/8", or "receiver=mail failing".
std::string selection_text(const control::WorkFilter& filter) {
  const std::span ids{filter.ids.data(), std::min(filter.ids.size(), logged_ids_max)};
  std::vector<std::string> words{ids.begin(), ids.end()};
  if (filter.ids.size() > ids.size()) {
    words.push_back(fmt::format("and {} more", filter.ids.size() - ids.size()));
  }
  const auto add = [&words](std::string_view field, const auto& value) {
    if (value != std::remove_cvref_t<decltype(value)>{}) {
      words.push_back(fmt::format("{}={}", field, value));
    }
  };
  add("kind", filter.kind);
  add("receiver", filter.receiver);
  add("sender", filter.sender);
  add("batch", filter.batch);
  add("key", filter.key);
  add("message", filter.message);
  add("node", filter.node);
  add("by_failure", !filter.failure.empty());  // the text of a failure may quote a payload
  add("waiting", filter.waiting);
  add("running", filter.running);
  add("failing", filter.failing);
  add("overdue", filter.overdue);
  add("older_ms", filter.older_ms);
  add("newer_ms", filter.newer_ms);
  add("running_ms", filter.running_ms);
  add("quiet_ms", filter.quiet_ms);
  return words.empty() ? "all work" : fmt::format("{}", fmt::join(words, " "));
}

std::string rule_text(const control::SteerPool& command) {
  std::vector<std::string> words;
  if (command.pauses) {
    words.emplace_back(*command.pauses ? "pause" : "resume");
  }
  if (command.resets_limits) {
    words.emplace_back("reset");
  }
  if (command.running_jobs_max) {
    words.push_back(fmt::format("running_jobs_max={}", *command.running_jobs_max));
  }
  if (command.jobs_per_second) {
    words.push_back(fmt::format("jobs_per_second={}", *command.jobs_per_second));
  }
  return fmt::format("{}", fmt::join(words, " "));
}

/// Takes the target and the detail from a message. The target begins as its receiver.
template <class Message>
void read_operation(const Message& m, Operation& operation) {
  using namespace control;
  if constexpr (requires { m.filter; }) {
    operation.target = selection_text(m.filter);
  } else if constexpr (std::is_same_v<Message, Spawn>) {
    operation.target = m.name.empty() ? m.kind : m.name;
    operation.detail = m.kind;
  } else if constexpr (requires { m.name; }) {
    operation.target = m.name;
  } else if constexpr (requires { m.node; }) {
    operation.target = m.node.empty() ? "this node" : m.node;
  } else if constexpr (requires { m.id; }) {
    operation.target = m.id;
  } else if constexpr (requires { m.topic; }) {
    operation.target = m.topic;
  } else if constexpr (requires { m.index; }) {
    operation.target += fmt::format("/{}", m.index);
  } else if constexpr (std::is_same_v<Message, States>) {
    operation.target = m.prefix + "*";
  } else if constexpr (std::is_same_v<Message, Recall>) {
    operation.target = m.sender;
    operation.detail = "to " + m.receiver;
  } else if constexpr (std::is_same_v<Message, ReportDeath>) {
    operation.target = m.life.text();
  } else if constexpr (std::is_same_v<Message, Rebalance>) {
    operation.target = "all nodes";
  } else if constexpr (std::is_same_v<Message, SteerPool>) {
    operation.target = m.pool;
    operation.detail = rule_text(m);
  } else if constexpr (std::is_same_v<Message, SteerFailedJobs>) {
    operation.target = m.receiver;
    operation.detail = m.accepts ? "accept" : "retry";
  }
  if constexpr (requires { m.resumes; }) {
    operation.detail = m.resumes ? "resume" : "pause";
  } else if constexpr (requires { m.cancels; }) {
    operation.detail = m.cancels ? "cancel" : "retry";
  } else if constexpr (requires { m.is_cordoned; }) {
    operation.detail = m.is_cordoned ? "cordon" : "uncordon";
  } else if constexpr (requires { m.runs_now; }) {
    operation.detail = m.runs_now ? "run" : "";
  } else if constexpr (requires { m.messages; } || requires { m.part; }) {
    operation.detail = m.to + ":" + m.message;
  }
  if constexpr (requires { m.is_dry_run; }) {
    operation.is_dry_run = m.is_dry_run;
  }
}

struct KnownOperation {
  std::string_view name;
  std::string_view receiver;  ///< the beginning of its name
  bool is_administrative = false;
  void (*read)(base::ByteView body, Operation& operation) = nullptr;
};
using KnownOperations = std::unordered_map<std::uint32_t, KnownOperation>;

template <class Message>
void read_operation_in(base::ByteView body, Operation& operation) {
  if (const auto message = base::from_wire<Message>(body); message.ok()) {
    read_operation(*message, operation);
  }
}

template <class... Messages>
void add_operations(KnownOperations& all, std::string_view receiver, bool is_change) {
  ((all[base::fnv1a(Messages::troupe_message_name())] = {Messages::troupe_message_name(), receiver,
                                                         is_change, read_operation_in<Messages>}),
   ...);
}

KnownOperations all_operations() {
  using namespace control;
  KnownOperations all;
  add_operations<Spawn, Start, Stop, EraseState, SetState, Recall, Drain, Cordon, Rebalance,
                 ReportDeath, RetryWork, CancelWork, SteerFailedJobs, SteerPool, RemoveNode>(
      all, actor_name, true);
  add_operations<CancelBatch, RetryBatch, PauseBatch, AcceptBatch, SteerJob>(all, batch_prefix,
                                                                             true);
  add_operations<SetSchedule, RunSchedule, RunScheduleOnce, PauseSchedule, RemoveSchedule>(
      all, schedule_prefix, true);
  add_operations<ShowWork, ReadOutput, States, ReadState, Listen, Publish, Work>(all, actor_name,
                                                                                 false);
  add_operations<SubmitBatch, PlanBatch, ShowJob>(all, batch_prefix, false);
  return all;
}

/// Null for another actor's message of the same name.
const KnownOperation* find_operation(std::string_view name, std::uint32_t type) {
  if (!name.starts_with("system/")) {
    return nullptr;
  }
  // Never destroyed: a node may outlive the program's other statics.
  static const KnownOperations& all = *new KnownOperations{all_operations()};
  const auto found = all.find(type);
  return found != all.end() && name.starts_with(found->second.receiver) ? &found->second : nullptr;
}

}  // namespace

bool is_administrative(std::string_view name, std::uint32_t type) {
  const KnownOperation* const known = find_operation(name, type);
  return known != nullptr && known->is_administrative;
}

Operation operation_of(std::string_view name, std::uint32_t type, base::ByteView body) {
  Operation operation{.target = std::string{name}};
  for (const std::string_view prefix : {control::batch_prefix, control::schedule_prefix}) {
    if (name.starts_with(prefix)) {
      operation.target = name.substr(prefix.size());
    }
  }
  if (const KnownOperation* const known = find_operation(name, type)) {
    operation.name = known->name;
    known->read(body, operation);
  } else {
    operation.name = actors::message_name(type);
  }
  return operation;
}

}  // namespace troupe::node

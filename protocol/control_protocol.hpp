#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/wire/enum_record.hpp"
#include "base/wire/message.hpp"
#include "base/wire/schema.hpp"

namespace troupe::node {

/// The number of the control service. It is the first actor of every node.
inline constexpr base::ActorId control_actor_id{(std::uint64_t{1} << 32U) | 1U};

/// The messages of the actor "system/control", which every node has. The command line uses only
/// these. A refusal carries a base::Errc, and its text begins with the name of the code:
/// "not_found: no actor 'hist' in the cluster (3 nodes asked); did you mean 'hits'?". A node that
/// has not joined a cluster answers Status, NodeStats, Types and Health, and refuses all else with
/// unavailable, "not joined yet" and the reason.
namespace control {

inline constexpr const char* actor_name = "system/control";

/// Whether `type` is the id of one of these messages.
template <class... Messages>
[[nodiscard]] bool is_one_of(std::uint32_t type) {
  return ((base::fnv1a(Messages::troupe_message_name()) == type) || ...);
}

/// Something that keeps a node from doing all its work. docs/metrics.md lists the codes.
struct Condition {
  std::string code;
  std::int64_t since_ms = 0;  ///< how long it has lasted
  std::string text;           ///< for a person
  TROUPE_MESSAGE(Condition, code, since_ms, text)
};

/// A member as this node sees it. Figures are -1 if the member did not answer in time.
struct MemberRow {
  std::string name;
  std::uint64_t incarnation = 0;
  /// up, cordoned, suspect, leaving, or the code of the condition for which it is not ready
  std::string state;
  std::string address;
  std::int64_t actors = -1;
  std::int64_t messages_per_second = -1;
  std::int64_t mailbox_messages = -1;
  std::int64_t uptime_ms = -1;
  std::vector<Condition> conditions{};
  std::string version{};  ///< of Troupe
  std::string build{};    ///< differs between two builds of the program or of its plugins
  std::vector<std::string> labels{};  ///< KEY=VALUE
  /// The actors that run or wait for a worker, for 100 workers.
  std::int64_t load_percent = -1;
  std::uint32_t workers = 0;
  std::uint32_t weight = 1;
  bool takes_load = false;              ///< from an overloaded node
  std::vector<std::string> commands{};  ///< POOL=HASH for each pool of commands
  TROUPE_MESSAGE(MemberRow, name, incarnation, state, address, actors, messages_per_second,
                 mailbox_messages, uptime_ms, conditions, version, build, labels, load_percent,
                 workers, weight, takes_load, commands)
};
/// A node that went down, and has neither returned nor been removed.
struct LostNode {
  std::string name;
  std::uint64_t incarnation = 0;
  std::string address;
  base::WallTime since{};
  TROUPE_MESSAGE(LostNode, name, incarnation, address, since)
};
struct StatusReply {
  std::string cluster;
  std::string node;  ///< the node that answers
  bool ready = false;
  std::uint64_t epoch = 0;  ///< version of the membership view
  std::vector<MemberRow> members;
  std::string names;                      ///< where the store of names is, as a text
  std::vector<std::string> unanswered{};  ///< the nodes that did not answer
  std::vector<LostNode> lost{};
  TROUPE_MESSAGE(StatusReply, cluster, node, ready, epoch, members, names, unanswered, lost)
};
struct Status {
  using Reply = StatusReply;
  TROUPE_MESSAGE(Status)
};

/// The figures of one node. Nodes ask each other for these.
struct NodeStats {
  using Reply = MemberRow;
  TROUPE_MESSAGE(NodeStats)
};

struct NameRow {
  std::string name;
  std::string kind;
  std::string node;
  std::uint64_t epoch = 0;
  std::uint64_t actor = 0;  ///< 0 while it is being started
  /// running, starting, or asleep: the next message starts it. In a WhyReply also ended.
  std::string state;
  TROUPE_MESSAGE(NameRow, name, kind, node, epoch, actor, state)
};
struct ListReply {
  std::vector<NameRow> names;
  std::string next{};       ///< `after` for the next page; empty: this is the last one
  std::int64_t total = -1;  ///< on all pages; -1: unknown. Only the first page may know it
  std::vector<std::string> unanswered{};  ///< the nodes that did not answer
  TROUPE_MESSAGE(ListReply, names, next, total, unanswered)
};
/// A page of the names that begin with `prefix` and come after `after`, sorted. Names of patterns
/// such as account/* are listed while their actors are awake. A page may be shorter than `limit`,
/// or empty, although more follow.
struct List {
  using Reply = ListReply;
  bool here = false;  ///< between nodes: only the actors for patterns that run there
  std::string prefix{};
  std::string after{};
  /// 0: no page, but all names without a pattern, and at most 1,000 others of each node.
  std::uint32_t limit = 0;
  TROUPE_MESSAGE(List, here, prefix, after, limit)
};

/// A started name with others below or above it.
struct TreeRow {
  std::string name;
  std::string wanted;  ///< run, halt (until others run) or stop
  std::string state;   ///< running, starting, waiting, given up or stopped
  std::string node;
  std::int64_t since_ms = -1;  ///< how long it has been running; -1: unknown
  std::string why;             ///< why it does not run
  TROUPE_MESSAGE(TreeRow, name, wanted, state, node, since_ms, why)
};
struct TreeReply {
  std::vector<TreeRow> names;
  std::vector<std::string> unanswered{};  ///< the nodes that did not answer
  TROUPE_MESSAGE(TreeReply, names, unanswered)
};
/// The started names at `name` and below it, sorted. Refused with not_found. Without a name: all
/// trees, until they have 1,000 names.
struct Tree {
  using Reply = TreeReply;
  std::string name;
  bool here = false;  ///< between nodes: does not ask the others
  TROUPE_MESSAGE(Tree, name, here)
};

struct StartReply {
  std::string name;
  TROUPE_MESSAGE(StartReply, name)
};
/// Lets the actor of a hosted name always run, and waits until it has started. Refused with
/// not_found, or with the reason why it has not started.
struct Start {
  using Reply = StartReply;
  std::string name;
  TROUPE_MESSAGE(Start, name)
};

/// A message that a kind handles. `reply` is a type as in base::FieldSchema, or empty if the
/// message has no reply.
struct MessageRow {
  std::string name;
  std::string reply;
  bool is_idempotent = false;  ///< may be sent again if nobody knows whether it was handled
  std::string once{};          ///< yes, if this field is set: it identifies the request
  TROUPE_MESSAGE(MessageRow, name, reply, is_idempotent, once)
};
struct KindRow {
  std::string kind;
  std::string args;  ///< the struct of its arguments, or empty
  std::vector<MessageRow> messages;
  std::vector<base::StructSchema> structs;  ///< the messages and all structs inside them
  base::EnumUses enums{};                   ///< of its messages, its replies and its state
  TROUPE_MESSAGE(KindRow, kind, args, messages, structs, enums)
};
struct TypesReply {
  std::vector<KindRow> kinds;
  std::vector<std::string> unanswered{};  ///< the nodes that did not answer
  TROUPE_MESSAGE(TypesReply, kinds, unanswered)
};
/// A message for a worker; see Work.
struct Job {
  std::uint64_t number = 0;  ///< 0: there is none. Ask again
  std::uint32_t type = 0;    ///< base::fnv1a of the message's name
  base::Bytes body;          ///< a MessagePack map by field name
  std::uint32_t place = 0;   ///< that of the request, if the nodes on its way know places
  /// To Work::running: the job's time is over, or it was cancelled.
  bool is_stop_requested = false;
  std::uint32_t attempt = 0;  ///< counts from 1. 0: unknown
  std::string key{};          ///< see DeliveryOptions
  std::string traceparent{};  ///< as in W3C Trace Context. Empty if the message is not traced
  base::Bytes ticket{};       ///< for Work::ticket. Only nodes read it
  /// With is_stop_requested: a handler that goes on keeps its place, as after `troupe recall`.
  bool keeps_place = false;
  /// The job's time limit, so that a worker can stop it while no node answers. 0: none.
  std::int64_t timeout_ms = 0;
  std::string id{};          ///< see JobContext::id()
  base::Bytes checkpoint{};  ///< the last one of its earlier attempts, as MessagePack. Empty: none
  TROUPE_MESSAGE(Job, number, type, body, place, is_stop_requested, attempt, key, traceparent,
                 ticket, keeps_place, timeout_ms, id, checkpoint)
};
/// A worker that is no actor, such as a program in Python, asks for the next message to `name`, and
/// tells how the last one ended. Starts the name unless it runs; its messages wait for workers.
/// Refused with already_exists if the name belongs to an actor. A worker whose connection ends has
/// ended, also for the message that it was handling.
struct Work {
  using Reply = Job;
  std::string name;
  std::uint64_t done = 0;  ///< the number of the last job. 0: there was none
  base::Bytes reply;       ///< to that job, as MessagePack. Empty: it is done, without a reply
  std::string reason;      ///< why that job was refused, or has failed
  std::optional<std::uint8_t> code;  ///< it was refused: a base::Errc
  /// The worker is still busy with this job, and wants no other. Sent each second for a number
  /// with the highest bit, it lets a job of deliver() go on when the name or the connection moves.
  /// 1: the worker has no job, and wants none.
  std::uint64_t running = 0;
  /// A worker has one job in each of its places, which it numbers from 1. 0: it has only one.
  std::uint32_t place = 0;
  std::vector<std::uint32_t> types{};  ///< of the messages that the worker handles. Empty: all
  /// The job `done` wants to begin again after this time, without using an attempt.
  std::optional<base::Duration> retry_after{};
  bool is_too_large = false;  ///< the reply of the job `done`, so it is missing
  /// With `running`: the job's ticket, for a node that has not seen it begin.
  base::Bytes ticket{};
  /// With `running` or `done`: how long its handler has run. That decides its time limit.
  base::Duration age{};
  std::uint64_t progress_done = 0;  ///< with `running`
  std::uint64_t progress_total = 0;
  /// The worker's jobs count as lost after this time without `running`. 0: with its connection.
  base::Duration silence_max{};
  /// Limits for all workers of the name together; the lowest of a connected worker counts. 0: none.
  std::uint32_t running_jobs_max = 0;
  double jobs_per_second = 0;
  /// A random number for this request, if it asks for a job. 0: it has none.
  std::uint64_t request = 0;
  /// The last such requests that ended without an answer, up to 8. A job that was on its way to one
  /// of them uses no attempt.
  std::vector<std::uint64_t> unanswered{};
  /// The same on all connections of the worker's process, and different from that of any other one:
  /// a name for people, "#", and a random part. Empty: each connection counts as a process.
  std::string process{};
  /// The jobs of deliver() whose handlers have lost their places in that process, and still run.
  std::vector<std::uint64_t> left{};
  /// With `running` or `done`: a new checkpoint of that job, as MessagePack of up to 64 KiB. Empty:
  /// the last one stays.
  base::Bytes checkpoint{};
  /// With `done` and a `reason`: the worker has stopped that job because it shuts down.
  bool is_interrupted = false;
  /// The worker's process shuts down, and asks for no further job.
  bool is_stopping = false;
  /// For how long its process has served the name. 0: unknown.
  base::Duration uptime{};
  /// See SpawnOptions::blame. It is off while any connected worker says so.
  bool blame = true;
  /// Each job runs in a process of its own, so that none can end the worker.
  bool own_process = false;
  TROUPE_MESSAGE(Work, name, done, reply, reason, code, running, place, types, retry_after,
                 is_too_large, ticket, age, progress_done, progress_total, silence_max,
                 running_jobs_max, jobs_per_second, request, unanswered, process, left, checkpoint,
                 is_interrupted, is_stopping, uptime, blame, own_process)
};

/// The kinds of all nodes, sorted. Where they differ, the asked node's own description counts.
struct Types {
  using Reply = TypesReply;
  bool here = false;  ///< only those of this node
  TROUPE_MESSAGE(Types, here)
};

struct DescribeReply {
  NameRow where;
  KindRow kind;
  TROUPE_MESSAGE(DescribeReply, where, kind)
};
/// Where a named actor runs or would run, and its messages. Refused with not_found.
struct Describe {
  using Reply = DescribeReply;
  std::string name;
  TROUPE_MESSAGE(Describe, name)
};

struct EnumsReply {
  base::EnumRecord record;
  TROUPE_MESSAGE(EnumsReply, record)
};
/// The enums that the nodes have recorded in the store. Refused with unavailable until the node has
/// read that.
struct Enums {
  using Reply = EnumsReply;
  TROUPE_MESSAGE(Enums)
};

struct ReasonCount {
  std::string reason;
  std::uint64_t count = 0;
  TROUPE_MESSAGE(ReasonCount, reason, count)
};
/// What operators have ordered for a pool; see SteerPool.
struct PoolRule {
  std::string pool{};  ///< or a pattern
  std::optional<base::WallTime> paused_since{};
  /// Empty: the program's value counts. 0: no limit.
  std::optional<std::uint32_t> running_jobs_max{};
  std::optional<double> jobs_per_second{};
  bool operator==(const PoolRule&) const = default;
  TROUPE_MESSAGE(PoolRule, pool, paused_since, running_jobs_max, jobs_per_second)
};
/// One reason for which a pool, or the receiver of deliveries, needs attention.
struct HealthCause {
  std::string state{};  ///< see ReceiverLoad::health
  std::string text{};
  /// The work concerned: waiting, quiet, failing, failed or troubled. Empty: any.
  std::string work{};
  std::string job{};   ///< the id of an example, or empty
  std::string site{};  ///< where that runs
  TROUPE_MESSAGE(HealthCause, state, text, work, job, site)
};
/// The jobs and deliveries for one pool, or for all names of a pattern. Each counts as one of
/// waiting, running, failing, paused, scheduled, blocked and failed.
struct ReceiverLoad {
  std::string receiver{};
  bool is_pool = false;  ///< it gets jobs
  std::uint64_t waiting = 0;
  std::uint64_t running = 0;
  std::uint64_t failing = 0;  ///< they have failed, and wait for their next attempt
  std::int64_t oldest_ms = 0;
  /// This and the outcomes count from the start of each sender's node.
  std::uint64_t failed_attempts = 0;
  std::vector<ReasonCount> outcomes{};
  std::uint64_t paused = 0;  ///< their batch is. Those of a paused pool count as waiting
  std::optional<PoolRule> rule{};
  std::uint64_t scheduled = 0;       ///< their delay is not over
  std::uint64_t blocked = 0;         ///< they wait for other batches
  std::uint64_t behind_failure = 0;  ///< of the blocked ones, those that need an operator
  std::uint64_t failed = 0;  ///< for good, in a stored batch, and neither retried nor accepted
  std::int64_t oldest_waiting_ms = 0;
  std::uint64_t workers = 0;
  std::uint64_t busy_workers = 0;  ///< with a job, an ask or a tell
  double typical_ms = -1;          ///< about the median of the last successful runs. -1: unknown
  std::vector<std::string> quarantined{};  ///< nodes, or processes of workers that are no actors
  // Within about the last 30 s.
  bool has_recent_end = false;
  bool has_recent_failure = false;
  /// Only for Why, and with WorkLoad::with_health. The worst first: stalled, stuck, failed,
  /// quarantine, failing, no progress, backlog, paused, unknown, working or idle.
  std::string health{};
  std::vector<HealthCause> causes{};  ///< of that, the worst first
  TROUPE_MESSAGE(ReceiverLoad, receiver, is_pool, waiting, running, failing, oldest_ms,
                 failed_attempts, outcomes, paused, rule, scheduled, blocked, behind_failure,
                 failed, oldest_waiting_ms, workers, busy_workers, typical_ms, quarantined,
                 has_recent_end, has_recent_failure, health, causes)
};
/// A job that a worker has begun, as the worker's node sees it.
struct RunningJob {
  std::string id{};  ///< see WorkRow
  std::string receiver{};
  std::string sender{};
  std::string message{};  ///< its type
  std::string key{};
  std::string node{};
  std::uint32_t attempt = 0;
  std::int64_t running_ms = 0;
  std::uint64_t done = 0;
  std::uint64_t total = 0;    ///< 0: it has reported no progress
  std::int64_t quiet_ms = 0;  ///< since its progress last changed, or since it began
  bool is_stopping = false;   ///< it was asked to stop
  std::string job{};          ///< see WorkRow
  std::string worker{};       ///< the process of a worker that is no actor
  TROUPE_MESSAGE(RunningJob, id, receiver, sender, message, key, node, attempt, running_ms, done,
                 total, quiet_ms, is_stopping, job, worker)
};

/// An actor whose handler does not return and keeps a worker thread.
struct HeldWorker {
  std::uint32_t worker = 0;
  std::uint64_t actor = 0;
  std::string name;          ///< empty without one in the cluster
  std::string type;          ///< its class
  std::int64_t held_ms = 0;  ///< at least
  TROUPE_MESSAGE(HeldWorker, worker, actor, name, type, held_ms)
};
/// A dead letter. `reason` is a base::Outcome. `sender` is 0 if no actor sent it.
struct LostMessage {
  std::string message;
  std::uint64_t sender = 0;
  std::string reason;
  std::string cause;  ///< for a person; may be empty
  TROUPE_MESSAGE(LostMessage, message, sender, reason, cause)
};
/// How a named actor ended. `reason` is an actors::ExitReason.
struct PastEnd {
  std::string reason;
  std::string text;  ///< for a person, e.g. what a handler threw; may be empty
  std::int64_t ago_ms = 0;
  TROUPE_MESSAGE(PastEnd, reason, text, ago_ms)
};
/// The messages of deliver() that wait for one receiver. All but `count` is about the oldest.
struct DeliveryRow {
  std::string to;
  std::uint64_t count = 0;
  std::string message;  ///< its type; empty if it is not known
  std::int64_t age_ms = 0;
  std::uint32_t failures = 0;
  std::string failure;  ///< the last one, for a person
  bool is_recalled = false;
  std::uint64_t running = 0;  ///< jobs that workers have begun
  TROUPE_MESSAGE(DeliveryRow, to, count, message, age_ms, failures, failure, is_recalled, running)
};
struct ReminderRow {
  std::string message;  ///< its type
  std::string key;
  base::WallTime time{};
  std::int64_t in_ms = 0;  ///< negative if it is overdue
  std::uint32_t failures = 0;
  std::string failure;     ///< the last one, for a person
  std::string schedule{};  ///< if it repeats: the cron text and its zone
  /// Of a schedule: how its last run has ended; see JobAttempt::outcome. Empty before the first
  /// one.
  std::string last_outcome{};
  std::string last_why{};
  std::int64_t last_ago_ms = -1;
  TROUPE_MESSAGE(ReminderRow, message, key, time, in_ms, failures, failure, schedule, last_outcome,
                 last_why, last_ago_ms)
};
/// What the store says that an actor still has to do.
struct PendingWork {
  std::vector<DeliveryRow> deliveries;  ///< for at most 20 receivers
  std::vector<ReminderRow> reminders;   ///< at most 20, the earliest first
  bool has_more = false;                ///< of each, only 10,000 are read
  TROUPE_MESSAGE(PendingWork, deliveries, reminders, has_more)
};
/// Takes back the oldest message of deliver() from one actor to another. The sender gets it as
/// Undelivered once it is certain that the receiver has not handled it. Refused with not_found.
struct Recall {
  using Reply = DeliveryRow;
  std::string sender;
  std::string receiver;
  TROUPE_MESSAGE(Recall, sender, receiver)
};
/// An actor that another one waits for; see WhyReply. `state` may also be unknown.
struct AwaitedActor {
  std::string name;
  std::string node;
  std::string state;
  std::string verdict;
  TROUPE_MESSAGE(AwaitedActor, name, node, state, verdict)
};
/// What the holder's node knows about its actor. `state` is one of
///   unsaved   it has TROUPE_STATE, and the store is slow or does not answer
///   gone      the name has no holder; `last_end` tells how the last one ended
///   asleep    no actor runs; the next message to the name starts one
///   starting  the name has no holder yet
///   paused    the store of names does not answer its node, so another one may start the actor;
///             or it is a pool, and `work` has a rule that pauses it
///   ended     the actor has ended; the name will be free or get a new holder
///   stuck     its handler has not returned for at least `held_ms`
///   blocking  its handler has been running on its own thread, where it may block, for at least
///             `own_thread_ms`
///   waiting   its handler waits at a co_await, perhaps for a reply of `waits_for`
///   starved   it has messages, but handlers of other actors keep all workers
///   full      its mailbox is full
///   unserved  it has messages, and is a name for workers, but has none
///   delivering  its `deliveries` wait, and it has nothing else to do or its outbox is full
///   working   it is a pool, and has work
///   failing   one of its reminders or a delivery to it fails, or a schedule has refused its last
///             run; or it is a pool, and all its jobs fail
///   busy      it has messages to handle
///   unknown   it has no messages, but may have other work; see `unknown`
///   idle      it has no messages
struct WhyReply {
  NameRow where;
  std::string state;
  std::string verdict;                 ///< the state as a sentence
  std::string type;                    ///< its class
  std::int64_t mailbox_messages = -1;  ///< with the current one; -1: unknown
  std::int64_t mailbox_messages_max = -1;
  std::int64_t held_ms = -1;  ///< -1: it does not keep a worker for long
  /// -1: it has no thread of its own, or keeps that for no handler for long
  std::int64_t own_thread_ms = -1;
  std::string waits_for;      ///< a name, a class or "(on NODE)"; may be empty
  std::uint32_t workers = 0;  ///< of its node
  std::vector<HeldWorker> held_workers;
  std::vector<LostMessage> dead_letters;  ///< the last ones to this actor, the oldest first
  std::optional<PastEnd> last_end;        ///< of a holder before, on the same node
  std::string store_problem;              ///< empty unless the actor's state cannot be stored
  std::int64_t store_failing_ms = -1;
  std::vector<DeliveryRow> deliveries{};   ///< for at most 20 receivers, the oldest first
  std::vector<Condition> conditions{};     ///< of the node that explains
  std::vector<ReminderRow> reminders{};    ///< at most 20, the earliest first
  std::vector<AwaitedActor> chain{};       ///< `waits_for`, what that waits for, and so on
  std::optional<ReceiverLoad> work{};      ///< of a pool
  std::vector<RunningJob> running_jobs{};  ///< of a pool: at most 20, the longest first
  std::vector<std::string> unknown{};      ///< what is missing here and why, as sentences
  bool has_more = false;                   ///< deliveries or reminders than these
  std::uint64_t jobs_behind_keys = 0;      ///< of a pool: they wait for their routing key
  TROUPE_MESSAGE(WhyReply, where, state, verdict, type, mailbox_messages, mailbox_messages_max,
                 held_ms, own_thread_ms, waits_for, workers, held_workers, dead_letters, last_end,
                 store_problem, store_failing_ms, deliveries, conditions, reminders, chain, work,
                 running_jobs, unknown, has_more, jobs_behind_keys)
};
/// Why a named actor does not answer. The node of the holder answers. If the name has no holder,
/// all nodes are asked how the last one ended. Refused with not_found, or with timed_out if the
/// holder's node does not answer.
struct Why {
  using Reply = WhyReply;
  std::string name;
  NameRow where;          ///< set only between nodes
  bool is_gone = false;   ///< between nodes: ask about an actor that has ended there
  bool is_alone = false;  ///< between nodes: without the chain
  TROUPE_MESSAGE(Why, name, where, is_gone, is_alone)
};

/// Starts a named actor of a hosted kind. `node` is a node's name, a placement ("local", "any",
/// "spread", "least_loaded", "label:KEY=VALUE"), or empty for "any". `args` is a MessagePack struct
/// or map, or empty. Refused with already_exists, not_found (kind or node) or invalid_argument.
struct Spawn {
  using Reply = NameRow;
  std::string kind;
  std::string name;
  std::string node;
  base::Bytes args;
  bool respawn = true;  ///< start it on another node if its node dies
  TROUPE_MESSAGE(Spawn, kind, name, node, args, respawn)
};
/// Stops a named actor. If a node hosts the name, the next message starts it again; else the name
/// is free. Refused with not_found.
struct Stop {
  using Reply = NameRow;
  std::string name;
  TROUPE_MESSAGE(Stop, name)
};

/// The stored state of one name. Its actor need not run.
struct StateRow {
  std::string name;
  std::uint64_t epoch = 0;    ///< of the holder that saved it
  std::uint64_t changes = 0;  ///< since the name is known
  std::uint64_t bytes = 0;
  base::Bytes fields{};  ///< a MessagePack map, if it was asked for
  std::string damage{};  ///< not empty: why this state cannot be read
  /// With `fields`: the highest state_version that a member has for this name, if that is above 1.
  std::int32_t hosted_version = 0;
  TROUPE_MESSAGE(StateRow, name, epoch, changes, bytes, fields, damage, hosted_version)
};
struct StatesReply {
  std::vector<StateRow> states;
  std::string next{};  ///< `after` for the next page; empty: this is the last one
  TROUPE_MESSAGE(StatesReply, states, next)
};
/// The states whose names begin with `prefix`, sorted. This and the next three requests are refused
/// with unavailable if the node has no store.
struct States {
  using Reply = StatesReply;
  std::string prefix;
  std::uint32_t count_max = 0;  ///< of a page, which may have fewer. 0: all in one reply
  std::string after{};          ///< only for pages
  bool with_fields = false;     ///< only for pages
  TROUPE_MESSAGE(States, prefix, count_max, after, with_fields)
};
struct StateReply {
  base::Bytes fields;                     ///< a MessagePack map
  std::vector<std::string> cut_fields{};  ///< each StoredMap of which `fields` has only a part
  PendingWork pending{};
  TROUPE_MESSAGE(StateReply, fields, cut_fields, pending)
};
/// The newest stored state of a name. Refused with not_found.
struct ReadState {
  using Reply = StateReply;
  std::string name;
  TROUPE_MESSAGE(ReadState, name)
};
struct StateErased {
  std::string name;
  bool had_work = false;  ///< waiting deliveries, reminders, starts or stops were erased with it
  TROUPE_MESSAGE(StateErased, name, had_work)
};
/// Forgets the state of a name. Refused with not_found, or with already_exists while an actor holds
/// the name.
struct EraseState {
  using Reply = StateErased;
  std::string name;
  TROUPE_MESSAGE(EraseState, name)
};
struct StateSet {
  std::string name;
  /// Those of the fields that the class lacks. Empty if the answering node does not host the name.
  std::vector<std::string> unknown_fields{};
  TROUPE_MESSAGE(StateSet, name, unknown_fields)
};
/// Replaces all fields of a state, or makes one. What the actor still has to do stays. Refused with
/// invalid_argument, or with already_exists while an actor holds the name.
struct SetState {
  using Reply = StateSet;
  std::string name;
  base::Bytes fields;  ///< a MessagePack map
  TROUPE_MESSAGE(SetState, name, fields)
};

struct DrainReply {
  std::string node;
  std::uint32_t moved = 0;  ///< names that other nodes have taken over
  std::uint32_t lost = 0;   ///< names and waiting messages that were not handed over
  std::uint32_t duration_ms = 0;
  std::vector<std::string> names_left;  ///< the first hundred that were not handed over
  TROUPE_MESSAGE(DrainReply, node, moved, lost, duration_ms, names_left)
};
/// Lets a node hand over its names, leave the cluster and stop. Refused with not_found.
struct Drain {
  using Reply = DrainReply;
  std::string node;
  TROUPE_MESSAGE(Drain, node)
};

/// Takes a node out of StatusReply::lost. Refused with not_found unless it is there.
struct RemoveNode {
  using Reply = LostNode;
  std::string node;
  TROUPE_MESSAGE(RemoveNode, node)
};

struct CordonReply {
  std::string node;
  bool is_cordoned = false;
  TROUPE_MESSAGE(CordonReply, node, is_cordoned)
};
/// A cordoned node gets no new names, and keeps those that it has. It is forgotten when the node
/// starts anew. Refused with not_found.
struct Cordon {
  using Reply = CordonReply;
  std::string node;
  bool is_cordoned = true;
  TROUPE_MESSAGE(Cordon, node, is_cordoned)
};

/// What one node should give to another.
struct MoveRow {
  std::string names;  ///< a pattern, or one name
  std::string from;
  std::string to;
  std::uint32_t slots = 0;      ///< that move; 1 for one name
  std::uint32_t slots_all = 0;  ///< of the pattern; 0 for one name
  std::uint32_t actors = 0;     ///< that run in these slots
  std::uint32_t stay = 0;       ///< slots with an actor that would lose something
  std::string why;              ///< what one of these would lose, as a sentence
  std::string reason{};  ///< of a move by load, as a sentence. Empty: it evens out the shares
  TROUPE_MESSAGE(MoveRow, names, from, to, slots, slots_all, actors, stay, why, reason)
};
struct RebalanceReply {
  std::vector<MoveRow> moves;
  std::vector<std::string> unanswered{};  ///< the nodes that did not answer
  /// Rebalance::moves_pinned was obeyed. False if some node is older than 0.6.0.
  bool moves_pinned = false;
  TROUPE_MESSAGE(RebalanceReply, moves, unanswered, moves_pinned)
};
/// Moves slots and names to the nodes that should hold them. The nodes do so by themselves after
/// the same members have been up for 10 seconds, or when one has been overloaded for so long.
struct Rebalance {
  using Reply = RebalanceReply;
  bool is_dry_run = false;  ///< only tells what would move
  bool here = false;        ///< between nodes: only the names of the node that is asked
  /// Also moves actors that lose something by that, as a drain does.
  bool moves_pinned = false;
  TROUPE_MESSAGE(Rebalance, is_dry_run, here, moves_pinned)
};

/// The ledger of one node: sent = delivered + in_flight + the sum of dead. A message to another
/// node counts as delivered here and as sent there.
struct LedgerRow {
  std::string node;
  std::uint64_t sent = 0;
  std::uint64_t delivered = 0;
  std::uint64_t in_flight = 0;
  std::vector<ReasonCount> dead;
  bool balanced = false;
  TROUPE_MESSAGE(LedgerRow, node, sent, delivered, in_flight, dead, balanced)
};
struct LedgerReply {
  std::vector<LedgerRow> nodes;
  std::vector<std::string> unanswered{};  ///< the nodes that did not answer
  TROUPE_MESSAGE(LedgerReply, nodes, unanswered)
};
/// `cluster_wide` asks all members, not only this node.
struct Ledger {
  using Reply = LedgerReply;
  bool cluster_wide = true;
  TROUPE_MESSAGE(Ledger, cluster_wide)
};

struct HealthReply {
  bool live = false;
  bool ready = false;
  /// The text of the first condition; empty if there is none.
  std::string reason;
  std::vector<Condition> conditions{};  ///< the gravest first
  TROUPE_MESSAGE(HealthReply, live, ready, reason, conditions)
};
struct Health {
  using Reply = HealthReply;
  TROUPE_MESSAGE(Health)
};

}  // namespace control

/// Asks the actor that stands for a client how many frames its node has got from that client.
struct CountFrames {
  using Reply = std::uint64_t;
  TROUPE_MESSAGE(CountFrames)
};

}  // namespace troupe::node

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/jobs/pool_rules.hpp"
#include "actors/pool/any_pool.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

class NodeCore;

/// Explains why an actor of this node does not answer. Runs on the cluster thread. Never waits for
/// a handler, so it also works if a handler does not return.
[[nodiscard]] control::WhyReply explain(NodeCore& core, const control::NameRow& where);
/// Explains how the last actor with this name ended here. Empty if this node does not know. Runs on
/// the cluster thread.
[[nodiscard]] std::optional<control::WhyReply> explain_end(NodeCore& core, const std::string& name);
/// Explains a name that has no actor because it has ended processes. Empty for any other name.
[[nodiscard]] std::optional<control::WhyReply> explain_ban(NodeCore& core, const std::string& name);
/// The actor for whose reply a handler of this one waits, or empty. Runs on the cluster thread.
[[nodiscard]] std::string awaited_name(NodeCore& core, base::ActorId actor);

namespace detail {

/// Sets `state` and `verdict` from the other fields.
void conclude(control::WhyReply& reply);
/// The same for a name whose messages go to workers.
void conclude(control::WhyReply& reply, const actors::AnyPool::Load& counts);
/// Says what the reply lacks. An actor with unknown work is not idle.
void note_unknown(control::WhyReply& reply, std::string sentence);

}  // namespace detail

/// Why a name of a tree rests until it is started, or what it waits for. Empty if it does neither.
std::optional<control::WhyReply> explain_rest(NodeCore& core, const std::string& name);

// Pools, and names for workers that are no actors: pool_why.cpp.

/// Whether the explained actor is a pool that runs.
[[nodiscard]] bool is_pool(const control::WhyReply& reply);

/// For a pool of this node: adds the messages that it has given to workers, such as asks.
[[nodiscard]] actors::Task<> add_pool_messages(actors::ActorSystem& system,
                                               control::WhyReply& reply);

/// Adds the jobs for the name from the whole cluster. Unless `is_surely_pool`, the reply stays as
/// it is if no job is known. `service` is the control service of this node.
[[nodiscard]] actors::Task<> add_pool_jobs(actors::AnyRef service, const actors::PoolRules& rules,
                                           control::WhyReply& reply, bool is_surely_pool);

// What an empty mailbox hides, such as a stash or a handler that waits: handler_why.cpp.

struct Stashed {
  std::uint64_t messages = 0;
  std::string oldest{};  ///< the type of the first one in one of the stashes
  TROUPE_MESSAGE(Stashed, messages, oldest)

  void add(const Stashed& more);
};
/// From the holder of a pool to the control service of each node: what its workers there have.
struct CountStashed {
  using Reply = Stashed;
  std::string pool;
  TROUPE_MESSAGE(CountStashed, pool)
};

/// Looks at a local actor, or at the workers of a pool. Leaves out those whose handler does not
/// return soon.
[[nodiscard]] actors::Task<Stashed> count_stashed(actors::ActorSystem& system, base::ActorId actor);
void conclude_from_stash(control::WhyReply& reply, const Stashed& stashed);

/// Adds the last crash on this node of the actor, or of a pool's worker, if it is recent.
void add_crashes(control::WhyReply& reply, actors::ActorSystem& system);

// These do not change the reply about a pool or a service of the node.

/// Adds the open handlers and the recent crashes of an actor of this node.
[[nodiscard]] actors::Task<> add_handlers(NodeCore& core, control::WhyReply& reply);
/// Adds a delivery that fails at the actor. Only its sender knows of it between the attempts, so
/// `service`, this node's control service, asks all nodes.
[[nodiscard]] actors::Task<> add_failing_delivery(actors::AnyRef service, control::WhyReply& reply);

}  // namespace troupe::node

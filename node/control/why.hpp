#pragma once

#include <optional>
#include <string>

#include "actors/pool/any_pool.hpp"
#include "protocol/control_protocol.hpp"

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

}  // namespace troupe::node

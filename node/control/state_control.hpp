#pragma once

#include <functional>
#include <string>

#include "actors/coroutine/task.hpp"
#include "base/errors.hpp"
#include "protocol/control_protocol.hpp"

// How the control service shows stored states. No actor wakes for it. Call these functions on the
// cluster thread; they answer on any thread.

namespace troupe::node {

class Kinds;
class NodeCore;

template <class Reply>
using StateAnswer = std::function<void(base::Result<Reply>)>;

void list_stored_states(NodeCore& core, const control::States& request,
                        StateAnswer<control::StatesReply> done);
/// For NodeCore::tasks().
[[nodiscard]] actors::Task<base::Result<control::StateReply>> read_stored_state(NodeCore& core,
                                                                                std::string name);

/// Fails with invalid_argument if no actor could start with this state.
[[nodiscard]] base::Result<void> check_new_state(const control::SetState& request);
/// A node that has the name's class, and so can check a state, unless this one has it. Else empty.
[[nodiscard]] std::string other_host(NodeCore& core, const std::string& name);
/// A client knows no schema for a state. So this turns the names of its enumerators into numbers,
/// if the node hosts its class. Fails with invalid_argument for an unknown name.
[[nodiscard]] base::Result<base::Bytes> state_with_numbers(const Kinds& kinds,
                                                           const control::SetState& request);
/// Fails with malformed if the name's class could not read these fields, or lacks one. It makes an
/// object of that class, so call it outside of a handler.
[[nodiscard]] base::Result<void> try_new_state(const Kinds& kinds, const std::string& name,
                                               const base::Bytes& fields);

}  // namespace troupe::node

#pragma once

#include <functional>
#include <string>

#include "base/errors.hpp"
#include "protocol/control_protocol.hpp"

// How the control service shows stored states. No actor wakes for it. Call these functions on the
// cluster thread; they answer on any thread.

namespace troupe::node {

class NodeCore;

template <class Reply>
using StateAnswer = std::function<void(base::Result<Reply>)>;

void list_stored_states(NodeCore& core, const control::States& request,
                        StateAnswer<control::StatesReply> done);
void read_stored_state(NodeCore& core, const std::string& name,
                       StateAnswer<control::StateReply> done);

/// Fails with invalid_argument if no actor could start with this state.
[[nodiscard]] base::Result<void> check_new_state(const control::SetState& request);
/// The reply for the case that the state is set. Precondition: check_new_state() has passed.
[[nodiscard]] control::StateSet reply_to_new_state(NodeCore& core,
                                                   const control::SetState& request);

}  // namespace troupe::node

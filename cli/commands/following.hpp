#pragma once

#include "cli/commands/commands.hpp"

namespace troupe::cli {

/// Asks for what comes after `request.after`, and moves that on. Once a node has answered, it tries
/// again while none can be reached.
template <class Request>
[[nodiscard]] Checked<typename Request::Reply> ask_for_more(Request& request, Context& context) {
  constexpr std::chrono::milliseconds wait{2'000};
  request.wait_ms = request.after.empty() ? 0 : wait.count();
  Asking asking = context.asking();
  asking.timeout += std::chrono::milliseconds{request.wait_ms};
  for (bool is_first = true;; is_first = false) {
    auto reply = ask_control(asking, request);
    if (reply.ok()) {
      request.after = reply->next;
      return reply;
    }
    const ExitCode code = reply.error().code;
    if (request.after.empty() || (code != ExitCode::unreachable && code != ExitCode::try_again)) {
      return reply;
    }
    if (is_first) {
      context.output.note("the node does not answer (" + reply.error().why + "); trying again");
    }
    context.cluster.pause(wait / 4);
  }
}

}  // namespace troupe::cli

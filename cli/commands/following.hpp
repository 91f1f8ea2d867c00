#pragma once

#include <algorithm>

#include "cli/commands/commands.hpp"

namespace troupe::cli {

/// Asks for what comes after `request.after`, and moves that on. Once a node has answered, it tries
/// again while none can be reached, but not after `until`.
template <class Request>
[[nodiscard]] Checked<typename Request::Reply> ask_for_more(
    Request& request, Context& context, base::TimePoint until = base::time_never) {
  constexpr std::chrono::milliseconds wait{2'000};
  request.wait_ms = request.after.empty() ? 0 : wait.count();
  if (until != base::time_never) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - context.clock.now());
    request.wait_ms = std::clamp<std::int64_t>(left.count(), 0, request.wait_ms);
  }
  Asking asking = context.asking();
  asking.timeout += std::chrono::milliseconds{request.wait_ms};
  for (bool is_first = true;; is_first = false) {
    auto reply = ask_control(asking, request);
    if (reply.ok()) {
      request.after = reply->next;
      return reply;
    }
    if (request.after.empty() || context.clock.now() >= until || !is_passing(reply.error())) {
      return reply;
    }
    if (is_first) {
      context.output.note("the node does not answer (" + reply.error().why + "); trying again");
    }
    context.cluster.pause(wait / 4);
  }
}

}  // namespace troupe::cli

#pragma once

#include <string>
#include <string_view>

#include "gateway/api/problem.hpp"

// The text of server-sent events, by section 9.2 of the HTML standard.

namespace troupe::node::gateway {

/// One event. `json` has one line.
[[nodiscard]] std::string event_text(std::string_view type, std::string_view json);
[[nodiscard]] std::string error_event(const Problem& problem);

/// The beginning of a stream: when to connect again, and with which Last-Event-ID.
[[nodiscard]] std::string stream_opening(const HttpExchange& request);

/// As response_of(). But an EventSource gives up for good at any status other than 200, so it gets
/// a problem that may pass as a stream with the one event `error`, and connects again.
[[nodiscard]] HttpResponse response_for(const HttpExchange& request, const Problem& problem);

}  // namespace troupe::node::gateway

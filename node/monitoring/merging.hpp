#pragma once

#include <vector>

#include "protocol/watch_protocol.hpp"

// How the replies of several nodes become one.

namespace troupe::node {

/// Events of so many milliseconds count as happening now.
inline constexpr std::int64_t recent_ms = 10'000;

[[nodiscard]] bool is_top_order(const std::string& by);
/// Adds up the rows of each kind and of each actor, and keeps those that `wanted` asks for.
[[nodiscard]] control::TopReply merge_top(const std::vector<control::TopReply>& parts,
                                          const control::Top& wanted);
/// Leaves out the newest point until all nodes have it.
[[nodiscard]] control::HistoryReply merge_history(const std::vector<control::HistoryReply>& parts);
void sort_events(std::vector<control::EventRow>& events, std::int64_t now_unix_ms);

}  // namespace troupe::node

#pragma once

#include <string_view>

// What does not work with SpawnOptions::own_process. A node and the test kit fail with these
// texts.

namespace troupe::actors::process_rule {

inline constexpr std::string_view no_spawn =
    "spawn() cannot give an actor a process of its own: use host() with .workers and "
    ".own_process, or spawn it with .own_thread";
/// Follows the name of the call.
inline constexpr std::string_view no_names =
    " does not work in a worker with .own_process, whose process is no node: use a troupe::Client, "
    "such as job.client(), or give the pool .own_thread instead";
inline constexpr std::string_view no_reference =
    "a worker with .own_process cannot take a message that contains a reference to an actor: pass "
    "the actor's name and use a troupe::Client, or give the pool .own_thread instead";
inline constexpr std::string_view no_stream =
    "a worker with .own_process cannot reply with a Stream: reply with one value, or give the pool "
    ".own_thread instead";

}  // namespace troupe::actors::process_rule

#pragma once

#include "actors/actor_ref.hpp"

// These are no members of Actor, where they would hide link(2) and unlink(2). A handler finds them
// by the type of their argument. They are templates, so a program's own link(const AnyRef&) wins.

namespace troupe::actors {

namespace detail {
void link_running_actor(const AnyRef& actor);
void unlink_running_actor(const AnyRef& actor);
}  // namespace detail

/// Links the actor that runs now to another one. If one of the two ends other than by `stopped`,
/// the other fails. If its class has `static constexpr bool traps_exits = true`, it gets Terminated
/// instead. An actor on another node must link itself to learn of this one's end.
template <class = void>
[[deprecated("use watch(), and call stop() or throw in the handler of Terminated")]] void link(
    const AnyRef& actor) {
  detail::link_running_actor(actor);
}
template <class = void>
[[deprecated("use unwatch()")]] void unlink(const AnyRef& actor) {
  detail::unlink_running_actor(actor);
}

}  // namespace troupe::actors

#include "actors/rules/after_exit.hpp"

#include <algorithm>

#include "base/backoff.hpp"

namespace troupe::actors {

AfterExit after_exit(const ActivationEnd& end) {
  using Cause = ActivationEnd::Cause;
  using Origin = ActivationEnd::Origin;
  if (end.origin == Origin::tree) {
    return {.next = AfterExit::Next::tree_decides};
  }
  if (end.origin == Origin::spawn) {
    return {.next = AfterExit::Next::name_is_free};
  }
  const base::Backoff backoff{AfterExit::pause_min, AfterExit::pause_max};
  AfterExit after{.back_off = backoff.exact_delay(end.failed_starts)};
  after.drops_messages = after.back_off == AfterExit::pause_max;
  if (end.origin == Origin::start) {
    // After stop(name) the origin is `start` only if the name was started once more.
    after.next = AfterExit::Next::after_pause;
    after.pause = std::max(end.cause == Cause::failed ? AfterExit::pause_max : AfterExit::pause_min,
                           after.back_off);
  } else if (end.due_in) {
    // The long pause after stop(name) leaves time to erase the state.
    after.next = AfterExit::Next::after_pause;
    after.pause =
        std::max({end.cause == Cause::stopped ? AfterExit::pause_min : AfterExit::pause_max,
                  after.back_off, *end.due_in});
  }
  return after;
}

}  // namespace troupe::actors

#include "actors/rules/after_exit.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

base::Duration back_off_after(std::uint32_t failed_starts) {
  base::Duration pause{0};
  for (std::uint32_t i = 0; i < failed_starts && pause < AfterExit::pause_max; ++i) {
    pause = std::clamp(2 * pause, AfterExit::pause_min, AfterExit::pause_max);
  }
  return pause;
}

}  // namespace

AfterExit after_exit(const ActivationEnd& end) {
  using Cause = ActivationEnd::Cause;
  using Origin = ActivationEnd::Origin;
  if (end.origin == Origin::tree) {
    return {.next = AfterExit::Next::tree_decides};
  }
  if (end.origin == Origin::spawn) {
    return {.next = AfterExit::Next::name_is_free};
  }
  AfterExit after{.back_off = back_off_after(end.failed_starts)};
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

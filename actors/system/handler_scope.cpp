#include "actors/system/handler_scope.hpp"

#include <utility>

#include "actors/activation.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/system/simulation.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

namespace {

constinit thread_local HandlerScope::Tap* handler_tap = nullptr;

/// So a handler pays for one check, with or without a tap.
void keep_tapping() {}

void tap_handler(std::string_view message) {
  ActorCell* const cell = ActorCell::current();
  if (handler_tap == nullptr || cell == nullptr) {
    return;
  }
  // This handler may have ended what kept its actor awake, so no jump of a test's clock may pass
  // the next check.
  if (const Timers::Id check = cell->parts().idle_timer; check != 0) {
    cell->system().timers().set_slack(check, {});
  }
  handler_tap->on_handled(Activation{cell}, message);
}

}  // namespace

constinit thread_local HandledMessage HandlerScope::current_{};
constinit thread_local HandlerScope::Callback HandlerScope::on_end_ = nullptr;
std::atomic<std::uint64_t> HandlerScope::suspect_types_{0};

bool HandlerScope::examine(ActorCell& cell, const void* value) {
  const Suspects& suspects = cell.system().suspects();
  if (!suspects.may_contain(cell)) {
    return false;
  }
  // Encoded anew, so that it does not matter how the sender wrote it.
  base::WireWriter fields;
  current_.type->encode(fields, value);
  current_.fingerprint = base::fnv1a(base::as_text(fields.written())) | 1U;
  current_.is_own = cell.sender() == cell.id();
  std::string ban = suspects.ban_of(cell, current_);
  if (ban.empty()) {
    return false;
  }
  cell.note_undecodable(std::move(ban));
  return true;
}

void HandlerScope::call_on_end(const MessageType* type) {
  std::exchange(on_end_, handler_tap != nullptr ? &keep_tapping : nullptr)();
  tap_handler(type != nullptr ? type->name : std::string_view{});
}

void HandlerScope::Notice::tell_tap() const {
  if (handler_tap != nullptr) {
    const std::string name{name_};
    tap_handler(about_.empty() ? name : name + '<' + std::string{about_} + '>');
  }
}

HandlerScope::Tap* HandlerScope::set_tap(Tap* tap) {
  if (tap != nullptr && on_end_ == nullptr) {
    on_end_ = &keep_tapping;
  }
  return std::exchange(handler_tap, tap);
}

void HandlerScope::note_exception(ActorCell& cell, std::string_view text) {
  if (handler_tap != nullptr) {
    handler_tap->on_exception(Activation{&cell}, text);
  }
  Simulation::note_exception(Activation{&cell}, text);
}

}  // namespace troupe::actors

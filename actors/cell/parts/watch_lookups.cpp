#include "actors/cell/parts/watch_lookups.hpp"

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/stored_actor.hpp"
#include "actors/system/activation_sink.hpp"
#include "actors/system/name_watch.hpp"
#include "actors/system/runtime_requests.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

namespace {

constexpr base::Duration lookup_pause = std::chrono::milliseconds{100};

void report_found(const AnyRef& watcher, const FoundActor& found) {
  (void)watcher.deliver(control_envelope(Control::found, watcher.id(), found));
}

FoundActor found_in(const Envelope& reply, std::uint64_t lookup, const RefResolver* resolver) {
  if (reply->kind == BlockKind::reply) {
    return {lookup, value_in<AnyRef>(*reply, resolver).value_or({})};
  }
  const AskError error = detail::error_of(reply);
  return {lookup, {}, error.outcome, error.kind == AskError::Kind::may_have_run};
}

bool has_living_node(const AnyRef& actor) {
  return actor && actor.sink()->prospect(actor.id()) != base::Outcome::node_lost;
}

}  // namespace

WatchLookups::NameKey WatchLookups::key_of(const AnyRef& name, std::uint64_t number) {
  return {reinterpret_cast<std::uintptr_t>(name.sink()), number};
}

void WatchLookups::begin(Lookup lookup) {
  const std::uint64_t number = ++last_;
  for (auto at = by_name_.lower_bound(key_of(lookup.name, 0));
       !lookup.is_repeat && at != by_name_.end() && *at < key_of(lookup.name, number); ++at) {
    lookup.is_repeat = same_activation(open_.at(at->second).lookup.given, lookup.given);
  }
  by_name_.insert(key_of(lookup.name, number));
  Open& open = open_[number] = {lookup, has_living_node(lookup.known)};
  // The earlier messages of a stored watcher have not left yet, and may wake the actor. So a second
  // request follows them. The first one leaves now, so that it misses no end meanwhile (G8).
  if (StoredActor* const stored = ActorCell::current_stored()) {
    open.requests = 2;
    open.is_held = true;
    stored->keeper().call_when_stored([this, number] { send_if_held(number); }, lookup.given);
  }
  send(number);
}

void WatchLookups::send_if_held(std::uint64_t number) {
  const auto found = open_.find(number);
  if (found != open_.end() && std::exchange(found->second.is_held, false)) {
    send(number);
  }
}

void WatchLookups::send_held() {
  for (const auto& [number, open] : open_) {
    send_if_held(number);
  }
}

void WatchLookups::send(std::uint64_t number) {
  const AnyRef& name = open_.at(number).lookup.name;
  const SystemCore& system = self_.sink()->system();
  const RefResolver* const resolver = system.resolver();
  Envelope request =
      request_of(TroupeNameWatch{system.node().name, system.node().incarnation, self_.id().value,
                                 resolver != nullptr && resolver->is_starting(name.address().name)},
                 self_.id());
  request->is_accepted = true;
  // It has no deadline, because a slow link is no end of the actor.
  send_request(name, std::move(request), base::Duration::max(),
               [self = self_, resolver, number](Envelope&& reply) {
                 report_found(self, found_in(reply, number, resolver));
               });
}

/// Returns false if the answer is final.
bool WatchLookups::try_again(const FoundActor& found) {
  const std::uint64_t number = found.lookup;
  // A full link, or a node that has forwarded the request and given up, says nothing of the actor.
  if (found.outcome == base::Outcome::mailbox_full ||
      (found.outcome == base::Outcome::expired && found.may_have_arrived)) {
    SystemCore& system = self_.sink()->system();
    (void)system.timers().add(system.clock().now() + lookup_pause,
                              self_.sink()->local_cell()->in_turn([this, number] {
                                if (open_.contains(number)) {
                                  send(number);
                                }
                              }));
    return true;
  }
  return false;
}

std::optional<WatchLookups::Result> WatchLookups::take(const FoundActor& found) {
  const auto at = open_.find(found.lookup);
  if (at == open_.end() || try_again(found)) {
    return std::nullopt;
  }
  Open& open = at->second;
  const bool is_node_lost = found.outcome == base::Outcome::node_lost;
  if (!found.actor && !is_node_lost && --open.requests > 0) {
    return std::nullopt;
  }
  // The actor that the watcher has meant is gone, and its successor must not hide that (G8).
  const ActivationSink* const activation = ActivationSink::of(open.lookup.given);
  const bool has_ended = (open.was_reachable && !has_living_node(open.lookup.known)) ||
                         (activation != nullptr && activation->is_stopped());
  Result result{open.lookup, found.actor, is_node_lost};
  if (has_ended || !found.actor) {
    result.actor = open.lookup.is_repeat ? AnyRef{} : open.lookup.known;
  }
  if (End* const end = result.actor ? ends_.find(result.actor) : nullptr) {
    if (std::exchange(end->is_told, true) && open.lookup.is_repeat) {
      result.actor = {};
    } else {
      result.end = end->ending;
    }
  }
  close(found.lookup);
  return result;
}

void WatchLookups::cancel(const AnyRef& name, const AnyRef& given) {
  for (auto at = by_name_.lower_bound(key_of(name, 0));
       at != by_name_.end() && *at <= key_of(name, last_);) {
    const std::uint64_t number = at++->second;
    if (same_activation(given, name) || same_activation(open_.at(number).lookup.given, given)) {
      close(number);
    }
  }
}

void WatchLookups::note_end(const Ending& ending, bool is_told) {
  if (!open_.empty() && ends_.find(ending.actor) == nullptr) {
    ends_.add(ending.actor, {ending, is_told});
    ends_by_last_lookup_.emplace(last_, ending.actor);
  }
}

void WatchLookups::close(std::uint64_t number) {
  by_name_.erase(key_of(open_.at(number).lookup.name, number));
  open_.erase(number);
  const std::uint64_t oldest = open_.empty() ? last_ + 1 : open_.begin()->first;
  while (!ends_by_last_lookup_.empty() && ends_by_last_lookup_.begin()->first < oldest) {
    ends_.erase(ends_by_last_lookup_.extract(ends_by_last_lookup_.begin()).mapped());
  }
}

}  // namespace troupe::actors

#include "node/monitoring/event_watch.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::node {

void EventWatch::poll(const actors::EventRing& events, const actors::PeerTypes& peers,
                      base::TimePoint now) {
  if (unreadable_until_ <= now) {
    unreadable_.clear();
  }
  std::erase_if(by_kind_, [now](const auto& each) { return each.second.last + pause_max <= now; });
  for (const actors::EventRing::Group& group : events.since(last_change_)) {
    last_change_ = std::max(last_change_, group.change);
    const actors::Incident& incident = group.incident;
    // Callers choose the keys of a pattern, and bad ones must not make the node look sick.
    // FailingSlots tells them from a fault.
    const bool may_be_bad_key = incident.reason == "start" && incident.kind.ends_with('*');
    if (incident.what == "failure" && incident.job.empty() && !may_be_bad_key) {
      Series& series = by_kind_.try_emplace(incident.kind, Series{.first = now}).first->second;
      series.last = now;
      // A group that has grown by more counts once. That errs only where crashes are plenty.
      ++series.crashes;
    }
    // During a rollout it is normal that work waits for the version of another node. No type has
    // the shape 0, so each version counts that this node lacks.
    const actors::MessageType type{.name = {}, .id = incident.type_id, .shape = [] { return 0U; }};
    if (incident.what == "unreadable" && !peers.has_other_version(type)) {
      unreadable_until_ = now + unreadable_kept;
      unreadable_ = fmt::format(
          "'{}' cannot read stored work{}{}, which waits: {}. Deploy a program that passes "
          "--troupe-check-states, or cancel that work; `troupe work ls --failing` lists it",
          incident.actor, incident.message.empty() ? "" : " of the type " + incident.message,
          incident.sender.empty() ? "" : " from '" + incident.sender + "'", incident.text);
    }
  }
}

std::string EventWatch::crashing(const std::string& node) const {
  std::string_view worst;
  std::uint64_t most = 0;
  std::size_t kinds = 0;
  for (const auto& [kind, series] : by_kind_) {
    if (series.crashes >= crashes_min && series.last - series.first >= reported_after) {
      ++kinds;
      worst = series.crashes > most ? kind : worst;
      most = std::max(most, series.crashes);
    }
  }
  if (kinds == 0) {
    return {};
  }
  return fmt::format(
      "actors of '{0}'{1} keep crashing on {2}; `troupe events` shows the errors. If they work on "
      "other nodes, mend this one, or run `troupe node drain {2}`",
      worst, kinds > 1 ? fmt::format(" and {} more", kinds - 1) : "", node);
}

}  // namespace troupe::node

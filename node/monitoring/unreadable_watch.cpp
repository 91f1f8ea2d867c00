#include "node/monitoring/unreadable_watch.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::node {

void UnreadableWatch::poll(const actors::EventRing& events, const actors::PeerTypes& peers,
                           base::TimePoint now) {
  if (ends_at_ <= now) {
    text_.clear();
  }
  for (const actors::EventRing::Group& group : events.since(last_change_)) {
    last_change_ = std::max(last_change_, group.change);
    const actors::Incident& work = group.incident;
    // During a rollout it is normal that work waits for the version of another node. No type has
    // the shape 0, so each version counts that this node lacks.
    const actors::MessageType type{.name = {}, .id = work.type_id, .shape = [] { return 0U; }};
    if (work.what == "unreadable" && !peers.has_other_version(type)) {
      ends_at_ = now + pause_max;
      text_ = fmt::format(
          "'{}' cannot read stored work{}{}, which waits: {}. Deploy a program that passes "
          "--troupe-check-states, or cancel that work; `troupe work ls --failing` lists it",
          work.actor, work.message.empty() ? "" : " of the type " + work.message,
          work.sender.empty() ? "" : " from '" + work.sender + "'", work.text);
    }
  }
}

}  // namespace troupe::node

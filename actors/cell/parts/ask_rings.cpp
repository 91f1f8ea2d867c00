#include "actors/cell/parts/ask_rings.hpp"

#include <utility>
#include <vector>

#include "actors/cell/cell_parts.hpp"

namespace troupe::actors {

namespace {

/// In the turn of an actor that the ring visits.
void visit(ActorCell& cell, AskRing ring) {
  PendingRequests& requests = cell.system().requests();
  const CallLink* link = requests.link_of(ring.at);
  if (link == nullptr || !cell.holds_mailbox_while_waiting()) {
    return;
  }
  if (!link->awaited()) {
    // The actor may begin to wait later.
    std::vector<AskRing>& rings = cell.parts().use_rare().rings;
    std::erase_if(rings, [&](const AskRing& one) { return !requests.is_open(one.request); });
    rings.push_back(std::move(ring));
    return;
  }
  ring.add(cell.label());
  if (ring.receiver != cell.id()) {
    ring.at = link->caller().request;
    follow(cell.system(), std::move(ring));
    return;
  }
  requests.fail(ring.request,
                {AskError::Kind::not_run, base::Outcome::refused, "ask cycle: " + ring.text()});
}

}  // namespace

void look_for_ring(ActorCell& cell, base::ActorId request, base::ActorId receiver) {
  PendingRequests& requests = cell.system().requests();
  CallLink* link = requests.link_of(request);
  if (link == nullptr) {
    return;
  }
  link->await(receiver);
  if (requests.is_awaited_by(request, receiver)) {
    visit(cell, {.request = request, .receiver = receiver, .at = request});
  }
  if (const auto& rare = cell.parts().rare_part; rare && !rare->rings.empty()) {
    for (AskRing& ring : std::exchange(rare->rings, {})) {
      visit(cell, std::move(ring));
    }
  }
}

void follow(SystemCore& system, AskRing ring) {
  const CallLink* link = system.requests().link_of(ring.at);
  const base::ActorId asker = link != nullptr ? link->caller().actor : base::ActorId{};
  if (MessageSink* sink = asker ? system.sink_of(asker) : nullptr) {
    (void)sink->deliver(control_envelope(Control::call, asker, Call{[ring = std::move(ring)] {
                                           visit(*ActorCell::current(), ring);
                                         }}));
  }
}

}  // namespace troupe::actors

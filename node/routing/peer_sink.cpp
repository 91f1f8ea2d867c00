#include "node/routing/peer_sink.hpp"

#include <algorithm>
#include <utility>

#include "node/routing/remote_sink.hpp"

namespace troupe::node {

constinit std::array<PeerSink::Hazard, actors::thread_numbers_max + 1> PeerSink::hazards{};

PeerSink::PeerSink(actors::SystemCore& system, base::NodeId peer)
    : MessageSink(system, true), peer_(std::move(peer)) {}

base::Outcome PeerSink::deliver(actors::Envelope&& envelope) {
  const Pin remote{*this};
  return remote ? remote->deliver(std::move(envelope)) : base::Outcome::node_lost;
}

base::Outcome PeerSink::prospect(base::ActorId target) {
  if (const Pin remote{*this}) {
    return remote->prospect(target);
  }
  return has_ended() ? base::Outcome::node_lost : base::Outcome::accepted;
}

bool PeerSink::deliver_value(const actors::MessageType& type, const void* value,
                             base::ActorId target, base::ActorId sender) {
  const Pin remote{*this};
  return remote && remote->deliver_value(type, value, target, sender);
}

bool PeerSink::call_when_room(base::ActorId actor, std::function<bool()> retry) {
  const Pin remote{*this};
  return remote && remote->call_when_room(actor, std::move(retry));
}

actors::ActorAddress PeerSink::address_of(base::ActorId actor) const {
  return {peer_, actor, {}};
}

base::ActorId PeerSink::number_of_sender(base::ActorId theirs) const {
  return SenderNumbers{peer_}.of(theirs);
}

void PeerSink::detach() {
  has_ended_.store(remote_.load()->is_lost());
  remote_.store(nullptr);
}

bool PeerSink::is_connected() {
  const Pin remote{*this};
  return remote && remote->is_connected();
}

bool PeerSink::is_pinned() const {
  if (has_heavy_fence_) {
    actors::StdAtomics::heavy_fence();
  }
  return counted_pins_.load() != 0 || std::ranges::any_of(hazards, [this](const Hazard& hazard) {
           return hazard.sink.load(std::memory_order_acquire) == this;
         });
}

}  // namespace troupe::node

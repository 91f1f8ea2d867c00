#include "node/routing/peer/client_asks.hpp"

#include <utility>

#include "actors/actor_system.hpp"
#include "node/external/count_frames.hpp"
#include "node/routing/peer/peer_replies.hpp"

namespace troupe::node {

namespace {

/// Stands for a client.
class ClientActor final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<CountFrames>;
  explicit ClientActor(std::shared_ptr<transport::Link> link) : link_(std::move(link)) {}
  std::uint64_t on(const CountFrames& /*unused*/) { return link_->progress().heard_frames; }

 private:
  std::shared_ptr<transport::Link> link_;
};

}  // namespace

base::ActorId ClientAsks::open(base::ActorId request, base::TimePoint deadline, bool has_actor) {
  actors::PendingRequests& requests = system_.requests();
  const base::ActorId own =
      requests.open(deadline, {.actor = has_actor ? actor() : base::ActorId{}, .request = {}});
  if (!own) {
    return own;
  }
  {
    const base::MutexLock lock{mutex_};
    open_[own.value] = true;
  }
  requests.call_when_ready(own, [self = shared_from_this(), own, request](auto&& reply) {
    {
      const base::MutexLock lock{self->mutex_};
      self->open_.erase(own.value);
    }
    reply->target = request;
    PeerReplies::send_to_client(*reply, *self->link_);
  });
  return own;
}

void ClientAsks::end() {
  base::NumberMap<bool> open;
  {
    const base::MutexLock lock{mutex_};
    std::swap(open, open_);
  }
  open.for_each([this](std::uint64_t request, bool) { system_.requests().close({request}); });
  if (actor_) {
    actors::SystemCore::stop(actor_);
  }
}

base::ActorId ClientAsks::actor() {
  if (!actor_) {
    const auto spawned = system_.handle().spawn<ClientActor>({}, link_);
    actor_ = spawned.ok() ? actors::AnyRef{spawned.value()} : actors::AnyRef{};
  }
  return actor_.id();
}

}  // namespace troupe::node

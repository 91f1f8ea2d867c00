#pragma once

#include <cstdint>
#include <memory>

#include "actors/actor_ref.hpp"
#include "actors/cell/system_core.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "base/number_map.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

/// The open requests of one client. Each opens a request of this node, so that nothing remains when
/// the client is gone.
///
/// open() and end() belong to one thread at a time; answers come from any thread. Shared by the
/// router and the open requests.
class ClientAsks final : public std::enable_shared_from_this<ClientAsks> {
 public:
  ClientAsks(actors::SystemCore& system, std::shared_ptr<transport::Link> link)
      : system_(system), link_(std::move(link)) {}

  /// Returns the request of this node whose answer goes to the client. 0 if too many are open. With
  /// `has_actor` an actor asks for the client, and ends with it. So others can watch the client;
  /// see ReplyTo::asker().
  [[nodiscard]] base::ActorId open(base::ActorId request, base::TimePoint deadline, bool has_actor)
      TROUPE_EXCLUDES(mutex_);
  /// The client is gone: cancels its requests and ends its actor.
  void end() TROUPE_EXCLUDES(mutex_);

 private:
  [[nodiscard]] base::ActorId actor();

  actors::SystemCore& system_;
  const std::shared_ptr<transport::Link> link_;
  actors::AnyRef actor_;
  base::Mutex mutex_;
  base::NumberMap<bool> open_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

#include "actors/system/runtime_requests.hpp"

#include <functional>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/request/pending_requests.hpp"

namespace troupe::actors {

void send_request(const AnyRef& to, Envelope message, base::Duration timeout, OnReply on_reply) {
  const auto send = [&] {
    PendingRequests* const requests = to.requests();
    if (const base::ActorId request = to.request(std::move(message), timeout)) {
      requests->call_when_ready(request, [on_reply = std::move(on_reply)](Envelope&& reply) {
        ActorCell::call_outside([&] { on_reply(std::move(reply)); });
      });
    } else if (requests == nullptr) {
      on_reply(failure_envelope(
          {AskError::Kind::not_run, to.outcome_of_nobody(), "the reference leads to no actor"}));
    } else {
      on_reply(failure_envelope(
          {AskError::Kind::not_run, base::Outcome::mailbox_full, "too many asks are open"}));
    }
  };
  ActorCell::call_outside(std::ref(send));  // a copy of the closure would allocate
}

}  // namespace troupe::actors

#include "actors/cell/runtime_requests.hpp"

#include <stdexcept>
#include <string>

#include "actors/cell/actor_cell.hpp"
#include "actors/request/pending_requests.hpp"

namespace troupe::actors {

void send_request(const AnyRef& to, Envelope message, base::Duration timeout, OnReply on_reply) {
  ActorCell::call_outside([&] {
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
  });
}

base::Bytes body_to_store(const MessageBlock& message, const char* function) {
  constexpr std::size_t bytes_max = std::size_t{64} << 10U;
  base::Bytes body;
  encode_body(message, body, true);
  if (body.size() > bytes_max) {
    throw std::length_error{std::string{"a message of "} + function + " may take " +
                            std::to_string(bytes_max) + " bytes"};
  }
  if (base::WireReader in{body}; !in.skip()) {
    throw std::length_error{std::string{"a message of "} + function +
                            " could not be read back: " + in.error().context};
  }
  return body;
}

}  // namespace troupe::actors

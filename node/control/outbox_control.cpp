#include "node/control/outbox_control.hpp"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/cell/cell_parts.hpp"
#include "actors/coroutine/channel.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t receivers_shown_max = 20;
constexpr base::Duration turn_wait_max = std::chrono::milliseconds{200};

struct OutboxView {
  std::vector<actors::Deliveries::Status> lines;
  std::size_t size = 0;
};

actors::Deliveries& own_outbox() {
  return actors::ActorCell::current()->parts().state->deliveries();
}

bool has_outbox(actors::ActorSystem& system, base::ActorId actor) {
  const actors::ActorCell* cell = actor ? system.cell_of(actor) : nullptr;
  return cell != nullptr && cell->remembers();
}

control::DeliveryRow delivery_row(const actors::Deliveries::Status& line) {
  return {line.to,       line.count,   line.message,    line.age / std::chrono::milliseconds{1},
          line.failures, line.failure, line.is_recalled};
}

void explain_outbox(const OutboxView& outbox, control::WhyReply& reply) {
  for (const actors::Deliveries::Status& line : outbox.lines) {
    reply.deliveries.push_back(delivery_row(line));
  }
  const bool is_full = outbox.size >= actors::Deliveries::messages_max;
  const bool is_held_back = is_full && (reply.state == "busy" || reply.state == "full");
  if (!outbox.lines.empty() && (reply.state == "idle" || is_held_back)) {
    reply.state = "delivering";
    reply.verdict = std::to_string(outbox.size) + " in its outbox, the oldest for '" +
                    outbox.lines.front().to + "'" +
                    (is_full ? "; the outbox is full, so its mailbox waits" : "");
  }
}

}  // namespace

actors::Task<control::WhyReply> add_deliveries(actors::ActorSystem& system,
                                               control::WhyReply reply) {
  const base::ActorId actor{reply.where.actor};
  if (!has_outbox(system, actor)) {
    co_return reply;
  }
  const actors::Channel<OutboxView> told{1};
  system.run_in_turn(actor, [told] {
    (void)told.try_send({own_outbox().status(receivers_shown_max), own_outbox().size()});
  });
  (void)system.timers().add(system.clock().now() + turn_wait_max, [told] { told.close(); });
  const auto outbox = co_await told.receive();
  if (outbox) {
    explain_outbox(*outbox, reply);
  }
  co_return reply;
}

void recall_delivery(actors::ActorSystem& system, base::ActorId sender,
                     const control::Recall& recall, actors::ReplyTo<control::DeliveryRow> reply) {
  if (!has_outbox(system, sender)) {
    reply.refuse("no actor with stored state runs as '" + recall.sender +
                     "'; one with deliveries starts by itself within 15 s",
                 base::Errc::not_found);
    return;
  }
  const auto asker = std::make_shared<actors::ReplyTo<control::DeliveryRow>>(std::move(reply));
  // The reply is the actor's, so it leaves when the recall is stored.
  (void)system.call(system.ref_of(sender), [asker, recall] {
    if (const auto line = own_outbox().recall(recall.receiver)) {
      asker->send(delivery_row(*line));
    } else {
      asker->refuse("'" + recall.sender + "' has no delivery for '" + recall.receiver +
                        "'; `troupe why` of the sender lists its receivers",
                    base::Errc::not_found);
    }
  });
}

}  // namespace troupe::node

#include "node/control/outbox_control.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/cell/cell_parts.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/reminders.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t rows_shown_max = 20;
constexpr std::size_t entries_read_max = 10'000;
constexpr base::Duration turn_wait_max = std::chrono::milliseconds{200};

struct OutboxView {
  control::PendingWork pending;
  std::size_t size = 0;
  bool is_full = false;
};

actors::StateKeeper& own_state() {
  return actors::ActorCell::current()->parts().stored->keeper();
}

bool has_outbox(actors::ActorSystem& system, base::ActorId actor) {
  const actors::ActorCell* cell = actor ? system.cell_of(actor) : nullptr;
  return cell != nullptr && cell->remembers();
}

control::DeliveryRow delivery_row(const actors::OutboxStatus& row) {
  return {row.to,       row.count,   row.message,     row.age / std::chrono::milliseconds{1},
          row.failures, row.failure, row.is_recalled, row.running};
}

control::PendingWork rows_of(const actors::WaitingWork& work, base::WallTime now) {
  control::PendingWork pending;
  for (const actors::OutboxStatus& row : work.deliveries()) {
    pending.deliveries.push_back(delivery_row(row));
  }
  for (const actors::ReminderEntry& entry : work.reminders()) {
    pending.reminders.push_back({entry.type, entry.key, entry.time,
                                 (entry.time - now) / std::chrono::milliseconds{1},
                                 entry.retry.failures, entry.retry.reason});
  }
  pending.has_more = std::max(pending.deliveries.size(), pending.reminders.size()) > rows_shown_max;
  pending.reminders.resize(std::min(pending.reminders.size(), rows_shown_max));
  pending.deliveries.resize(std::min(pending.deliveries.size(), rows_shown_max));
  return pending;
}

OutboxView own_view(base::WallTime now) {
  actors::WorkTables* const tables = own_state().used_tables();
  if (tables == nullptr) {
    return {};
  }
  actors::WaitingWork work{now};
  const auto* const outbox = tables->find<actors::Outbox>();
  if (outbox != nullptr) {
    outbox->describe(work);
  }
  if (const auto* const reminders = tables->find<actors::Reminders>()) {
    reminders->describe(work, rows_shown_max);
  }
  return {.pending = rows_of(work, now),
          .size = outbox != nullptr ? outbox->size() : 0,
          .is_full = tables->needs().is_backed_up};
}

void explain_outbox(const OutboxView& outbox, control::WhyReply& reply) {
  reply.deliveries = outbox.pending.deliveries;
  reply.reminders = outbox.pending.reminders;
  const bool is_held_back = outbox.is_full && (reply.state == "busy" || reply.state == "full");
  if (!reply.deliveries.empty() && (reply.state == "idle" || is_held_back)) {
    reply.state = "delivering";
    reply.verdict = std::to_string(outbox.size) + " in its outbox, the oldest for '" +
                    reply.deliveries.front().to + "'" +
                    (outbox.is_full ? "; the outbox is full, so its mailbox waits" : "");
  }
}

}  // namespace

void read_pending(base::StateStore& store, const std::string& name, base::WallTime now,
                  const base::StateStore::Callback<control::PendingWork>& done) {
  struct Reading {
    actors::WaitingWork work;
    base::Mutex mutex{};
    base::Result<void> result{};
    bool has_more = false;
  };
  const auto finish = [done, now](Reading* ended) {
    const std::unique_ptr<Reading> read{ended};
    control::PendingWork pending = rows_of(read->work, now);
    pending.has_more |= read->has_more;
    done(read->result.ok() ? base::Result<control::PendingWork>{std::move(pending)}
                           : read->result.error());
  };
  // The later of the two answers calls `done`.
  const std::shared_ptr<Reading> reading{new Reading{actors::WaitingWork{now}}, finish};
  for (const std::string_view prefix :
       {actors::OutboxEntry::prefix, actors::ReminderEntry::prefix}) {
    store.read_entries({.name = name, .prefix = std::string{prefix}, .count_max = entries_read_max},
                       [held = reading, prefix](auto page) mutable {
                         const auto own = std::move(held);
                         const base::MutexLock lock{own->mutex};
                         if (page.ok()) {
                           if (prefix == actors::OutboxEntry::prefix) {
                             page->state.fields.clear();  // the other page has them too
                           }
                           own->work.add(page->state);
                           own->has_more |= !page->next.empty();
                         } else if (page.error().code != base::Errc::not_found) {
                           own->result = page.error();
                         }
                       });
  }
}

actors::Task<control::WhyReply> add_pending(actors::ActorSystem& system, base::StateStore* store,
                                            control::WhyReply reply) {
  const base::ActorId actor{reply.where.actor};
  const actors::Channel<OutboxView> told{1};
  if (has_outbox(system, actor)) {
    system.run_in_turn(
        actor, [told, now = system.clock().wall_now()] { (void)told.try_send(own_view(now)); });
  } else if (!actor && store != nullptr) {
    read_pending(*store, reply.where.name, system.clock().wall_now(),
                 [told](const auto& read) { (void)told.try_send({read.value_or({})}); });
  } else {
    co_return reply;
  }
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
    reply.refuse("'" + recall.sender +
                     "' does not run, so it has no delivery; only after a stop or a "
                     "failure, one with deliveries pauses for up to 15 s",
                 base::Errc::not_found);
    return;
  }
  const auto asker = std::make_shared<actors::ReplyTo<control::DeliveryRow>>(std::move(reply));
  // This runs no user code, so it also reaches an actor whose notices crash it again and again.
  system.run_in_turn(sender, [asker, recall] {
    const auto refuse = [&](const std::string& why, base::Errc code) {
      actors::ActorCell::call_outside(
          [&] { asker->refuse("'" + recall.sender + "' " + why, code); });
    };
    actors::StateKeeper& state = own_state();
    if (!actors::ActorCell::current()->is_alive() || !state.status().is_loaded) {
      refuse("is starting or ending; try again", base::Errc::unavailable);
    } else if (const auto row = state.tables().get<actors::Outbox>().recall(recall.receiver)) {
      state.call_when_stored([asker, row] { asker->send(delivery_row(*row)); });
      state.save_entries();
    } else {
      refuse("has no delivery for '" + recall.receiver +
                 "'; `troupe why` of the sender lists its receivers",
             base::Errc::not_found);
    }
  });
}

}  // namespace troupe::node

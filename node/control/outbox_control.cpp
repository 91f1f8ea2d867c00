#include "node/control/outbox_control.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/cell/cell_parts.hpp"
#include "actors/coroutine/channel.hpp"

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

actors::Deliveries& own_outbox() {
  return actors::ActorCell::current()->parts().state->deliveries();
}

bool has_outbox(actors::ActorSystem& system, base::ActorId actor) {
  const actors::ActorCell* cell = actor ? system.cell_of(actor) : nullptr;
  return cell != nullptr && cell->remembers();
}

control::DeliveryRow delivery_row(const actors::Deliveries::Status& line) {
  return {line.to,       line.count,   line.message,     line.age / std::chrono::milliseconds{1},
          line.failures, line.failure, line.is_recalled, line.running};
}

control::ReminderRow reminder_row(const actors::Reminders::Status& reminder, base::WallTime now) {
  const actors::ReminderEntry& entry = reminder.entry;
  return {entry.type,        entry.key,
          entry.time,        (entry.time - now) / std::chrono::milliseconds{1},
          reminder.failures, reminder.failure};
}

OutboxView own_view() {
  actors::StateKeeper& state = *actors::ActorCell::current()->parts().state;
  OutboxView view{.pending = {},
                  .size = own_outbox().size() + state.job_count(),
                  .is_full = own_outbox().is_full() || state.job_count() >= actors::Jobs::jobs_max};
  for (const actors::OutboxStatus& line : own_outbox().status(rows_shown_max)) {
    view.pending.deliveries.push_back(delivery_row(line));
  }
  for (const auto& reminder : state.reminders().status(rows_shown_max)) {
    view.pending.reminders.push_back(
        reminder_row(reminder, state.cell().system().clock().wall_now()));
  }
  return view;
}

void make_entry_of_reminder(base::StateStore::State& state) {
  if (auto bytes = actors::take_field(state.fields, actors::ReminderEntry::field); !bytes.empty()) {
    state.entries.emplace(actors::ReminderEntry::prefix, std::move(bytes));
  }
}

void add_stored(const base::StateStore::EntryPage& page, base::WallTime now,
                control::PendingWork& pending) {
  const std::int64_t now_ms = now.time_since_epoch() / std::chrono::milliseconds{1};
  std::map<std::string, control::DeliveryRow> lines;
  for (const auto& [key, bytes] : page.state.entries) {
    if (key.starts_with(actors::ReminderEntry::prefix)) {
      const auto entry = base::from_wire<actors::ReminderEntry>(bytes);
      pending.reminders.push_back(reminder_row({entry.value_or({})}, now));
      continue;
    }
    const auto entry = base::from_wire<actors::ForeignOutboxEntry>(bytes).value_or({});
    const std::string to = entry.to ? entry.to->name : "";
    const std::uint32_t running = entry.run != 0 ? 1 : 0;
    const std::int64_t age_ms = entry.type.empty() ? 0 : now_ms - entry.added_ms;
    control::DeliveryRow& row = lines[to];
    if (row.count == 0 || age_ms > row.age_ms) {
      row = {to,
             row.count,
             entry.type,
             age_ms,
             entry.runs - running,
             entry.failure,
             entry.content.is_recalled,
             row.running};
    }
    ++row.count;
    row.running += running;
  }
  for (const auto& [to, row] : lines) {
    pending.deliveries.push_back(row);
  }
  std::ranges::stable_sort(pending.reminders, {}, &control::ReminderRow::time);
  pending.has_more |=
      !page.next.empty() || std::max(lines.size(), pending.reminders.size()) > rows_shown_max;
  pending.reminders.resize(std::min(pending.reminders.size(), rows_shown_max));
  pending.deliveries.resize(std::min(pending.deliveries.size(), rows_shown_max));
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
    base::Mutex mutex;
    base::Result<control::PendingWork> result = control::PendingWork{};
  };
  // The later of the two answers calls `done`.
  const std::shared_ptr<Reading> reading{
      new Reading, [done](Reading* ended) { done(std::unique_ptr<Reading>{ended}->result); }};
  for (const std::string_view prefix :
       {actors::OutboxEntry::prefix, actors::ReminderEntry::prefix}) {
    store.read_entries({.name = name, .prefix = std::string{prefix}, .count_max = entries_read_max},
                       [held = reading, now, prefix](auto page) mutable {
                         if (page.ok() && prefix == actors::ReminderEntry::prefix) {
                           make_entry_of_reminder(page->state);
                         }
                         const auto own = std::move(held);
                         const base::MutexLock lock{own->mutex};
                         if (page.ok() && own->result.ok()) {
                           add_stored(page.value(), now, own->result.value());
                         } else if (!page.ok() && page.error().code != base::Errc::not_found) {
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
    system.run_in_turn(actor, [told] { (void)told.try_send(own_view()); });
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

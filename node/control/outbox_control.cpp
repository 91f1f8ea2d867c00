#include "node/control/outbox_control.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "actors/activation.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/reminders.hpp"
#include "actors/durable/state_keeper.hpp"
#include "jobs/admin/job_views.hpp"
#include "jobs/admin/work_selection.hpp"
#include "node/control/why.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t rows_shown_max = 20;
constexpr std::size_t entries_read_max = 10'000;
constexpr base::Duration turn_wait_max = std::chrono::milliseconds{200};
/// The asking node waits 800 ms for this one.
constexpr base::Duration pending_wait_max = std::chrono::milliseconds{600};

struct OutboxView {
  control::PendingWork pending;
  std::size_t size = 0;
  bool is_full = false;
  std::string hold{};  ///< see Activation::Backlog
};

actors::StateKeeper& own_state() {
  return *actors::Activation::current().state();
}

bool has_outbox(actors::ActorSystem& system, base::ActorId actor) {
  const auto running = actor ? system.activation_of(actor) : actors::Activation{};
  return running && running.identity().has_state;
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
                                 entry.retry.failures, entry.retry.reason, schedule_text(entry)});
    add_last_run(pending.reminders.back(), entry, now);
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
    reminders->describe(work, rows_shown_max + 1);
  }
  return {.pending = rows_of(work, now),
          .size = outbox != nullptr ? outbox->committed_size() : 0,
          .is_full = tables->needs().is_backed_up};
}

OutboxView view_of(const control::PendingWork& stored) {
  OutboxView view{stored};
  for (const control::DeliveryRow& row : stored.deliveries) {
    view.size += row.count;
  }
  return view;
}

void explain_reminders(control::WhyReply& reply) {
  const auto failing = std::ranges::find_if(reply.reminders, [](const control::ReminderRow& row) {
    return row.failures > 0 || row.last_outcome == "refused";
  });
  if (failing == reply.reminders.end()) {
    return;
  }
  const std::string text =
      failing->failures > 0
          ? "its reminder " + failing->message + " fails: " + failing->failure
          : "its schedule " + failing->message + " has refused its last run: " + failing->last_why;
  if (reply.state == "idle") {
    reply.state = "failing";
    reply.verdict = text;
  } else {
    reply.verdict += "; " + text;
  }
}

void explain_outbox(const OutboxView& outbox, control::WhyReply& reply) {
  reply.deliveries = outbox.pending.deliveries;
  reply.reminders = outbox.pending.reminders;
  reply.has_more = outbox.pending.has_more;
  if (!outbox.hold.empty()) {
    reply.verdict = reply.state == "idle" ? outbox.hold : reply.verdict + "; " + outbox.hold;
    reply.state = reply.state == "idle" || reply.state == "busy" ? "waiting" : reply.state;
  }
  const bool is_held_back = outbox.is_full && (reply.state == "busy" || reply.state == "full");
  if (!reply.deliveries.empty() && (reply.state == "idle" || is_held_back)) {
    reply.state = "delivering";
    reply.verdict = std::to_string(outbox.size) + " in its outbox, the oldest for '" +
                    reply.deliveries.front().to + "'" +
                    (outbox.is_full ? "; the outbox is full, so its mailbox waits" : "");
  }
}

}  // namespace

void read_pending(base::StateStore* store, const std::string& name, base::WallTime now,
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
    store->read_entries(
        {.name = name, .prefix = std::string{prefix}, .count_max = entries_read_max},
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

actors::Task<> add_pending(actors::ActorSystem& system, base::Result<base::StateStore*> store,
                           control::WhyReply& reply) {
  const base::ActorId actor{reply.where.actor};
  const bool is_awake = has_outbox(system, actor);
  if (!is_awake && (actor || (store.ok() && *store == nullptr))) {
    co_return;
  }
  const base::WallTime now = system.clock().wall_now();
  const base::TimePoint began = system.clock().now();
  const actors::Channel<base::Result<OutboxView>> told{2};
  // An actor that blocks or loads cannot tell its work, but the store can.
  const auto ask_store = [told, store, now, name = reply.where.name] {
    if (!store.ok() || *store == nullptr) {
      (void)told.try_send(store.ok() ? base::Error{base::Errc::timed_out, "it does not answer"}
                                     : store.error());
      return;
    }
    read_pending(*store, name, now, [told](const base::Result<control::PendingWork>& read) {
      (void)told.try_send(read.ok() ? base::Result<OutboxView>{view_of(*read)} : read.error());
    });
  };
  std::uint64_t fallback = 0;
  if (is_awake) {
    system.run_in_turn(actor, [told, now] {
      if (own_state().status().is_loaded) {
        OutboxView view = own_view(now);
        view.hold = actors::Activation::current().backlog().hold;
        (void)told.try_send(std::move(view));
      }
    });
    fallback = system.timers().add(began + turn_wait_max, ask_store);
  } else {
    ask_store();
  }
  (void)system.timers().add(began + pending_wait_max, [told] { told.close(); });
  const auto outbox = co_await told.receive();
  (void)system.timers().cancel(fallback);
  if (outbox && outbox->ok()) {
    explain_outbox(outbox->value(), reply);
    explain_reminders(reply);
  } else {
    detail::note_unknown(reply, "its deliveries and reminders are unknown: " +
                                    (outbox ? outbox->error().context : "the store is slow"));
  }
}

void recall_delivery(actors::ActorSystem& system, base::ActorId sender,
                     const control::Recall& recall, actors::ReplyTo<control::DeliveryRow> reply) {
  if (!has_outbox(system, sender)) {
    reply.refuse("'" + recall.sender +
                     "' does not run, so it has no delivery; only after a stop or a "
                     "failure, one with deliveries pauses for up to 15 s. For the work of many "
                     "senders, use `troupe work cancel --kind delivery --sender 'PREFIX*'`",
                 base::Errc::not_found);
    return;
  }
  const auto asker = std::make_shared<actors::ReplyTo<control::DeliveryRow>>(std::move(reply));
  // This runs no user code, so it also reaches an actor whose notices crash it again and again.
  system.run_in_turn(sender, [asker, recall] {
    const auto refuse = [&](const std::string& why, base::Errc code) {
      actors::Activation::call_outside(
          [&] { asker->refuse("'" + recall.sender + "' " + why, code); });
    };
    actors::StateKeeper& state = own_state();
    if (!actors::Activation::current().status().is_alive || !state.status().is_loaded) {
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

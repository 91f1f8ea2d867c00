#include "actors/durable/work_tables.hpp"

#include "actors/durable/deduplicator.hpp"
#include "actors/durable/failure_notes.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/queue_marks.hpp"
#include "actors/durable/reminders.hpp"
#include "actors/durable/stored_commands.hpp"
#include "actors/state/unknown_fields.hpp"

namespace troupe::actors {

// A receiver forgets a sender only when no copy of its messages can be on its way.
static_assert(3 * Deliveries::attempt_time <= Sweeper::copies_time);
static_assert(Deliveries::large_attempt_time + Deliveries::attempt_time <= Sweeper::copies_time);

template <class... Tables>
base::Result<void> WorkTables::load_into(std::string_view key, const base::Bytes& entry) {
  base::Result<void> loaded;
  (void)((Tables::has_key(key) && (loaded = get<Tables>().load(key, entry), true)) || ...);
  return loaded;
}

base::Result<void> WorkTables::load(base::StateStore::State& opened) {
  if (!packed_.load(opened)) {
    return base::Error{base::Errc::malformed, "its packed entries cannot be read"};
  }
  opened.entries[std::string{ReminderEntry::field}] =
      take_field(opened.fields, ReminderEntry::field);
  for (const auto& [key, entry] : opened.entries) {
    if (!entry.empty()) {
      TROUPE_RETURN_IF_ERROR(
          load_into<Outbox, Deduplicator, Reminders, StoredCommands, FailureNotes, QueueMarks>(
              key, entry));
    }
  }
  if (opened.lacks_senders) {
    (void)get<Deduplicator>();
  }
  base::Result<void> result;
  for_each([&](WorkTable& table) { result = result ? table.on_loaded(opened) : result; });
  if (const auto* const marks = find<QueueMarks>(); marks != nullptr && find<Outbox>() != nullptr) {
    marks->visit_positions([this](const base::QueueMark& mark) { get<Outbox>().take_place(mark); });
  }
  return result;
}

void WorkTables::write(base::StateStore::State& save, bool commits_handler) {
  for_each([&](WorkTable& table) {
    if (commits_handler) {
      table.commit(save);
    }
    table.write(save);
  });
  if (const base::StateStore* store = context_.committer.store(); store && store->keeps_packed()) {
    packed_.pack(save.entries);
    save.packed = packed_.bytes();
  }
}

void WorkTables::add_up_needs() {
  needs_ = {.pins_actor = !requests_.is_empty()};
  for (const std::unique_ptr<WorkTable>& table : tables_) {
    if (table) {
      needs_ += table->needs();
    }
  }
}

}  // namespace troupe::actors

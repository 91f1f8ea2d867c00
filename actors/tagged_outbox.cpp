#include "actors/tagged_outbox.hpp"

#include <string_view>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_owner.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/durable/deferred_values.hpp"
#include "actors/durable/failed_attempts.hpp"
#include "actors/durable/failure_notes.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/queue_marks.hpp"
#include "actors/state/work_phase.hpp"
#include "base/check.hpp"

namespace troupe::actors {

Outbox& TaggedOutbox::table() const {
  return cell_.parts().stored->keeper().tables().get<Outbox>();
}

void TaggedOutbox::add(const AnyRef& to, Job job, const DeliveryOptions& options) {
  TROUPE_CHECK(job.tag != 0, "the end of a job without a tag would not reach its sender");
  const std::uint32_t type_id = base::fnv1a(job.type);
  table().add(to, {std::move(job.type), type_id, 0, std::move(job.body)}, options,
              {.is_idempotent = true,
               .knows_class = job.is_typed,
               .lacks_state = true,
               .tag = job.tag,
               .saves_memory = job.saves_memory,
               .start_by = job.start_by,
               .trace = job.trace},
              job.ended_backoff);
}

void TaggedOutbox::release_held() {
  table().visit([&](const OutboxItem& item, std::string_view /*offer_failure*/) {
    if (jobs().is_held(item) || item.entry.setbacks.losses >= quick_losses_max) {
      table().retry(item.key());
    }
    return true;
  });
}

void TaggedOutbox::set_stored_jobs(const std::string& receiver, const StoredJobs& jobs) {
  WorkTables& tables = cell_.parts().stored->keeper().tables();
  if (jobs != StoredJobs{} || tables.find<QueueMarks>() != nullptr) {
    tables.get<QueueMarks>().set_stored_jobs(receiver, jobs);
  }
}

void TaggedOutbox::note(FailureNote note) {
  if (cell_.system().keeps_history()) {
    cell_.parts().stored->keeper().tables().get<FailureNotes>().add(std::move(note));
  }
}

void TaggedOutbox::set_idle_time(base::Duration time, bool sleeps_while_waiting) {
  cell_.set_idle_time(time, sleeps_while_waiting);
}

void TaggedOutbox::skip_comparison() {
  cell_.parts().stored->keeper().skip_comparison();
}

bool TaggedOutbox::has_values() const {
  const base::StateStore* const store = cell_.parts().stored->keeper().store();
  return store != nullptr && store->defers_entries();
}

DeferredValues& TaggedOutbox::values() const {
  return cell_.parts().stored->keeper().tables().get<DeferredValues>();
}

std::function<void()> TaggedOutbox::room_call() const {
  return [port = CellOwner{cell_}.port(), &cell = cell_] {
    port.post(InTurn::while_running, [&cell] { CellOwner{cell}.tell_room(); });
  };
}

Jobs& TaggedOutbox::jobs() const {
  return table().jobs();
}

std::optional<TaggedOutbox::Obstacle> TaggedOutbox::obstacle() const {
  std::optional<Obstacle> worst;
  table().visit([&](const OutboxItem& item, std::string_view offer_failure) {
    if (!offer_failure.empty()) {
      worst = Obstacle{.reason = std::string{offer_failure}};
      return false;  // it holds up all jobs
    }
    const OutboxEntry& entry = item.entry;
    if (failure_count(entry) > (worst ? worst->failures : 0) && !entry.retry.reason.empty()) {
      worst = Obstacle{entry.terms.tag, failure_count(entry), entry.retry.reason};
    }
    return true;
  });
  return worst;
}

std::size_t TaggedOutbox::failing_jobs() const {
  std::size_t count = 0;
  table().visit([&](const OutboxItem& item, std::string_view /*offer_failure*/) {
    count += is_given_up(item.entry, GiveUp::if_failing) ? 1 : 0;
    return true;
  });
  return count;
}

const OutboxItem* TaggedOutbox::find(std::uint64_t tag) const {
  const OutboxItem* found = nullptr;
  table().visit([&](const OutboxItem& item, std::string_view /*offer_failure*/) {
    found = item.entry.terms.tag == tag ? &item : nullptr;
    return found == nullptr;
  });
  return found;
}

std::set<std::uint64_t> TaggedOutbox::cancelled() const {
  std::set<std::uint64_t> tags;
  table().visit([&](const OutboxItem& item, std::string_view /*offer_failure*/) {
    if (item.entry.content.is_recalled) {
      tags.insert(item.entry.terms.tag);
    }
    return true;
  });
  return tags;
}

}  // namespace troupe::actors

#include "actors/state/work_entries.hpp"

#include <algorithm>
#include <functional>
#include <ranges>

#include "actors/state/unknown_fields.hpp"
#include "actors/state/work_phase.hpp"

namespace troupe::actors {

base::Bytes ReminderEntry::bytes() const {
  if (!runs.empty() || is_run_by_operator) {
    return base::to_wire(*this);
  }
  if (trace) {
    return first_fields_to_wire(*this, 13);
  }
  if (schedule) {
    return first_fields_to_wire(*this, 9);
  }
  return first_fields_to_wire(*this, retry.failures == 0 ? 4 : 8);
}

base::Bytes ReminderEntry::message_body() const {
  return schedule ? base::from_wire<base::Bytes>(body).value_or({}) : body;
}

template <class Ref>
void WaitingWork::add(const std::string& receiver, const BasicOutboxEntry<Ref>& entry) {
  OutboxStatus& row = receivers_.try_emplace(receiver, OutboxStatus{receiver}).first->second;
  const base::WallTime added{std::chrono::milliseconds{entry.added_ms}};
  const base::Duration age =
      entry.type.empty() ? base::Duration{} : std::max(now_ - added, base::Duration{});
  if (row.count++ == 0 || std::pair{failure_count(entry), age} > std::pair{row.failures, row.age}) {
    row.message = entry.type;
    row.age = age;
    row.failures = failure_count(entry);
    row.failure = entry.notice.reason.empty() ? entry.retry.reason : entry.notice.reason;
    row.is_recalled = entry.content.is_recalled;
  }
  row.running += is_at_worker(entry) ? 1 : 0;
}
template void WaitingWork::add(const std::string&, const OutboxEntry&);
template void WaitingWork::add(const std::string&, const ForeignOutboxEntry&);

void WaitingWork::add(const base::StateStore::State& stored) {
  base::Bytes fields = stored.fields;
  if (const base::Bytes reminder = take_field(fields, ReminderEntry::field); !reminder.empty()) {
    add(base::from_wire<ReminderEntry>(reminder).value_or({}));
  }
  for (const auto& [key, bytes] : stored.entries) {
    if (key.starts_with(ReminderEntry::prefix)) {
      add(base::from_wire<ReminderEntry>(bytes).value_or({}));
    } else if (key.starts_with(OutboxEntry::prefix)) {
      const auto entry = base::from_wire<ForeignOutboxEntry>(bytes).value_or({});
      add(entry.to.value_or(StoredAddress{}).name, entry);
    }
  }
}

void WaitingWork::note_failed_offers(const std::string& receiver, std::uint32_t count,
                                     const std::string& reason) {
  if (const auto row = receivers_.find(receiver); row != receivers_.end() && !reason.empty()) {
    row->second.failures = std::max(row->second.failures, count);
    row->second.failure = reason;
  }
}

std::vector<OutboxStatus> WaitingWork::deliveries() const {
  auto rows = std::ranges::to<std::vector>(std::views::values(receivers_));
  std::ranges::stable_sort(rows, std::greater{}, &OutboxStatus::age);
  return rows;
}

std::vector<ReminderEntry> WaitingWork::reminders() const {
  std::vector<ReminderEntry> rows = reminders_;
  std::ranges::stable_sort(rows, {}, &ReminderEntry::time);
  return rows;
}

base::Bytes without_stored_work(base::Bytes fields) {
  (void)take_field(fields, ReminderEntry::field);
  return fields;
}

base::Bytes with_stored_work(base::Bytes fields, base::Bytes old_fields) {
  fields = without_stored_work(std::move(fields));
  const base::Bytes reminder = take_field(old_fields, ReminderEntry::field);
  return reminder.empty() ? fields : with_field(fields, {ReminderEntry::field, reminder});
}

}  // namespace troupe::actors

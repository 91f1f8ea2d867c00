#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "actors/state/work_entries.hpp"
#include "jobs/admin/work_id.hpp"
#include "jobs/admin/work_scan.hpp"
#include "jobs/batch/job_phase.hpp"

namespace troupe::node {

/// "0 3 * * * (Europe/Berlin)". Empty for a reminder that comes once.
[[nodiscard]] std::string schedule_text(const actors::ReminderEntry& entry);
/// See control::WorkFilter::receiver. Also true for the name of the receiver's group.
[[nodiscard]] bool is_wanted_receiver(std::string_view wanted, std::string_view receiver,
                                      bool is_job);
/// No batch that is due later has jobs.
[[nodiscard]] base::WallTime busy_batches_due(base::WallTime now);
[[nodiscard]] bool is_batch_name(std::string_view name);
/// Precondition: is_batch_name().
[[nodiscard]] std::string batch_id_of(std::string_view name);

/// What stays the same for the whole life of a job, a delivery or a reminder.
struct WorkNames {
  std::string_view sender;
  std::string_view receiver;
  std::string_view message;
  std::string_view key;
  bool is_job = true;
};
/// Each list and each change selects by this.
[[nodiscard]] bool is_wanted_work(const control::WorkFilter& filter, const WorkNames& work);

/// Why a node refuses the filter or the cursor for open work. Empty if it takes them.
[[nodiscard]] std::string check_selection(const control::WorkFilter& filter,
                                          const std::string& after);

/// Makes rows of entries, and decides which of them a request wants. The same rules hold for a
/// sender that runs and for one in the store.
///
/// Never changes, so all threads may use it.
class WorkSelection {
 public:
  enum class Match : std::uint8_t {
    no,
    yes,
    untimed,  ///< it runs, and nobody has told for how long
  };

  /// Precondition: check_selection() takes the request.
  WorkSelection(ScanWork request, base::WallTime now);

  [[nodiscard]] const ScanWork& request() const { return request_; }
  [[nodiscard]] base::WallTime now() const { return now_; }
  [[nodiscard]] bool changes() const {
    return request_.verb != WorkVerb::list && !request_.is_dry_run;
  }

  // What can be decided before anything is read.
  [[nodiscard]] bool wants_sender(const std::string& sender) const;
  /// Whether all its work was on earlier pages.
  [[nodiscard]] bool is_before_page(const std::string& sender) const;
  [[nodiscard]] bool wants_outbox() const { return request_.filter.kind != "reminder"; }
  [[nodiscard]] bool wants_reminders() const;
  [[nodiscard]] bool wants_reminders_of(const std::string& sender) const;
  [[nodiscard]] bool wants(const WorkId& id) const;
  /// Earlier items of its outbox were on earlier pages.
  [[nodiscard]] actors::DeliverySerial first_serial_of(const std::string& sender) const;
  /// No state that is due later has wanted work.
  [[nodiscard]] base::WallTime due_until() const;
  /// Whether the jobs matter that batches have not put into their outboxes yet.
  [[nodiscard]] bool wants_paged_jobs() const;
  /// The same for those in backoff in the store. True whenever the paged ones matter.
  [[nodiscard]] bool wants_backoff_jobs() const;
  [[nodiscard]] base::WallTime busy_batches_due() const { return node::busy_batches_due(now_); }
  [[nodiscard]] std::int64_t age_ms(base::WallTime since) const;

  /// The rows have no id yet. For an OutboxEntry or a ForeignOutboxEntry.
  template <class Entry>
  [[nodiscard]] control::WorkRow row_of(const WorkId& id, const std::string& receiver,
                                        const Entry& entry) const;
  [[nodiscard]] control::WorkRow row_of(const WorkId& id, const actors::ReminderEntry& entry) const;
  [[nodiscard]] Match test(const control::WorkRow& row) const;
  /// Whether the request's verb has an effect on it.
  [[nodiscard]] bool would_change(const control::WorkRow& row) const;

 private:
  [[nodiscard]] bool has_wanted_texts(const control::WorkRow& row) const;

  const ScanWork request_;
  const base::WallTime now_;
  const std::optional<WorkId> after_;
  std::set<WorkId> ids_;
  std::map<WorkId, const control::RunningJob*> runs_;
};

}  // namespace troupe::node

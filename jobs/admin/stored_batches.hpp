#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/admin/batch_match.hpp"
#include "jobs/admin/stored_senders.hpp"

// Reads batches and schedules from the store, and wakes none. The references outlive the
// coroutines.

namespace troupe::node {

[[nodiscard]] actors::Task<base::Result<control::BatchList>> list_stored_batches(
    const StoredValues& store, control::ListBatches request);
[[nodiscard]] actors::Task<base::Result<control::ScheduleList>> list_stored_schedules(
    StoredValues store, control::ListSchedules request);
/// At the deadline, the page ends where it is. Throws Refusal for a wrong cursor.
[[nodiscard]] actors::Task<base::Result<control::BlockedBatches>> list_blocked_batches(
    const StoredValues& store, control::ListBlockedBatches request);
/// See control::ListBatches::is_overview.
[[nodiscard]] actors::Task<base::Result<control::BatchList>> overview_of_batches(
    const StoredValues& store, std::string prefix);
/// The ids with this prefix of the batches that may have open jobs: sorted. Those that sleep
/// until their start follow only `with_unstarted`. See list_stored_senders() for `count_max`.
[[nodiscard]] actors::Task<base::Result<std::vector<std::string>>> busy_batch_ids(
    const StoredValues& store, std::string prefix, bool with_unstarted, std::size_t count_max);
using BatchesById = std::map<std::string, base::Result<BatchFields>>;
/// Reads many at a time. It leaves out a batch that has expired.
[[nodiscard]] actors::Task<base::Result<BatchesById>> read_batches(const StoredValues& store,
                                                                   std::vector<std::string> ids);

/// The batches of which a request may select jobs, as far as the search has got.
struct SelectedBatches {
  std::vector<BatchMatch> batches{};  ///< sorted
  std::size_t unreadable = 0;
  std::string damage{};                  ///< of one of those
  std::optional<base::Error> failure{};  ///< why it has ended early

  void add(const base::StateStore::Row& row, const WorkSelection& selection);
  /// Adds a sentence for each kind of gap, unless `unknown` has it.
  void add_gaps(std::vector<std::string>& unknown) const;
};
/// Among those of these senders that may have jobs.
[[nodiscard]] actors::Task<SelectedBatches> select_batches(const StoredValues& store,
                                                           const StoredSenders& senders,
                                                           const WorkSelection& selection);
/// For a cancel of whole batches. Also finds the open ones that have no job left.
[[nodiscard]] actors::Task<SelectedBatches> select_batches_by_name(const StoredValues& store,
                                                                   const WorkSelection& selection);

}  // namespace troupe::node

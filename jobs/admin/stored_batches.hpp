#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jobs/admin/batch_match.hpp"
#include "jobs/admin/stored_senders.hpp"
#include "jobs/admin/stored_values.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

[[nodiscard]] inline std::string untold_batches(const base::Error& error) {
  return "the store has not told the batches: " + error.context;
}

/// Reads batches from the store, and wakes none. Belongs to one coroutine.
class StoredBatches {
 public:
  /// What a search has found, as far as it has got.
  struct Selection {
    std::vector<BatchMatch> batches{};  ///< sorted
    std::size_t unreadable = 0;
    std::string damage{};                  ///< of one of those
    std::optional<base::Error> failure{};  ///< why it has ended early

    void add(const base::StateStore::Row& row, const WorkSelection& selection);
    /// Adds a sentence for each kind of gap, unless `unknown` has it.
    void add_gaps(std::vector<std::string>& unknown) const;
  };

  explicit StoredBatches(StoredValues store) : store_(std::move(store)) {}

  [[nodiscard]] actors::Task<base::Result<control::BatchList>> list(
      control::ListBatches request) const;
  /// See control::ListBatches::is_overview.
  [[nodiscard]] actors::Task<base::Result<control::BatchList>> overview(std::string prefix) const;
  /// The ids with this prefix of the batches that may have open jobs: sorted. Those that sleep
  /// until their start follow only `with_unstarted`. See StoredSenders::list() for `count_max`.
  [[nodiscard]] actors::Task<base::Result<std::vector<std::string>>> busy_ids(
      std::string prefix, bool with_unstarted = false, std::size_t count_max = 0) const;
  /// Reads many at a time. It leaves out a batch that has expired.
  using FieldsById = std::map<std::string, base::Result<BatchFields>>;
  [[nodiscard]] actors::Task<base::Result<FieldsById>> fields(std::vector<std::string> ids) const;

  // The batches of which the request may select jobs. The arguments outlive the coroutines.

  /// Among those of the senders that are due by `until`.
  [[nodiscard]] actors::Task<Selection> select(const std::vector<StoredSenders::Sender>& senders,
                                               base::WallTime until,
                                               const WorkSelection& selection) const;
  /// Among all that are due by then.
  [[nodiscard]] actors::Task<Selection> select_due(base::WallTime until,
                                                   const WorkSelection& selection) const;
  /// For a cancel of whole batches. Also finds the open ones that have no job left.
  [[nodiscard]] actors::Task<Selection> select_by_name(const WorkSelection& selection) const;

 private:
  using TakeRow = std::function<void(const base::StateStore::Row&)>;

  [[nodiscard]] actors::Task<base::Result<void>> read_each(std::vector<std::string> ids,
                                                           const TakeRow& take) const;
  [[nodiscard]] actors::Task<> search_backoff_jobs(Selection& found,
                                                   const WorkSelection& selection) const;

  const StoredValues store_;
  const StoredSenders senders_{store_};
};

}  // namespace troupe::node

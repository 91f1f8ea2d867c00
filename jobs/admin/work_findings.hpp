#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "jobs/admin/work_selection.hpp"

namespace troupe::node {

/// Collects the work that a request selects, in any order: the first rows for a page, and totals
/// of all. Findings of senders and of nodes add up.
///
/// Not thread-safe. Its memory is bounded: of too many failure texts, it forgets the rarest.
class WorkFindings {
 public:
  static constexpr std::size_t longest_max = 20;
  static constexpr std::size_t groups_max = 1'000;
  /// A message has 16 MiB, and a failure or a key may be long.
  static constexpr std::size_t page_bytes_max = std::size_t{6} << 20U;

  /// The selection outlives it.
  explicit WorkFindings(const WorkSelection& selection) : selection_(&selection) {}
  [[nodiscard]] const WorkSelection& selection() const { return *selection_; }
  /// Empty findings that skip what these would skip.
  [[nodiscard]] WorkFindings fork() const;

  /// Whether neither this nor later work matters any more, because the page is full.
  [[nodiscard]] bool is_behind(const WorkId& id) const;
  [[nodiscard]] bool wants(const WorkId& id) const;
  [[nodiscard]] bool wants_sender(const std::string& sender) const;

  /// Tests the row, which has no id yet. Returns whether the request selects it.
  bool offer(const WorkId& id, control::WorkRow row);
  /// Counts so many selected jobs that are like this one, and have no rows.
  void count_stored(const control::WorkRow& row, std::uint64_t count);
  /// Whether the request wants the body of what it selects.
  [[nodiscard]] bool wants_body() const { return selection_->request().filter.ids.size() == 1; }
  /// `body` may stand for a large one.
  void set_body(base::ByteView body, base::Bytes attempts);
  /// For a request that changes: how many of the selected entries have changed.
  void set_changed(std::uint64_t count) { counts_.changed = count; }
  [[nodiscard]] std::uint64_t changed() const { return counts_.changed; }
  /// Rows behind `id` may be missing, so the page ends there.
  void end_at(const WorkId& id);

  void add(WorkFindings&& other);
  void add(ScanResult other);
  [[nodiscard]] ScanResult take_result();

 private:
  using Found = std::pair<WorkId, control::WorkRow>;

  [[nodiscard]] bool needs_all() const;
  void keep(WorkId id, control::WorkRow row);
  void cut_rows();
  void count(const WorkId& id, const control::WorkRow& row);
  void count_change(const WorkId& id, const control::WorkRow& row);
  void add_counts(ScanResult& other);
  void add_total(const control::WorkTotal& total);
  void add_group(control::FailureGroup group);
  void add_running(control::WorkRow row);
  [[nodiscard]] std::vector<control::FailureGroup> take_groups();

  const WorkSelection* selection_;
  std::vector<Found> rows_;
  std::optional<WorkId> end_;
  ScanResult counts_;  ///< its page has only `longest`
  std::map<std::pair<std::string, std::string>, control::WorkTotal> totals_;
  std::map<std::tuple<std::string, std::string, std::string>, control::FailureGroup> groups_;
};

}  // namespace troupe::node

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jobs/admin/mark_walk.hpp"
#include "jobs/admin/stored_batches.hpp"
#include "jobs/admin/stored_histories.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

/// Answers one ListEndedJobs from the store. It reads only batches that may have a selected job:
/// for failures, those with open jobs, those that the history of their pool names, and then all
/// others that have a failed mark.
///
/// Belongs to one coroutine. At the deadline, the page ends where it is.
class EndedJobsPage {
 public:
  /// Throws Refusal if the request is not valid. `store` outlives it.
  EndedJobsPage(const StoredValues& store, base::WallTime now, control::ListEndedJobs request);

  /// Throws Refusal if the request names a batch that does not exist. `own_control` tells how many
  /// failed jobs a sample has left out.
  [[nodiscard]] actors::Task<control::EndedJobs> read(actors::AnyRef own_control);

 private:
  /// In the order in which a list goes through them.
  enum class Source : char {
    open_batches = 'a',
    histories = 'h',
    marks = 'm',
    all_batches = 'l',
    none = 'z'
  };
  /// Where a page begins.
  struct Cursor {
    Source source = Source::none;
    std::string key{};  ///< the last id or order that is done, or with `within`, that is begun
    std::optional<std::uint64_t> within{};  ///< see JobListing::next()

    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<Cursor> parse(const std::string& text);
  };
  using Step = actors::Task<base::Result<void>>;

  [[nodiscard]] bool is_full() const { return page_.jobs.size() >= limit_; }
  [[nodiscard]] bool is_wanted(const BatchFields& batch) const;
  [[nodiscard]] bool is_too_old(const actors::FailureNote& note) const;
  [[nodiscard]] std::vector<actors::FailureNote::Shelf> shelves(bool for_totals) const;

  [[nodiscard]] Step read_open_batches();
  [[nodiscard]] Step read_notes();
  [[nodiscard]] Step read_marks();
  [[nodiscard]] Step read_all_batches();
  [[nodiscard]] Step read_batch(std::string key, std::string id, bool is_noted);
  [[nodiscard]] Step list_batch(std::string key, BatchFields batch);
  void take_job(const actors::FailureNote& note);

  [[nodiscard]] Step count_failures();
  [[nodiscard]] Step count_batches(std::vector<std::string> ids);
  void add_unread_jobs(const control::WorkLoadReply& load);
  void count(control::JobFailures group);

  const StoredValues& store_;
  const base::WallTime now_;
  const control::ListEndedJobs request_;
  const control::WorkFilter& filter_ = request_.filter;
  const std::size_t limit_;
  Cursor cursor_;
  control::EndedJobs page_;
  std::set<std::string> listed_;  ///< batches
  /// Too many batches are open to read them all, so their marks lead to their failures.
  bool skips_open_ = false;
  std::string noted_pool_;
  std::set<std::string> noted_ids_;  ///< the batches that its history names
  std::size_t sampled_marks_ = 0;
  std::map<std::string, std::uint64_t> counted_;  ///< failed jobs, by pool
  std::set<std::string> whole_pools_;             ///< all their failed batches are counted
  FailureTally tally_;
};

}  // namespace troupe::node

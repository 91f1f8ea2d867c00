#pragma once

#include <algorithm>
#include <coroutine>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/coroutine/task.hpp"
#include "jobs/batch/batch_fields.hpp"
#include "jobs/batch/job_story.hpp"

namespace troupe::node {

/// The base of a search through what a batch has stored. The search is a coroutine that reads
/// nothing itself: its owner makes the read that it wants, and gives it the values, until it wants
/// no more. So the batch's actor and a view that reads the store share one search.
///
/// Not thread-safe. It has a copy of the batch's fields. Values that have left the store since then
/// are passed over. take() throws std::runtime_error for a value that it cannot read.
class BatchReading {
 public:
  using Query = actors::DeferredValues::Query;
  using Values = std::vector<actors::DeferredValues::Value>;

  BatchReading(const BatchReading&) = delete;
  BatchReading& operator=(const BatchReading&) = delete;

  /// Empty when the search has ended.
  [[nodiscard]] const std::optional<Query>& wanted() const { return wanted_; }
  void take(Values values);
  /// For the batch's own actor: makes the reads, and calls `then`, maybe before it returns. Once
  /// `lifetime` has ended, it does neither.
  static void serve(const std::shared_ptr<BatchReading>& search, actors::DeferredValues& values,
                    std::weak_ptr<void> lifetime, std::function<void()> then);

 protected:
  struct Read : std::suspend_always {
    BatchReading& reading;

    void await_suspend(std::coroutine_handle<> waiting) const { reading.waiting_ = waiting; }
    [[nodiscard]] Values await_resume() const { return std::move(reading.values_); }
  };
  /// These return whether to go on.
  using VisitRecord = std::function<bool(std::uint64_t position, base::ByteView record)>;
  using VisitEnd = std::function<bool(JobEnd end)>;

  explicit BatchReading(BatchFields batch);
  ~BatchReading() = default;

  [[nodiscard]] const BatchFields& batch() const { return batch_; }
  /// Whether 0.2.0 has ended none of its jobs.
  [[nodiscard]] bool has_all_ends() const {
    return ends_.begin == 0 && ends_.end == batch_.results.end;
  }
  /// No job from this index on has ended earlier, because none is more than `lead` places early.
  [[nodiscard]] std::uint64_t first_position_of(std::uint64_t index) const {
    return has_all_ends() ? index - std::min(index, batch_.ends.lead) : 0;
  }

  /// Runs the search up to its first read.
  void begin(actors::Task<> search);
  [[nodiscard]] Read read(Query query);
  /// Visits the records from `from` up to `until`. Returns false if `visit` has. `log` outlives the
  /// search.
  actors::Task<bool> walk(const PagedLog& log, std::uint64_t from, std::uint64_t until,
                          VisitRecord visit);
  /// The same for the positions of results. Where 0.2.0 has left no end, it is made of the result.
  actors::Task<> walk_ends(std::uint64_t from, std::uint64_t until, VisitEnd visit);
  /// The story that tells how the job is now, if it has one.
  actors::Task<std::optional<JobStory>> read_story(std::uint64_t index);
  [[nodiscard]] bool is_present(const JobStory& story) const;

 private:
  const BatchFields batch_;
  const PagedLog ends_;
  std::optional<Query> wanted_;
  Values values_;
  actors::Task<> search_;
  std::coroutine_handle<> waiting_;  ///< the part of the search that awaits the read
};

}  // namespace troupe::node

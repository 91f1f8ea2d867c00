#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "jobs/batch/batch_fields.hpp"
#include "jobs/batch/job_story.hpp"

namespace troupe::node {

/// The base of a search through what a batch has stored. It reads nothing itself: its owner makes
/// the read that it wants, and gives it the values, until it wants no more. So the batch's actor
/// and a view that reads the store share one search.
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
  using Then = std::function<void()>;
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

  // Each of these calls its last argument once, maybe before it returns.
  void read(Query query, std::function<void(Values)> then);
  /// Visits the records from `from` up to `until`. `log` outlives the search.
  void walk(const PagedLog& log, std::uint64_t from, std::uint64_t until, const VisitRecord& visit,
            const Then& then);
  /// The same for the positions of results. Where 0.2.0 has left no end, it is made of the result.
  void walk_ends(std::uint64_t from, std::uint64_t until, const VisitEnd& visit, const Then& then);
  /// Gives the story that tells how the job is now, if it has one.
  void read_story(std::uint64_t index, const std::function<void(std::optional<JobStory>)>& then);
  [[nodiscard]] bool is_present(const JobStory& story) const;

 private:
  const BatchFields batch_;
  const PagedLog ends_;
  std::optional<Query> wanted_;
  std::function<void(Values)> then_;
};

}  // namespace troupe::node

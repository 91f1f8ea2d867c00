#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "actors/actor.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::node {

/// Answers the ReadBatch and ReadBatchInOrder of one batch, and keeps those that wait for a result.
///
/// Belongs to the actor's turn. A reply waits for the store like any other, so a reader sees no
/// result that a death could undo.
class ResultReaders {
 public:
  static constexpr std::size_t waiting_max = 10'000;

  struct Reader {
    control::ReadBatch request;
    actors::ReplyTo<control::BatchResults> reply;
    bool is_in_order = false;  ///< `request` stands for a ReadBatchInOrder
  };

  /// `batch` outlives it.
  ResultReaders(const BatchFields& batch, std::function<control::BatchStatus()> status)
      : batch_(batch), status_(std::move(status)) {}

  /// Returns whether the reader waits for answer_all().
  bool add(actors::DeferredValues& values, Reader reader);
  /// Until `is_time_over`, a reader in order goes on waiting for the end of the batch.
  void answer_all(actors::DeferredValues& values, bool is_time_over = false);
  /// The ids of the jobs that wait as readers.
  [[nodiscard]] std::vector<std::string> waiting_jobs() const;

 private:
  void answer(actors::DeferredValues& values, Reader reader);
  void answer_in_order(actors::DeferredValues& values, Reader reader);
  void answer_from(Reader& reader, const std::vector<PagedLog::Page>& pages);

  const BatchFields& batch_;
  const std::function<control::BatchStatus()> status_;
  std::vector<Reader> waiting_;
  const std::shared_ptr<void> lifetime_ = std::make_shared<int>();
};

}  // namespace troupe::node

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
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

  /// `batch` outlives it. `await_reader` keeps the actor in memory for the request that follows an
  /// empty page.
  ResultReaders(const BatchFields& batch, std::function<control::BatchStatus()> status,
                std::function<void()> await_reader)
      : batch_(batch), status_(std::move(status)), await_reader_(std::move(await_reader)) {}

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
  void note_gap(std::uint64_t from, std::uint64_t next);
  [[nodiscard]] std::uint64_t behind_gap(std::uint64_t position) const;

  const BatchFields& batch_;
  const std::function<control::BatchStatus()> status_;
  const std::function<void()> await_reader_;
  std::vector<Reader> waiting_;
  /// The ranges of positions for which an answer was empty, because they have only failures that
  /// were retried: the end of each by its beginning. They do not touch, and never get a result.
  std::map<std::uint64_t, std::uint64_t> gaps_;
  base::WallTime gaps_created_;  ///< of the batch that has them; a later one may take its id
  const std::shared_ptr<void> life_ = std::make_shared<int>();
};

}  // namespace troupe::node

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "actors/tagged_outbox.hpp"
#include "jobs/batch/batch_fields.hpp"
#include "jobs/batch/batch_turns.hpp"
#include "jobs/batch/batch_window.hpp"

namespace troupe::actors {
class SystemCore;
}

namespace troupe::node {

/// Moves the jobs of one batch from the store to its outbox, as far as its BatchWindow has room:
/// new ones, failed ones that were retried, and those whose pause is over. It ends a job that was
/// cancelled or has missed its start without moving it.
///
/// Belongs to the actor's turn. One read is open at a time.
class JobFeeder {
 public:
  struct Links {
    std::function<actors::AnyRef()> pool;
    std::function<void()> on_change;  ///< after a read. It has to call feed()
  };

  /// The first three outlive it.
  JobFeeder(BatchFields& batch, actors::SystemCore& system, BatchTurns& turns,
            actors::TaggedOutbox outbox, Links links);

  /// Takes the messages of a part, from `first` on.
  void add(const std::vector<base::Bytes>& messages, std::size_t first);
  /// Gives a job new attempts, with the history and the checkpoint of the earlier ones. It waits
  /// since `retried`, or else from now on.
  void give_anew(const FailedJob& job, base::ByteView body, base::WallTime retried = {});
  /// Reads the next jobs from the store, if they can go on.
  void feed();
  /// Tells it whether the jobs are tiny.
  void note_end(const actors::DeliveryEnd& end);
  /// Then feed() has to be called again within about BatchTurns::stall_time.
  [[nodiscard]] bool awaits_turn() const { return waiting_.has_value(); }

  [[nodiscard]] BackoffJobs& backoff() { return backoff_; }
  /// When feed() has to be called although nothing else has happened. A job whose time has come
  /// waits for room.
  [[nodiscard]] base::WallTime next_time() const;

 private:
  struct Waiting {
    std::unique_ptr<BatchTurns::Ticket> ticket;
    std::shared_ptr<void> pin;
  };

  [[nodiscard]] actors::DeferredValues& values() const { return outbox_.values(); }
  [[nodiscard]] base::WallTime wall_now() const;
  void note_load(const actors::JobLoad& load);
  [[nodiscard]] bool has_room(bool is_large = false) const;
  [[nodiscard]] bool is_late() const;
  [[nodiscard]] bool ends_next_inputs() const;
  [[nodiscard]] bool ends_next_retries() const;
  void give(std::uint64_t index, base::ByteView body, const actors::JobPause* pause = nullptr);
  [[nodiscard]] actors::StoredJobs stored_jobs() const;
  [[nodiscard]] bool needs_turn(const actors::JobLoad& load) const;
  [[nodiscard]] bool feed_in_turn(const actors::JobLoad& load);
  void feed_unpaged_inputs();
  void read_pages(std::size_t jobs, bool is_retry);
  void feed_from(PagedLog& log, std::uint64_t until, const std::vector<PagedLog::Page>& pages);
  [[nodiscard]] bool take_paged_job(const PagedLog& log, const FailedJob& job);
  void read_backoff_jobs(std::size_t jobs);
  [[nodiscard]] bool take_backoff_job(const BackoffJobs::Job& job, BackoffJobs::Verb verb);

  BatchFields& batch_;
  actors::SystemCore& system_;
  BatchTurns& turns_;
  actors::TaggedOutbox outbox_;
  const Links links_;
  BatchWindow window_;
  BackoffJobs backoff_{batch_.pauses, batch_.inputs.name};
  std::size_t jobs_a_page_ = PagedLog::page_records_max;  ///< at the last read
  /// The store may answer after a restart has replaced this object.
  const std::shared_ptr<void> lifetime_ = std::make_shared<int>();
  std::optional<Waiting> waiting_;
  std::unique_ptr<BatchTurns::Ticket> turn_;  ///< from its grant until its jobs have begun
  bool has_tiny_jobs_ = false;
  bool is_feeding_ = false;
  bool were_backoff_jobs_last_ = false;
};

}  // namespace troupe::node

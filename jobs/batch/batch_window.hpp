#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "actors/durable/outbox.hpp"
#include "base/clock.hpp"
#include "base/transit_budget.hpp"

namespace troupe::node {

/// Decides how many jobs of one batch wait in memory for a worker. Jobs that run or pause count in
/// the node's budget, but take no place in the window.
///
/// The batches of a node share the budget evenly. Those whose jobs begin go first, and then those
/// with a higher priority. An empty window always has room for one job, by which the batch learns
/// of free workers.
///
/// Not thread-safe.
class BatchWindow {
 public:
  static constexpr std::size_t jobs_max = 2'048;
  /// For messages that stay in the store. One that waits in a page is written and read twice.
  static constexpr std::size_t large_jobs_max = 16'384;
  static constexpr std::size_t bytes_max = std::size_t{16} << 20U;
  /// What a job in an outbox takes besides its message.
  static constexpr std::size_t job_bytes = 1'536;
  /// The window of a batch that has its turn; see BatchTurns. It holds more than half of a page.
  static constexpr std::size_t turn_bytes = std::size_t{256} << 10U;
  /// So long after one of its jobs has begun, a batch goes before those that only wait.
  static constexpr base::Duration active_time = std::chrono::seconds{10};

  explicit BatchWindow(base::TransitBudget& budget)
      : budget_(budget), booking_(budget.take(base::TransitBudget::Use::windows)) {}

  /// Books the jobs. The other functions answer by the share that the batch has at this moment.
  void note(const actors::JobLoad& load, int priority, base::TimePoint now);

  /// Until the next note(), the share is `turn_bytes`, as far as the budget allows.
  void widen_for_turn() { share_ = share_in_turn(); }

  /// The batch has no further jobs for now, so the others need not share with it.
  void rest() { booking_.set_rank(std::nullopt); }

  /// Whether a further job fits. `is_large`: it is being submitted, and its message stays in the
  /// store.
  [[nodiscard]] bool has_room(const actors::JobLoad& load, bool is_large = false) const;
  /// About so many.
  [[nodiscard]] std::size_t room(const actors::JobLoad& load) const;
  /// With so many fresh jobs or fewer, it is worth reading more.
  [[nodiscard]] std::size_t low_mark(const actors::JobLoad& load) const;
  /// The same for a batch that takes turns. Requires a note() since the last rest().
  [[nodiscard]] std::size_t turn_mark(const actors::JobLoad& load) const;
  /// So many jobs may pause in memory, where operators see each of them.
  [[nodiscard]] std::size_t backoff_jobs_max(const actors::JobLoad& load) const;
  /// Whether the batches of this node fill half of their budget.
  [[nodiscard]] bool is_short() const { return is_short_; }
  /// Whether so many batches share the budget that a turn would give each a larger window.
  [[nodiscard]] bool is_crowded() const { return is_crowded_; }

 private:
  [[nodiscard]] std::size_t share_in_turn() const;
  [[nodiscard]] std::size_t size(const actors::JobLoad& load) const;

  base::TransitBudget& budget_;
  base::TransitBudget::Booking booking_;
  std::size_t share_ = 0;  ///< bytes, for fresh jobs
  std::size_t capacity_ = 0;
  std::uint64_t begun_ = 0;
  base::TimePoint active_until_{};
  bool is_short_ = false;
  bool is_crowded_ = false;
};

}  // namespace troupe::node

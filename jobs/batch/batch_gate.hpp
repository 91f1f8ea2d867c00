#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jobs/batch/batch_standing.hpp"

namespace troupe::node {

/// Holds the jobs of a batch back until its control::BatchPlan lets them begin. A field of the
/// batch's state, without effects of its own.
struct BatchGate {
  static constexpr std::size_t awaited_shown = 20;

  control::BatchPlan plan{};  ///< its `after` is sorted
  base::WallTime time{};      ///< the end of its delay, or else its submit
  // For each of `plan.after`.
  std::vector<BatchStanding::State> states{};
  std::vector<std::uint64_t> rounds{};
  base::WallTime unblocked{};  ///< when the last of them has succeeded
  bool is_open = false;
  /// Releases up to 0.6.0 have stored the log of inputs as if all were read. Its true begin is 0.
  bool hides_inputs = false;
  bool keeps_others = false;  ///< a batch before it would have expired
  std::string cancelled_by{};
  TROUPE_MESSAGE(BatchGate, plan, time, states, rounds, unblocked, is_open, hides_inputs,
                 keeps_others, cancelled_by)

  /// `plan` has passed checked_plan().
  [[nodiscard]] static BatchGate of(control::BatchPlan plan, base::WallTime now);

  /// Takes the news of a batch before it. `is_over`: its own batch is. Returns whether that has to
  /// be cancelled.
  [[nodiscard]] bool note(const BatchNews& news, bool is_over, base::WallTime now);
  void open_if_due(base::WallTime now);

  [[nodiscard]] bool follows(const std::string& id) const;
  /// Whether it waits for that batch, and has had no later news of it.
  [[nodiscard]] bool takes(const BatchNews& news) const;
  [[nodiscard]] bool is_blocked() const;
  [[nodiscard]] bool has_time() const { return plan.start_at || plan.delay != base::Duration{}; }
  /// From then on its jobs may begin. Requires that it is not blocked.
  [[nodiscard]] base::WallTime start_time() const;
  /// For the jobs that have not begun by then. Zero if there is none, or the gate is not open.
  [[nodiscard]] base::WallTime deadline() const;
  /// The id of the first batch before it that stands so.
  [[nodiscard]] std::optional<std::string> first_batch(BatchStanding::State wanted) const;
  /// "blocked", "scheduled" or "started".
  [[nodiscard]] std::string state() const;
  [[nodiscard]] control::BatchStart start() const;
  /// Empty unless it needs a person.
  [[nodiscard]] std::string obstacle() const;
};

}  // namespace troupe::node

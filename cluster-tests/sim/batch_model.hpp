#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::harness::modelled {

/// `resumed` is ready too. It may be shown as failing until it begins.
enum class State : std::uint8_t { ready, resumed, backoff, succeeded, failed, cancelled };

[[nodiscard]] inline bool is_open(State job) {
  return job < State::succeeded;
}

/// A batch as the manual describes it. It knows nothing of where a job lies.
struct Batch {
  std::string id;
  std::size_t intended = 0;  ///< the jobs that its client has
  std::vector<State> jobs{};
  bool exists = false;
  bool has_expired = false;
  bool is_delayed = false;
  bool is_closed = false;
  bool is_complete = false;
  bool is_cancelled = false;
  bool is_paused = false;
  bool is_accepted = false;
  bool has_started = false;
  bool is_past_retention = false;

  [[nodiscard]] std::size_t count(State state) const {
    return static_cast<std::size_t>(std::ranges::count(jobs, state));
  }
  [[nodiscard]] bool has_open_jobs() const { return std::ranges::any_of(jobs, is_open); }
  [[nodiscard]] bool has_work() const { return has_open_jobs() || !(has_started || is_cancelled); }
  [[nodiscard]] bool is_finished() const { return is_closed && !has_work(); }
  [[nodiscard]] bool has_succeeded() const {
    return is_complete && has_started && !is_cancelled && count(State::succeeded) == jobs.size();
  }
  [[nodiscard]] bool may_begin(std::size_t job) const {
    return has_started && !is_paused && job < jobs.size() && jobs[job] <= State::resumed;
  }
  void retry(std::size_t job) {
    if (jobs[job] > State::succeeded) {
      jobs[job] = State::resumed;
      is_cancelled = is_accepted = false;
    }
  }
};

/// Three batches, each after the one before.
struct Chain {
  std::array<Batch, 3> stages{{{"film/1", 7}, {"film/10", 3}, {"trailer", 1}}};

  [[nodiscard]] bool is_blocked(std::size_t at) const {
    return at > 0 && !stages[at - 1].has_succeeded() && !stages[at - 1].is_accepted;
  }
  void cancel(std::size_t at) {
    Batch& batch = stages[at];
    if (!batch.exists || (batch.is_finished() && (batch.is_complete || batch.is_cancelled))) {
      return;
    }
    batch.is_closed = batch.is_cancelled = true;
    std::ranges::replace_if(batch.jobs, is_open, State::cancelled);
    if (at + 1 < stages.size() && !stages[at + 1].has_started) {
      cancel(at + 1);
    }
  }
  /// What happens without an order.
  void advance() {
    for (std::size_t at = 0; at < stages.size(); ++at) {
      Batch& batch = stages[at];
      batch.has_started = batch.has_started || (batch.exists && !batch.is_cancelled &&
                                                !batch.is_delayed && !is_blocked(at));
      batch.is_paused = batch.is_paused && (!batch.is_closed || batch.has_open_jobs());
      batch.is_past_retention = batch.is_past_retention && !batch.has_work();
    }
    bool is_needed = false;
    for (std::size_t at = stages.size(); at-- > 0;) {
      Batch& batch = stages[at];
      if (batch.is_past_retention && !is_needed) {
        batch.exists = false;
        batch.has_expired = true;
      }
      is_needed = is_needed || (batch.exists && !batch.has_succeeded());
    }
  }
};

}  // namespace troupe::harness::modelled

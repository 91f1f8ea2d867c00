#pragma once

#include <cstddef>

#include "base/clock.hpp"

namespace troupe::store {

/// Learns from the commits of a table how long a request takes while the table is slow, and how
/// many may go into one commit. A healthy table takes any number of requests in no time, because
/// its batches grow by themselves.
///
/// Not thread-safe.
class CommitPace {
 public:
  static constexpr std::size_t batch_max = 8'192;

  /// A commit with so many requests has succeeded. `distance` is the round trip to the table, if
  /// it is known otherwise. It counts until a small commit has shown the least time.
  void note(std::size_t requests, base::Duration time, base::TimePoint now,
            base::Duration distance = {});
  /// Its size may be the reason.
  void note_failure(std::size_t requests);

  [[nodiscard]] std::size_t batch_size() const { return batch_size_; }
  /// 0 unless a recent commit was slow.
  [[nodiscard]] base::Duration time_a_request() const { return time_a_request_; }
  /// The shorter one of the last two.
  [[nodiscard]] base::Duration commit_time() const { return commit_time_; }

 private:
  void resize(std::size_t requests, base::Duration time);

  base::Duration last_share_{};  ///< of one request in the last commit; 0: none
  base::Duration time_a_request_{};
  base::TimePoint slow_at_{};
  base::Duration last_time_{};
  base::Duration commit_time_{};
  base::Duration least_time_{};  ///< of any commit; 0 until one was small
  bool has_seen_small_commit_ = false;
  std::size_t batch_size_ = batch_max;
  std::size_t successes_ = 0;  ///< since batch_size_ has changed
  base::Duration cut_from_{};  ///< the time of the last commit, if it made the batches smaller
  bool is_size_harmless_ = false;
};

}  // namespace troupe::store

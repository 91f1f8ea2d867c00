#include "store/commit_pace.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace troupe::store {

namespace {

/// A quicker or a smaller commit tells nothing of the table's capacity: most of its time is the
/// sync.
constexpr base::Duration telling_time_min = std::chrono::milliseconds{50};
constexpr std::size_t telling_requests_min = 4;
constexpr base::Duration slowness_kept = std::chrono::seconds{5};
/// A commit may take twice the longest, which is below the deadline of a statement in PostgreSQL.
constexpr base::Duration commit_time_wanted = std::chrono::milliseconds{500};
constexpr base::Duration commit_time_longest = std::chrono::seconds{1};

}  // namespace

void CommitPace::note(std::size_t requests, base::Duration time, base::TimePoint now,
                      base::Duration distance) {
  commit_time_ = std::min(time, std::exchange(last_time_, time));
  // A distant database takes long for one request, and no longer for many.
  if (least_time_ > base::Duration{}) {
    least_time_ = std::min(least_time_, time);
  } else if (requests < telling_requests_min &&
             // One stall must not hide an overload, under which no commit is small any more.
             (std::exchange(has_seen_small_commit_, true) ||
              time <= distance + commit_time_wanted)) {
    least_time_ = time;
  }
  // A node that starts under load may have no small commit for long, and would shed asks.
  const base::Duration least =
      least_time_ > base::Duration{} ? least_time_ : std::min(distance, time);
  const base::Duration work = requests < telling_requests_min ? time : time - least;
  const base::Duration share =
      std::max(work / static_cast<std::int64_t>(requests), base::Duration{1});
  const base::Duration earlier = std::exchange(last_share_, share);
  if (work >= telling_time_min && requests >= telling_requests_min) {
    // The better of two, so that one stall does not count.
    time_a_request_ = earlier > base::Duration{} ? std::min(share, earlier) : share;
    slow_at_ = now;
    resize(requests, time);
    // Asks are shed only after the next commit, so that one must not take much longer.
    if (time_a_request_ < share / 4) {
      batch_size_ = std::min(batch_size_, requests);
    }
    return;
  }
  time_a_request_ =
      now < slow_at_ + slowness_kept ? std::min(time_a_request_, share) : base::Duration{};
  if (++successes_ == 2) {
    successes_ = 0;
    batch_size_ = std::min(2 * batch_size_, batch_max);
  }
}

void CommitPace::resize(std::size_t requests, base::Duration time) {
  successes_ = 0;
  const base::Duration cut_from = std::exchange(cut_from_, {});
  // If fewer requests took as long, small batches would only lower the capacity.
  is_size_harmless_ =
      time > commit_time_longest &&
      (is_size_harmless_ || (cut_from > base::Duration{} && time > cut_from * 3 / 4));
  const auto fitting = static_cast<std::size_t>(commit_time_wanted / time_a_request_);
  if (time > commit_time_longest && !is_size_harmless_) {
    batch_size_ = std::max(fitting, telling_requests_min);
    cut_from_ = batch_size_ <= requests / 2 ? time : base::Duration{};
  } else {
    batch_size_ = std::max(fitting, 2 * requests);
  }
  batch_size_ = std::min(batch_size_, batch_max);
}

void CommitPace::note_failure(std::size_t requests) {
  batch_size_ = std::max<std::size_t>(requests / 2, 1);
  successes_ = 0;
  is_size_harmless_ = false;
}

}  // namespace troupe::store

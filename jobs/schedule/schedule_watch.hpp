#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "base/mutex.hpp"
#include "jobs/schedule/schedule_checker.hpp"

namespace troupe::node {

/// Checks all stored schedules again and again, for the metrics. A schedule sleeps between its
/// runs, and one that does not run can count nothing itself.
///
/// It reads only while somebody asks for the result. Owned by the cluster thread, except for
/// troubled(). After a failure of the store, the last result stays.
class ScheduleWatch {
 public:
  using Page = base::Result<base::StateStore::Page>;
  /// Answers with take().
  using List = std::function<void(base::StateStore::PageQuery)>;
  struct Finding {
    std::string schedule;
    std::string pool;
    std::string trouble;  ///< see control::ScheduleCheck
  };

  static constexpr std::size_t troubled_max = 100;  ///< each is a time series
  static constexpr base::Duration rest_min = std::chrono::seconds{5};
  /// And for each member, so that all together read about 200 rows a second at most.
  static constexpr base::Duration rest_a_row = std::chrono::milliseconds{5};
  static constexpr base::Duration rest_max = std::chrono::minutes{5};
  static constexpr base::Duration wanted_for = std::chrono::minutes{5};

  ScheduleWatch(const base::Clock& clock, List list) : clock_(clock), list_(std::move(list)) {}

  /// Call it about once a second.
  void tick(std::size_t members);
  void take(const Page& page);
  /// Thread-safe. What the last round has found.
  [[nodiscard]] std::vector<Finding> troubled();

 private:
  void read_schedules();
  void go_on();
  void end_round();

  const base::Clock& clock_;
  const List list_;
  base::TimePoint began_{};
  base::TimePoint due_{};  ///< time_never during a round
  std::size_t members_ = 1;
  std::size_t rows_ = 0;  ///< read in this round
  std::string after_;
  std::deque<ScheduleChecker> checkers_;  ///< of the last page of schedules
  std::vector<Finding> found_;
  base::Mutex mutex_;
  base::TimePoint wanted_until_ TROUPE_GUARDED_BY(mutex_){};
  std::vector<Finding> troubled_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

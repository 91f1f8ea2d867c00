#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/mutex.hpp"
#include "base/transit_budget.hpp"
#include "gateway/http/http_exchange.hpp"

namespace troupe::node::gateway {

class AnswerRoom;

/// Decides for the AnswerRooms of all HTTP threads which request gets memory next, and which slow
/// client loses it first.
///
/// Thread-safe. Shared among the rooms and the bookings that wait in the budget.
class AnswerQueue {
 public:
  using Booking = std::shared_ptr<base::TransitBudget::Booking>;
  using Granted = std::function<void(Booking)>;

  /// Call grant() once for each call of this. `granted` then runs on `thread`.
  void add(const std::string& source, RunAfter thread, Granted granted);
  /// Gives the booking to the first request of the source whose turn it is.
  void grant(Booking booking);
  /// Drops the requests that wait, and all later bookings.
  void close();

  /// Notes the unsent bytes of a room's largest slow answer, or 0. Returns the room that has the
  /// largest of all, or null.
  [[nodiscard]] AnswerRoom* note_slow_answer(AnswerRoom& room, std::size_t bytes);

 private:
  struct Request {
    RunAfter thread;
    Granted granted;
  };
  using Waiting = std::map<std::string, std::deque<Request>>;

  base::Mutex mutex_;
  Waiting waiting_ TROUPE_GUARDED_BY(mutex_);                ///< by source
  std::deque<std::string> turns_ TROUPE_GUARDED_BY(mutex_);  ///< of those sources
  std::map<AnswerRoom*, std::size_t> slow_bytes_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node::gateway

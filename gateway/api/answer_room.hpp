#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/transit_budget.hpp"
#include "gateway/api/answer_queue.hpp"
#include "gateway/http/http_exchange.hpp"

namespace troupe::node::gateway {

/// Keeps the answers to HTTP clients within the node's budget, from before they are read until they
/// are written. While the budget is short, it ends the connections of clients that take their
/// answers too slowly.
///
/// Owned by one HTTP thread. The budget outlives it. The rooms of one queue end together.
class AnswerRoom {
 public:
  using Booking = AnswerQueue::Booking;
  using Granted = AnswerQueue::Granted;
  /// Nobody knows the size of a page before it is read, and one result may be this large.
  static constexpr std::size_t page_bytes_max = std::size_t{16} << 20U;
  /// A smaller answer that has not been booked does not count.
  static constexpr std::size_t small_bytes_max = 65'536;
  /// A client is too slow if, at the pace of the last interval, its answer needs more than
  /// `intervals_left_max` further ones.
  static constexpr base::Duration interval = std::chrono::milliseconds{500};
  static constexpr std::size_t intervals_left_max = 20;

  AnswerRoom(base::TransitBudget& budget, std::shared_ptr<AnswerQueue> queue, RunAfter run_after);
  ~AnswerRoom();
  AnswerRoom(const AnswerRoom&) = delete;
  AnswerRoom& operator=(const AnswerRoom&) = delete;

  /// Calls `granted` when there is room for a page. The sources take turns, so that a crowd at one
  /// batch does not hold up the readers of another.
  void book(const std::string& source, Granted granted);
  /// Call it just before so many bytes are written to the client. They count until they have left.
  /// `booking` is null for an answer that could not be booked before.
  void hold(const std::shared_ptr<HttpExchange>& client, std::size_t bytes, Booking booking);

 private:
  struct Held {
    std::weak_ptr<HttpExchange> client;
    std::weak_ptr<base::TransitBudget::Booking> booking;  ///< the client has it
    std::size_t unsent_bytes = SIZE_MAX;                  ///< at the last poll
  };

  void poll();
  void hang_up_while_short();

  base::TransitBudget& budget_;
  const RunAfter run_after_;
  const std::shared_ptr<AnswerQueue> queue_;
  std::vector<Held> slow_;  ///< at the last poll, the largest last
  std::list<Held> held_;    ///< poll() is planned unless it is empty
};

}  // namespace troupe::node::gateway

#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <string>

#include "base/clock.hpp"
#include "store/commit_requests.hpp"

namespace troupe::store {

/// Sends small batches to a distant database without waiting for the answers to those before. So
/// a request takes one round trip, and not two, while others are under way.
///
/// The database carries them out in order. One of them may fail while a later one succeeds, so no
/// name is in two. Not thread-safe. The table and the clock must outlive it.
class CommitPipeline {
 public:
  /// Nearer than this, larger batches gain more.
  static constexpr base::Duration round_trip_min = std::chrono::milliseconds{2};
  static constexpr std::size_t requests_max = 64;
  /// Only saves, or only opens.
  struct Batch {
    CommitRequests requests;
    base::TimePoint sent_at;
    StateTable::Finish finish{};
  };

  CommitPipeline(StateTable& table, const base::Clock& clock) : table_(table), clock_(clock) {}

  /// Times a round trip, unless that is known. No batch may be under way.
  void measure();
  /// If not, all batches must be received before these requests go to the table.
  [[nodiscard]] bool fits(const CommitRequests& requests) const;
  /// Takes those of the requests that may leave now.
  void send(CommitRequests& requests);
  /// Waits for the answer to the oldest batch. After a failure, all batches are put before
  /// `requests`, to be repeated.
  base::Result<Batch> receive(CommitRequests& requests);
  [[nodiscard]] CommitRequests release_all();

  /// When the oldest batch will soon have its answer. time_never: none is under way.
  [[nodiscard]] base::TimePoint receive_at() const;
  /// When requests may leave that have had to wait. time_never: none have.
  [[nodiscard]] base::TimePoint send_at() const { return send_at_; }
  /// 0 until measure() has seen one.
  [[nodiscard]] base::Duration round_trip() const {
    return pings_ > 0 ? round_trip_ : base::Duration{};
  }
  /// Of the requests that are under way.
  [[nodiscard]] std::size_t size() const;

 private:
  [[nodiscard]] bool has(const std::string& name) const;

  StateTable& table_;
  const base::Clock& clock_;
  std::list<Batch> batches_;
  base::Duration round_trip_ = base::Duration::max();  ///< the shortest that was seen
  int pings_ = 0;
  base::TimePoint send_at_ = base::time_never;
};

}  // namespace troupe::store

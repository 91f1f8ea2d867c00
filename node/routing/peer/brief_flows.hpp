#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>

#include "base/number_map.hpp"
#include "base/wire/record.hpp"

namespace troupe::node {

/// The flows of an Inflow that have had only a few asks. Those need no reserved places, so a count
/// is enough. When actors ask a million names, nearly all flows stay like this.
///
/// Not thread-safe.
class BriefFlows {
 public:
  static constexpr std::uint32_t places_max = 16;

  /// Counts an ask. Returns false if the flow would no longer be brief.
  [[nodiscard]] bool count(std::uint64_t target, std::uint32_t places);
  /// Forgets the flow. Returns the places that have come.
  std::uint32_t take(std::uint64_t target);
  /// Polls the next so many flows, and tells the end of those that were idle since their last
  /// poll.
  void poll(std::size_t count, const std::function<void(const base::Credit&)>& tell);

  [[nodiscard]] std::size_t size() const { return size_; }
  /// How many polls it takes to see all flows.
  [[nodiscard]] std::size_t polls() const { return poll_queue_.size(); }

 private:
  struct Flow {
    std::uint32_t came = 0;  ///< 0: it has ended, and goes at its next poll
    std::uint32_t seen = 0;  ///< had come at the last poll
  };

  base::NumberMap<Flow> flows_;
  std::deque<std::uint64_t> poll_queue_;  ///< each key of `flows_` once
  std::size_t size_ = 0;
};

}  // namespace troupe::node

#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/context.hpp"

namespace troupe::cli {

/// A request on its way.
struct Posting {
  Request request;
  bool may_repeat = false;                     ///< also if nobody knows whether it was handled
  clients::Answer answer{};                    ///< the last one
  base::TimePoint sent_at = base::time_never;  ///< the first time
};

/// Sends many requests at a time, so that each actor gets its own in their order. If a node was
/// lost, sends them again until their time is over, as nodes do for their actors. Not thread-safe.
class OrderedSender {
 public:
  /// What happens if a mailbox is full.
  enum class WhenFull : bool { fail, wait };

  OrderedSender(Context& context, WhenFull when_full) : context_(context), when_full_(when_full) {}

  /// Returns when each has its answer.
  void send(std::vector<Posting*> postings);

 private:
  /// The postings for one actor that have no final answer.
  struct Queue {
    std::span<Posting*> open;
    std::size_t in_flight = 0;
  };

  /// Returns the pause before the next round, or why no node can be reached.
  base::Result<base::Duration> send_round(std::vector<Queue>& queues);
  [[nodiscard]] std::size_t count_fitting(const Queue& queue, std::size_t open_in_all);
  /// Empty if the answer is final.
  [[nodiscard]] std::optional<base::Duration> pause_before_repeat(const Posting& posting);

  Context& context_;
  WhenFull when_full_;
  std::map<std::string, std::int64_t> rooms_;  ///< places in a mailbox, by name without its key
  std::string stuck_;  ///< the actor whose mailbox has stayed full for a whole timeout
};

}  // namespace troupe::cli

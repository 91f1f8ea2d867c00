#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/durable/queue_news.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"

namespace troupe::node {

/// What the Evictor knows of the positions that awake senders have in the queues of their pools.
/// Actors do not report their positions, so it also has those that are still to be asked.
///
/// Not thread-safe. Has each actor once at most.
class QueuedSenders {
 public:
  static constexpr base::Duration pause_min = std::chrono::milliseconds{50};
  static constexpr base::Duration pause_max = std::chrono::seconds{10};

  struct Unplaced {
    base::ActorId actor{};
    base::TimePoint since{};
  };

  /// The longer an actor has had no position, the less often it is asked.
  void add_unplaced(base::ActorId actor, base::TimePoint since, base::TimePoint now);
  /// Replaces its earlier position.
  void add(base::ActorId actor, const actors::QueuePosition& position);
  /// Those that are to be asked now. None is asked again before it has answered.
  [[nodiscard]] std::vector<Unplaced> take_unplaced(base::TimePoint now);
  /// Up to so many senders whose turns come last. They have no position afterwards.
  [[nodiscard]] std::vector<base::ActorId> take_last(const std::string& pool, std::size_t count,
                                                     base::TimePoint now);
  [[nodiscard]] bool has(base::ActorId actor) const { return actors_.contains(actor); }
  void remove_if(const std::function<bool(base::ActorId)>& has_ended);

 private:
  struct Known {
    std::size_t pool = 0;  ///< the hash of its name. 0 while the actor has no position
    actors::QueuePosition::Rank rank{};
    base::TimePoint since{};
    base::TimePoint ask_at{};
  };

  std::map<base::ActorId, Known> actors_;
};

}  // namespace troupe::node

#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "base/random.hpp"

namespace troupe::node {

/// Finds the busy actors by looking at what each thread runs, about 100 times a second. The
/// intervals are uneven, so that it does not fall in step with a timer. It rests while all threads
/// do.
///
/// Owned by the cluster thread, which runs its timer.
class BusySampler {
 public:
  using Turns = std::function<std::vector<actors::CurrentTurn>()>;
  struct Busy {
    base::ActorId actor;
    std::string name;
    actors::KindId kind = actors::other_kind;
    base::Duration time{};
  };
  static constexpr std::size_t seconds_kept = 10;

  BusySampler(actors::ActorSystem& system, Turns turns);
  ~BusySampler();
  BusySampler(const BusySampler&) = delete;
  BusySampler& operator=(const BusySampler&) = delete;

  void begin_second();
  /// An actor comes once for each second in which it was seen.
  [[nodiscard]] std::vector<Busy> recent() const;

 private:
  void look();
  void look_later();

  actors::ActorSystem& system_;
  const Turns turns_;
  base::Random random_;
  std::deque<std::map<base::ActorId, Busy>> seconds_{1};
  std::vector<actors::CurrentTurn> turns_before_;
  base::TimePoint looked_at_;
  actors::Timers::Id timer_ = 0;  ///< 0 while it rests
};

}  // namespace troupe::node

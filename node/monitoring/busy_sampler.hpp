#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "base/random.hpp"
#include "node/monitoring/worker_load.hpp"

namespace troupe::node {

/// How to look at the threads that run actors. The functions may be empty.
struct WorkerGauge {
  std::uint32_t count = 0;
  /// Of the workers, and then of the actors' own threads.
  std::function<std::vector<actors::CurrentTurn>()> turns{};
  std::function<double()> load{};  ///< see WorkerLoad
};

/// Finds the busy actors by looking at what each thread runs, about 100 times a second. The
/// intervals are uneven, so that it does not fall in step with a timer. It samples less often while
/// it finds none at work, and rests while all threads do.
///
/// Owned by the cluster thread, which runs its timer.
class BusySampler {
 public:
  struct Busy {
    base::ActorId actor;
    std::string name;
    actors::KindId kind = actors::other_kind;
    base::Duration time{};
    bool has_own_thread = false;
  };
  static constexpr std::size_t seconds_kept = 10;

  /// The gauge outlives this.
  BusySampler(actors::ActorSystem& system, const WorkerGauge& workers);
  ~BusySampler();
  BusySampler(const BusySampler&) = delete;
  BusySampler& operator=(const BusySampler&) = delete;

  void begin_second();
  /// An actor comes once for each second in which it was seen.
  [[nodiscard]] std::vector<Busy> recent() const;
  /// By the name of an actor: the workers that it has kept in these seconds, on average.
  [[nodiscard]] std::map<std::string, double> kept_workers(std::size_t seconds) const;
  [[nodiscard]] const WorkerLoad& worker_load() const { return load_; }

 private:
  [[nodiscard]] std::vector<actors::CurrentTurn> turns() const;
  void sample();
  void sample_later();

  actors::ActorSystem& system_;
  const WorkerGauge& workers_;
  WorkerLoad load_;
  base::Random random_;
  std::deque<std::map<base::ActorId, Busy>> seconds_{1};
  std::vector<actors::CurrentTurn> turns_before_;
  base::TimePoint sampled_at_;
  base::TimePoint busy_at_;       ///< of the last sample that found a thread at work
  actors::Timers::Id timer_ = 0;  ///< 0 while it rests
};

}  // namespace troupe::node

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "node/hosting/kinds.hpp"

// The workers that this node has for the pools of the cluster; see pools.hpp.

namespace troupe::node {

/// The workers of a pool on one node, for the pool's actor.
struct Crew {
  actors::AnyRef ref;
  std::uint32_t workers = 0;
  std::uint64_t revision = 0;              ///< of the last Resize; 0 if there was none
  bool takes_early_offers = false;         ///< always set, because 0.6.0 reads it
  std::optional<base::Duration> uptime{};  ///< of its node
  bool refuses_jobs = false;               ///< its node drains, and it takes only asks and tells
  TROUPE_MESSAGE(Crew, ref, workers, revision, takes_early_offers, uptime, refuses_jobs)
};
/// From the pool's actor to the control service of each node that hosts the name. Starts the crew,
/// unless it runs. The higher revision decides how many workers it has.
struct FindCrew {
  using Reply = Crew;
  std::string kind;
  std::string name;
  std::uint32_t workers = 0;
  std::uint64_t revision = 0;
  TROUPE_MESSAGE(FindCrew, kind, name, workers, revision)
};

struct JobCount {
  std::uint32_t jobs = 0;
  std::vector<std::uint64_t> keys{};  ///< of the asks and tells that the crew has not finished
  TROUPE_MESSAGE(JobCount, jobs, keys)
};
/// From a pool's new actor to the control service of each node: how many of its jobs have run there
/// for at least `age`. They keep their workers, and count against SpawnOptions::running_jobs_max.
struct CountJobs {
  using Reply = JobCount;
  std::string name;
  base::Duration age{};
  bool wants_keys = false;
  TROUPE_MESSAGE(CountJobs, name, age, wants_keys)
};

/// The crews of this node. Belongs to the cluster thread.
class Crews {
 public:
  /// A crew for which no pool has asked for so long ends, unless it has work.
  static constexpr base::Duration unasked_max = std::chrono::seconds{30};

  Crews(actors::ActorSystem& system, const Kinds& kinds) : system_(system), kinds_(kinds) {}

  [[nodiscard]] base::Result<Crew> find(const FindCrew& wanted);
  void count(const CountJobs& wanted, actors::ReplyTo<JobCount> reply);
  /// The node leaves: lets the crews finish what they have.
  void end_all();
  /// After end_all(): stops the crews now. Each calls `report` in its turn, with the asks and tells
  /// that its workers have not finished.
  void cut_off(const std::function<void(const std::string& crew, std::uint32_t messages)>& report);
  [[nodiscard]] bool has(const std::string& pool) const { return crews_.contains(pool); }
  /// 0 if the pool has no crew here.
  [[nodiscard]] base::ActorId actor_of(const std::string& pool) const {
    return has(pool) ? crews_.at(pool).crew.ref.id() : base::ActorId{};
  }
  /// Those that have a crew here.
  [[nodiscard]] std::vector<std::string> pools() const;
  /// By actors::WorkCounters::group_of(). Also for a hosted pool whose crew has not started.
  [[nodiscard]] std::map<std::string, std::uint64_t> workers() const;
  /// Whether a crew still runs.
  [[nodiscard]] bool is_busy() const;

 private:
  struct Entry {
    Crew crew;
    base::TimePoint asked;
  };
  [[nodiscard]] static bool is_alive(const actors::AnyRef& crew);
  [[nodiscard]] base::Result<Crew> start(const FindCrew& wanted);
  void end_unasked();

  actors::ActorSystem& system_;
  const Kinds& kinds_;
  const base::TimePoint started_ = system_.clock().now();
  std::map<std::string, Entry> crews_;
  bool is_ending_ = false;
  bool is_timer_set_ = false;
};

}  // namespace troupe::node

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/pool/pool_actor.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "node/hosting/hosted_kinds.hpp"
#include "node/hosting/kinds.hpp"
#include "node/routing/router.hpp"

// A hosted name with workers is a pool over all nodes that host it. Its actor runs on one of them,
// and gives the messages to crews. A crew is a pool of the workers on one node. It outlives the
// pool's actor, and finishes what it has while the actor moves.

namespace troupe::node {

/// The workers of a pool on one node, for the pool's actor.
struct Crew {
  actors::AnyRef ref;
  std::uint32_t workers = 0;
  std::uint64_t revision = 0;  ///< of the last Resize; 0 if there was none
  bool takes_early_offers = false;
  TROUPE_MESSAGE(Crew, ref, workers, revision, takes_early_offers)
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
  TROUPE_MESSAGE(JobCount, jobs)
};
/// From a pool's new actor to the control service of each node: how many of its jobs have run there
/// for at least `age`. They keep their workers, and count against SpawnOptions::running_jobs_max.
struct CountJobs {
  using Reply = JobCount;
  std::string name;
  base::Duration age{};
  TROUPE_MESSAGE(CountJobs, name, age)
};
[[nodiscard]] JobCount count_jobs(actors::ActorSystem& system, const CountJobs& wanted);

/// The crews of this node. Belongs to the cluster thread.
class Crews {
 public:
  /// A crew for which no pool has asked for so long ends, unless it has work.
  static constexpr base::Duration unasked_max = std::chrono::seconds{30};

  Crews(actors::ActorSystem& system, const Kinds& kinds) : system_(system), kinds_(kinds) {}

  [[nodiscard]] base::Result<Crew> find(const FindCrew& wanted);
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
  /// Whether a crew still runs.
  [[nodiscard]] bool is_busy() const;

 private:
  struct Entry {
    Crew crew;
    std::shared_ptr<actors::detail::PoolDesk> desk;
    base::TimePoint asked;
  };
  [[nodiscard]] static bool is_alive(const actors::AnyRef& crew);
  [[nodiscard]] base::Result<Entry> start(const FindCrew& wanted);
  void call(const Entry& entry, void (actors::detail::PoolActor::*function)());
  void end_unasked();

  actors::ActorSystem& system_;
  const Kinds& kinds_;
  std::map<std::string, Entry> crews_;
  bool is_ending_ = false;
  bool is_timer_set_ = false;
};

/// The actor of a pool's name.
class PoolOfCrews final : public actors::detail::PoolActor {
 public:
  /// How often it compares its crews with the nodes that host the name.
  static constexpr base::Duration look_interval = std::chrono::milliseconds{250};
  /// How often it asks for each crew again, so that the crew does not end.
  static constexpr base::Duration ask_interval = std::chrono::seconds{10};

  PoolOfCrews(std::shared_ptr<const actors::detail::PoolSetup> setup, std::string kind,
              const HostedKinds& hosted, Router& router)
      : PoolActor(std::move(setup)), kind_(std::move(kind)), hosted_(hosted), router_(router) {}

  void on_start() override;
  void on(const actors::Resize& m) override;
  /// Uses the crews of the nodes that may get work now, and no others.
  void follow_hosts();

 private:
  struct Place {
    std::shared_ptr<actors::detail::PoolWorker> crew;  ///< null until the node has answered
    base::TimePoint ask_at;
  };

  /// look() sees to it.
  void apply_size() override {}
  void look();
  void count_earlier_jobs();
  void apply_earlier_jobs();
  void take_count(const base::NodeId& node, const actors::AskResult<JobCount>& count);
  void ask_all();
  void retire(const std::shared_ptr<actors::detail::PoolWorker>& crew);
  void ask(const base::NodeId& node, Place& place);
  void take(const base::NodeId& node, const actors::AskResult<Crew>& found);

  const std::string kind_;
  const HostedKinds& hosted_;
  Router& router_;
  std::map<base::NodeId, Place> places_;
  base::TimePoint gives_from_ = now();
  /// The nodes that may still run jobs of an earlier actor of this name, and how many.
  std::map<base::NodeId, std::uint32_t> earlier_jobs_at_;
  /// Of the last Resize that this pool knows.
  std::uint64_t revision_ = 0;
  bool has_resized_ = false;
};

/// Starts the actor of a pool's name on this node.
[[nodiscard]] base::Result<actors::AnyRef> spawn_pool(actors::ActorSystem& system, const Kind& kind,
                                                      actors::SpawnOptions options,
                                                      const HostedKinds& hosted, Router& router);

}  // namespace troupe::node

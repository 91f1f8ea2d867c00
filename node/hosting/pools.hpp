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
#include "node/hosting/crews.hpp"
#include "node/hosting/hosted_kinds.hpp"
#include "node/hosting/kinds.hpp"
#include "node/routing/router.hpp"

// A hosted name with workers is a pool over all nodes that host it. Its actor runs on one of them,
// and gives the messages to crews. A crew is a pool of the workers on one node. It outlives the
// pool's actor, and finishes what it has while the actor moves.

namespace troupe::node {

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
    bool refuses_jobs = false;
    base::TimePoint ask_at;
  };
  /// What a node may still have of an earlier actor of this name.
  struct Earlier {
    std::uint32_t jobs = 0;
    EarlierKeys keys{std::in_place};  ///< of its asks and tells

    [[nodiscard]] bool may_have_keys() const { return !keys || !keys->empty(); }
  };

  /// look() sees to it.
  void apply_size() override {}
  void look();
  void count_earlier();
  void apply_earlier();
  void take_earlier(const base::NodeId& node, const actors::AskResult<JobCount>& count);
  void ask_all();
  void retire(const std::shared_ptr<actors::detail::PoolWorker>& crew);
  void ask(const base::NodeId& node, Place& place);
  void take(const base::NodeId& node, const actors::AskResult<Crew>& found);

  const std::string kind_;
  const HostedKinds& hosted_;
  Router& router_;
  std::map<base::NodeId, Place> places_;
  base::TimePoint gives_from_ = now();
  std::map<base::NodeId, Earlier> earlier_;  ///< the nodes that may have any
  /// Of the last Resize that this pool knows.
  std::uint64_t revision_ = 0;
  bool has_resized_ = false;
};

/// Starts the actor of a pool's name on this node.
[[nodiscard]] base::Result<actors::AnyRef> spawn_pool(actors::ActorSystem& system, const Kind& kind,
                                                      actors::SpawnOptions options,
                                                      const HostedKinds& hosted, Router& router);

}  // namespace troupe::node

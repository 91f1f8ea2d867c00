#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/durable/page_request.hpp"
#include "node/loop/cluster_loop.hpp"
#include "node/sleep/evictor.hpp"

namespace troupe::node {

/// Lets actors read the pages of their large maps as the memory allows.
///
/// Nobody knows the size of a map before its last page, and an actor that is half loaded cannot
/// sleep. So the oldest load leads: it goes on while the node is below its bound. The others share
/// an eighth of the bound, and can never fill the memory with halves of states. If the Evictor
/// makes no room in time, the leader goes on beyond the bound. So a state of any size loads.
///
/// Owned by the cluster thread. It is the actor system's page gate.
class PagePacer {
 public:
  /// So many pages are under way, beside the leader's. Other reads of the store wait behind them.
  static constexpr std::size_t reading_max = 16;
  /// So long the leader waits for room, and the others wait for the leader's object.
  static constexpr base::Duration patience = std::chrono::seconds{1};
  static constexpr base::Duration patience_max = std::chrono::minutes{1};

  PagePacer(ClusterLoop& loop, actors::ActorSystem& system, Evictor& evictor);

 private:
  struct Load {
    enum class State : std::uint8_t { waiting, reading, decoding };
    base::ActorId actor;
    State state = State::waiting;
    std::uint64_t bytes = 0;    ///< see PageRequest
    std::uint64_t granted = 0;  ///< `bytes` at its last step
    std::function<void()> go;
    base::TimePoint decodes_since;
    bool is_forced = false;  ///< it no longer waits for room
  };

  void on_request(actors::PageRequest request);
  void serve();
  [[nodiscard]] bool may_lead_on(Load& leader, std::uint64_t room);
  void serve_followers(const Load* leader, std::uint64_t room);
  static void grant(Load& load);

  actors::ActorSystem& system_;
  Evictor& evictor_;
  std::vector<Load> loads_;                        ///< the oldest first
  base::TimePoint full_since_ = base::time_never;  ///< since when the leader lacks room
  base::Duration patience_ = patience;
  std::uint64_t used_when_forced_ = 0;  ///< after the last wait in vain; 0 if there was room since
  bool will_serve_ = false;
};

}  // namespace troupe::node

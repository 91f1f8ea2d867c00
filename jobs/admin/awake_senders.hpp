#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/coroutine/task.hpp"
#include "jobs/admin/work_selection.hpp"

namespace troupe::node {

/// Finds the senders that run on this node, and keeps them for the later pages of a list.
/// Not thread-safe.
class AwakeSenders {
 public:
  struct Sender {
    std::string name;
    base::ActorId actor;
    bool has_name = false;  ///< in the cluster, and so in the store
  };
  using List = std::vector<Sender>;

  /// Sorted by name. It may begin with senders that are before the page.
  [[nodiscard]] std::shared_ptr<const List> list(actors::ActorSystem& system,
                                                 const WorkSelection& selection);
  /// Whether the last list has left batches out.
  [[nodiscard]] bool is_sample() const { return is_sample_; }

 private:
  control::WorkFilter filter_;
  std::weak_ptr<const List> kept_;
  bool is_sample_ = false;
  std::uint64_t timer_ = 0;  ///< owns the list, so that it does not stay for ever
};

/// Carries out a request in the turn of each sender of this node, a few thousand at a time. A
/// change counts when it is stored.
///
/// It gives up on senders that are busy for a second, and does not change their work later. They
/// are not in `visited`. If the store cannot tell their work, the result names them as unknown.
[[nodiscard]] actors::Task<ScanResult> scan_awake_senders(actors::ActorSystem& system,
                                                          AwakeSenders& awake, ScanWork request,
                                                          bool has_store);

}  // namespace troupe::node

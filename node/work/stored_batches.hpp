#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/coroutine/task.hpp"
#include "node/batch_protocol.hpp"
#include "node/work/stored_senders.hpp"
#include "node/work/stored_values.hpp"

namespace troupe::node {

/// Reads batches from the store, and wakes none. Each function ends at the deadline, also if the
/// store hangs.
///
/// Belongs to one coroutine. It does not keep the store alive.
class StoredBatches {
 public:
  struct Selected {
    std::string name;
    std::uint64_t open = 0;   ///< its jobs that have not ended
    std::uint64_t paged = 0;  ///< of the selected ones, those that are not in its outbox yet
    /// The selected ones that pause outside of it: what each of a kind would show, and how many.
    std::vector<std::pair<control::WorkRow, std::uint64_t>> paused{};
    bool is_whole = false;   ///< the request selects its waiting jobs, and so all of them
    control::WorkRow row{};  ///< what each of the paged ones would show

    [[nodiscard]] std::uint64_t count_paused() const {
      std::uint64_t all = 0;
      for (const auto& kind : paused) {
        all += kind.second;
      }
      return all;
    }
  };

  StoredBatches(actors::ActorSystem& system, std::weak_ptr<base::StateStore> store,
                base::TimePoint deadline)
      : system_(system), store_(std::move(store)), deadline_(deadline) {}

  [[nodiscard]] actors::Task<base::Result<control::BatchList>> list(
      control::ListBatches request) const;
  /// See control::ListBatches::is_overview.
  [[nodiscard]] actors::Task<base::Result<control::BatchList>> overview(std::string prefix) const;
  /// The ids with this prefix of the batches that may have open jobs: sorted. Those that sleep
  /// until their start follow only `with_unstarted`.
  [[nodiscard]] actors::Task<base::Result<std::vector<std::string>>> busy_ids(
      std::string prefix, bool with_unstarted = false) const;
  /// The batches among the senders whose stored jobs the request selects, sorted. The arguments
  /// outlive the coroutine.
  [[nodiscard]] actors::Task<base::Result<std::vector<Selected>>> select(
      const std::vector<StoredSenders::Sender>& senders, const WorkSelection& selection) const;

 private:
  [[nodiscard]] actors::Task<base::Result<void>> add_by_ids(std::vector<std::string> ids,
                                                            control::BatchList& list) const;

  actors::ActorSystem& system_;
  const std::weak_ptr<base::StateStore> store_;
  const base::TimePoint deadline_;
};

}  // namespace troupe::node

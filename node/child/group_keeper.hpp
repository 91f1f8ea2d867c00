#pragma once

#include <sys/types.h>

#include <cstddef>
#include <vector>

#include "base/descriptor.hpp"
#include "base/errors.hpp"
#include "base/mutex.hpp"
#include "node/child/launch.hpp"

namespace troupe::node {

/// Has the groups of all children killed when this process ends, also by `kill -9`.
///
/// Only a process that outlives this one can do that. It is called troupe-keeper, waits for the end
/// of a pipe, and then finds the groups in a table that both share. So a child costs it no work.
///
/// Thread-safe. There is one for each process, which starts with the first child.
class GroupKeeper {
 public:
  static constexpr std::size_t slots_max = 16'384;

  [[nodiscard]] static GroupKeeper& of_this_process();

  /// A slot for one child. Starts the keeper, unless it runs. Fails with unavailable or
  /// limit_exceeded.
  [[nodiscard]] base::Result<GroupSlot*> take_slot();
  /// Its group has been killed.
  void give_back(GroupSlot& group_slot);

 private:
  [[nodiscard]] base::Result<void> make_table() TROUPE_REQUIRES(mutex_);
  [[nodiscard]] base::Result<void> start_keeper() TROUPE_REQUIRES(mutex_);

  base::Mutex mutex_;
  pid_t owner_ TROUPE_GUARDED_BY(mutex_) = 0;
  pid_t keeper_ TROUPE_GUARDED_BY(mutex_) = 0;
  base::Descriptor table_ TROUPE_GUARDED_BY(mutex_);
  base::Descriptor pipe_ TROUPE_GUARDED_BY(mutex_);
  GroupSlot* slots_ TROUPE_GUARDED_BY(mutex_) = nullptr;
  std::size_t used_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::vector<GroupSlot*> free_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

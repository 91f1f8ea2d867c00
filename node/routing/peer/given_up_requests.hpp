#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_set>
#include <utility>

#include "base/ids.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// The requests of one peer whose askers no longer wait. Thread-safe. Remembers at least the last
/// `kept_min`; a forgotten request is handled in vain.
class GivenUpRequests {
 public:
  static constexpr std::size_t kept_min = 32'768;

  void add(base::ActorId request) {
    base::MutexLock lock{mutex_};
    if (newer_.size() == kept_min) {
      older_ = std::exchange(newer_, {});
    }
    newer_.insert(request.value);
  }
  void clear() {
    base::MutexLock lock{mutex_};
    newer_ = Requests{};
    older_ = Requests{};
  }
  [[nodiscard]] bool contains(base::ActorId request) const {
    base::MutexLock lock{mutex_};
    return newer_.contains(request.value) || older_.contains(request.value);
  }

 private:
  using Requests = std::unordered_set<std::uint64_t>;

  mutable base::Mutex mutex_;
  Requests newer_ TROUPE_GUARDED_BY(mutex_);
  Requests older_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

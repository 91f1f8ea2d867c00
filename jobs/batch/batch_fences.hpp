#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "base/wire/message.hpp"

namespace troupe::node {

/// Between nodes, while the batches of a prefix are being cancelled.
struct FenceBatches {
  std::uint64_t number = 0;  ///< of that cancel
  std::string prefix{};      ///< of their ids
  base::Duration time{};     ///< 0: the cancel is over
  TROUPE_MESSAGE(FenceBatches, number, prefix, time)
};

/// The prefixes of ids with which a new batch of this node is cancelled at once. Without that, jobs
/// that submit further jobs could stay ahead of a cancel for ever.
///
/// Thread-safe. A fence ends by itself, in case the node that has set it dies.
class BatchFences {
 public:
  void set(const FenceBatches& fence, base::TimePoint now) {
    const base::MutexLock lock{mutex_};
    fences_[fence.number] = {fence.prefix, now + fence.time};
    std::erase_if(fences_, [now](const auto& each) { return each.second.second <= now; });
  }
  [[nodiscard]] bool covers(std::string_view id, base::TimePoint now) const {
    const base::MutexLock lock{mutex_};
    return std::ranges::any_of(fences_, [&](const auto& each) {
      return now < each.second.second && id.starts_with(each.second.first);
    });
  }

 private:
  mutable base::Mutex mutex_;
  std::map<std::uint64_t, std::pair<std::string, base::TimePoint>> fences_
      TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

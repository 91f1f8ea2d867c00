#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/mutex.hpp"

namespace troupe::node::gateway {

/// Lets requests on all HTTP threads that have the same question wait for one ask. Thread-safe.
template <class Key, class Waiter>
class SharedAsks {
 public:
  /// Shared between this object and the thread that asks.
  class Ask {
   public:
    std::atomic<bool> is_answered{false};  ///< see Call::is_answered

   private:
    friend SharedAsks;
    std::vector<Waiter> waiters_;
  };

  /// Null if the waiter has joined an open ask. Otherwise the caller asks, and then calls finish().
  [[nodiscard]] std::shared_ptr<Ask> join(const Key& key, Waiter waiter) {
    const base::MutexLock lock{mutex_};
    std::shared_ptr<Ask>& ask = open_[key];
    // An answer that waits for a busy thread may be older than what this client has seen already.
    const bool is_new = ask == nullptr || ask->is_answered;
    if (is_new) {
      ask = std::make_shared<Ask>();
    }
    ask->waiters_.push_back(std::move(waiter));
    return is_new ? ask : nullptr;
  }

  /// Returns all that wait for the answer.
  [[nodiscard]] std::vector<Waiter> finish(const Key& key, Ask& ask) {
    const base::MutexLock lock{mutex_};
    if (const auto found = open_.find(key); found != open_.end() && found->second.get() == &ask) {
      open_.erase(found);
    }
    return std::exchange(ask.waiters_, {});
  }

 private:
  base::Mutex mutex_;
  std::map<Key, std::shared_ptr<Ask>> open_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node::gateway

#pragma once

#include <cstddef>
#include <set>

#include "base/mutex.hpp"

namespace troupe::node {

/// Numbers the running commands of one pool on one node. Each gets the lowest free number, so that
/// stays below the number of workers, however they are replaced. Thread-safe.
class WorkerNumbers {
 public:
  /// Has its number while it lives. The numbers outlive it.
  class Lease {
   public:
    explicit Lease(WorkerNumbers& numbers) : numbers_(numbers) {
      const base::MutexLock lock{numbers_.mutex_};
      while (!numbers_.taken_.insert(number_).second) {
        ++number_;
      }
    }
    ~Lease() {
      const base::MutexLock lock{numbers_.mutex_};
      numbers_.taken_.erase(number_);
    }
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    [[nodiscard]] std::size_t number() const { return number_; }

   private:
    WorkerNumbers& numbers_;
    std::size_t number_ = 0;
  };

 private:
  base::Mutex mutex_;
  std::set<std::size_t> taken_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

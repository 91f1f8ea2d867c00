#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/mutex.hpp"

namespace troupe::node {

/// Numbers the running commands of one pool on one node. Each gets the lowest free number, so that
/// stays below the number of workers, however they are replaced. Thread-safe.
class WorkerNumbers {
 public:
  /// Has its number while it lives. The numbers outlive it.
  class Lease {
   public:
    explicit Lease(WorkerNumbers& numbers) : numbers_(numbers), number_(numbers.take()) {}
    ~Lease() { numbers_.give_back(number_); }
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    [[nodiscard]] std::size_t number() const { return number_; }

   private:
    WorkerNumbers& numbers_;
    const std::size_t number_;
  };

 private:
  [[nodiscard]] std::size_t take() {
    const base::MutexLock lock{mutex_};
    const auto number =
        static_cast<std::size_t>(std::ranges::find(is_taken_, false) - is_taken_.begin());
    is_taken_.resize(std::max(is_taken_.size(), number + 1));
    is_taken_[number] = true;
    return number;
  }
  void give_back(std::size_t number) {
    const base::MutexLock lock{mutex_};
    is_taken_[number] = false;
  }

  base::Mutex mutex_;
  std::vector<bool> is_taken_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node

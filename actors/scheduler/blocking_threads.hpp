#pragma once

#include <chrono>
#include <cstddef>
#include <memory>

#include "actors/scheduler/blocking_runner.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

/// Threads for functions that block. A thread starts when work finds no idle one, and ends when it
/// has been idle for `idle_time`.
///
/// Thread-safe. close() and the destructor join all threads but those in a Work::call, which may
/// hang. Those are detached, and use nothing of their owner afterwards.
class BlockingThreads final : public BlockingRunner {
 public:
  explicit BlockingThreads(base::Duration idle_time = std::chrono::seconds{10});
  ~BlockingThreads() override;
  BlockingThreads(const BlockingThreads&) = delete;
  BlockingThreads& operator=(const BlockingThreads&) = delete;

  [[nodiscard]] bool start(Work work) override;
  void close() override;

  [[nodiscard]] std::size_t thread_count() const;

 private:
  struct Shared;
  /// Shared with the threads.
  std::shared_ptr<Shared> shared_;
};

}  // namespace troupe::actors

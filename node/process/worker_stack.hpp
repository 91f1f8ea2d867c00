#pragma once

#include <optional>

#include "base/descriptor.hpp"
#include "node/process/crash_stack.hpp"

namespace troupe::node {

/// Memory that a node shares with the process of a worker, which leaves its stack there when it
/// crashes. On standard error, the stack would push the program's last words out of the job's
/// failure, and a signal handler could not name its functions. Not thread-safe.
class WorkerStack {
 public:
  WorkerStack() = default;
  ~WorkerStack();
  WorkerStack(const WorkerStack&) = delete;
  WorkerStack& operator=(const WorkerStack&) = delete;

  /// For the node, once. Returns the descriptor for the worker, or none if the system has none.
  [[nodiscard]] base::Descriptor open();
  /// For the node, after the worker's end. Returns a stack only once.
  [[nodiscard]] std::optional<CrashStack> take();

  /// For the worker, on the thread of its handlers. It catches only the fatal signals for which the
  /// program has no handler.
  static void record_in(base::Descriptor shared);

 private:
  CrashStack* stack_ = nullptr;
};

}  // namespace troupe::node

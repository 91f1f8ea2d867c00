#include "node/process/worker_stack.hpp"

#include <sys/mman.h>

#include <atomic>
#include <utility>

#include "actors/scheduler/thread_guard.hpp"
#include "node/process/fatal_signals.hpp"

namespace troupe::node {

namespace {

/// Until a thread of this worker takes it.
std::atomic<CrashStack*> stack_for_node{nullptr};

/// A new file has zeros, which are an empty stack.
CrashStack* map_shared_stack(const base::Descriptor& file) {
  void* const memory =
      ::mmap(nullptr, sizeof(CrashStack), PROT_READ | PROT_WRITE, MAP_SHARED, file.number(), 0);
  return memory == MAP_FAILED ? nullptr : static_cast<CrashStack*>(memory);
}

void leave_stack_for_node(const ProcessEnd& end) {
  if (CrashStack* const stack = end.is_certain ? stack_for_node.exchange(nullptr) : nullptr) {
    stack->capture(end.context);
  }
}

}  // namespace

WorkerStack::~WorkerStack() {
  if (stack_ != nullptr) {
    ::munmap(stack_, sizeof(CrashStack));
  }
}

base::Descriptor WorkerStack::open() {
  base::Descriptor file{::memfd_create("troupe-stack", MFD_CLOEXEC)};
  if (file && ::ftruncate(file.number(), sizeof(CrashStack)) == 0) {
    stack_ = map_shared_stack(file);
  }
  return stack_ != nullptr ? std::move(file) : base::Descriptor{};
}

std::optional<CrashStack> WorkerStack::take() {
  if (stack_ == nullptr || stack_->is_empty()) {
    return std::nullopt;
  }
  return std::exchange(*stack_, {});
}

void WorkerStack::record_in(base::Descriptor shared) {
  if (CrashStack* const stack = shared ? map_shared_stack(shared) : nullptr) {
    stack_for_node = stack;
    actors::guard_this_thread();
    catch_unhandled_signals(&leave_stack_for_node);
  }
}

}  // namespace troupe::node

#pragma once

#include <algorithm>
#include <coroutine>
#include <cstdint>
#include <vector>

#include "actors/cell/handler_scope.hpp"
#include "actors/message/trace_scope.hpp"
#include "base/ids.hpp"

namespace troupe::actors {

/// The coroutines of an actor that wait for something. Each has a token, which resumes it once.
///
/// Belongs to the actor's turn.
class SuspendedCoroutines {
 public:
  [[nodiscard]] std::uint64_t add(std::coroutine_handle<> waiting) {
    all_.push_back({++last_token_, waiting, HandlerScope::current(), TraceScope::current(), task_});
    return last_token_;
  }
  /// False if the coroutine was resumed before, or is gone.
  [[nodiscard]] bool resume(std::uint64_t token) {
    const auto found = std::lower_bound(
        all_.begin(), all_.end(), token,
        [](const Waiting& one, std::uint64_t wanted) { return one.token < wanted; });
    if (found == all_.end() || found->token != token) {
      return false;
    }
    const std::coroutine_handle<> waiting = found->handle;
    const HandlerScope scope{found->message};
    const TraceScope trace{found->trace};
    task_ = found->task;
    all_.erase(found);
    waiting.resume();
    return true;
  }
  void clear() { all_.clear(); }

  /// The coroutines that are added next belong to the handler of this request.
  void begin_task(base::ActorId request) { task_ = request; }
  /// Forgets those of a handler that is about to be destroyed.
  void end_task(base::ActorId request) {
    std::erase_if(all_, [request](const Waiting& one) { return one.task == request; });
  }

  /// The newest one waits for nothing but the actor's next turn.
  void note_pause() { pause_ = last_token_; }
  [[nodiscard]] bool has_pause() const {
    return std::any_of(all_.begin(), all_.end(),
                       [this](const Waiting& one) { return one.token == pause_; });
  }

 private:
  struct Waiting {
    std::uint64_t token = 0;
    std::coroutine_handle<> handle;
    HandledMessage message;
    base::TraceContext trace;
    base::ActorId task;
  };

  std::vector<Waiting> all_;  ///< by rising tokens
  std::uint64_t last_token_ = 0;
  std::uint64_t pause_ = 0;
  base::ActorId task_;
};

}  // namespace troupe::actors

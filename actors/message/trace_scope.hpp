#pragma once

#include "base/trace_context.hpp"

namespace troupe::actors {

/// Until it goes out of scope, the messages that this thread's actor sends belong to a trace. Does
/// nothing with an empty context. Scopes do not nest.
class TraceScope {
 public:
  explicit TraceScope(const base::TraceContext& context) {
    if (context) [[unlikely]] {
      current_ = context;
    }
  }
  ~TraceScope() { current_.span = 0; }
  TraceScope(const TraceScope&) = delete;
  TraceScope& operator=(const TraceScope&) = delete;

  [[nodiscard]] static const base::TraceContext& current() { return current_; }

 private:
  [[gnu::visibility("default")]]
  static inline constinit thread_local base::TraceContext current_{};
};

}  // namespace troupe::actors

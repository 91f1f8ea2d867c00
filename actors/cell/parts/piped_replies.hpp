#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>

#include "actors/actor_ref.hpp"
#include "actors/ask.hpp"
#include "actors/cell/handler_scope.hpp"

namespace troupe::actors {

/// The functions that an actor has given to pipe(). A function runs between two messages once its
/// reply has come.
///
/// Belongs to the actor's turn. Lives as long as the actor.
class PipedReplies {
 public:
  using Function = std::function<void(Envelope&&)>;

  /// `self`: the actor.
  void add(const AnyRef& self, OpenAsk& ask, Function function);
  /// Whether a reply has come.
  [[nodiscard]] bool has_next() const { return !ready_.empty(); }
  [[nodiscard]] bool is_empty() const { return waiting_.empty() && ready_.empty(); }
  /// Calls the function whose reply came first.
  void call_next();
  /// Drops all functions, because the actor's object is gone.
  void clear();

 private:
  struct Ready {
    Function function;
    Envelope reply;
    HandledMessage message;  ///< whose handler has called pipe()
  };

  std::uint64_t last_ = 0;
  std::map<std::uint64_t, Function> waiting_;
  std::deque<Ready> ready_;
};

}  // namespace troupe::actors

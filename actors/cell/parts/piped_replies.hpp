#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "actors/actor_ref.hpp"
#include "actors/ask.hpp"
#include "actors/system/handler_scope.hpp"

namespace troupe::actors {

/// The functions that an actor has given to pipe(). A function runs between two messages once its
/// reply has come; see NoticeQueue.
///
/// Belongs to the actor's turn. Lives as long as the actor.
class PipedReplies {
 public:
  using Function = std::function<void(Envelope&&)>;

  /// `self`: the actor.
  void add(const AnyRef& self, OpenAsk& ask, Function function);
  [[nodiscard]] bool is_empty() const { return waiting_.empty(); }
  /// Drops all functions, because the actor's object is gone.
  void clear() { waiting_.clear(); }

 private:
  /// `message`: whose handler has called pipe().
  void call(std::uint64_t number, Envelope&& reply, const HandledMessage& message);

  std::uint64_t last_ = 0;
  std::map<std::uint64_t, Function> waiting_;
};

}  // namespace troupe::actors

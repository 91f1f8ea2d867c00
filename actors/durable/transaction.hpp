#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "actors/reply_right.hpp"
#include "actors/state/actor_state.hpp"

namespace troupe::actors {

/// What a handler has stored before it has answered.
enum class StoredPart : std::uint8_t {
  none,
  by_wait,
  by_saved,  ///< it has asked for that
};

/// The part after one more step of the handler.
[[nodiscard]] constexpr StoredPart part_after(StoredPart before, bool has_changed, bool is_saved) {
  if (before == StoredPart::none && !has_changed) {
    return StoredPart::none;
  }
  return is_saved || before == StoredPart::by_saved ? StoredPart::by_saved : StoredPart::by_wait;
}

/// The error that the asker gets from a handler with this part.
[[nodiscard]] AskError error_after(StoredPart part, AskError error);

/// A handler that cannot simply be committed: it has failed, or it waits before its answer. This
/// keeps its error, and the output that tells of its changes. The changes themselves stay in the
/// actor's object and in its tables.
///
/// Belongs to the actor's turn. Most handlers need none.
class Transaction {
 public:
  /// Told after the undo, which would else drop it.
  struct Failure {
    AskError error;
    ReplyRight asker{};
    base::ActorId request{};  ///< instead of an asker; see OpenRequests
  };

  /// The handler of this open request waits. Takes its replies out of `state`. Its messages stay
  /// there and leave, because it may wait for their effect.
  void hold(base::ActorId request, ActorState& state);
  /// 0 unless hold() was called.
  [[nodiscard]] base::ActorId held() const { return held_; }
  /// The handler is committed. Gives the replies back, ahead of the later ones.
  void commit(ActorState& state);

  void fail(Failure failure) { failure_ = std::move(failure); }
  [[nodiscard]] bool has_failed() const { return failure_.has_value(); }
  [[nodiscard]] bool fails(base::ActorId request) const {
    return failure_ && failure_->request == request;
  }
  [[nodiscard]] std::optional<Failure> take_failure() { return std::exchange(failure_, {}); }
  /// The handler is undone, and its object lives on. Returns the output that must not leave.
  [[nodiscard]] std::vector<ActorState::Output> undo(ActorState& state);

 private:
  base::ActorId held_;
  std::vector<ActorState::Output> held_output_;
  std::optional<Failure> failure_;
};

}  // namespace troupe::actors

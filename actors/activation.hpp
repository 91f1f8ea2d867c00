#pragma once

#include "base/ids.hpp"

namespace troupe::actors {

class ActorCell;

/// A handle to an actor that runs in this process, and all that a node may do with it.
///
/// Belongs to the actor's turn: ActorSystem::run_in_turn() leads there. It owns nothing, and is
/// cheap to copy.
class Activation {
 public:
  Activation() = default;
  explicit Activation(ActorCell* cell) : cell_(cell) {}
  /// The actor whose turn this thread runs. Empty outside of a turn.
  [[nodiscard]] static Activation current();

  explicit operator bool() const { return cell_ != nullptr; }
  [[nodiscard]] base::ActorId id() const;

 private:
  ActorCell* cell_ = nullptr;
};

}  // namespace troupe::actors

#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "actors/message/envelope.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

/// The work of an actor that outlasts its handlers: each ReplyTo that has not answered, each
/// run of a job, and each stream that it writes.
///
/// Belongs to the actor's turn. A piece ends when its holder lets go of it, on any thread.
class LateWork {
 public:
  struct Piece {
    ReplyAddress asker{};  ///< empty for a job
    base::TimePoint deadline = base::time_never;
    bool is_marked = false;           ///< see DrainTerms::is_for_open_handlers
    std::function<void()> cut_off{};  ///< of a stream, when the actor's object has ended
  };

  [[nodiscard]] std::shared_ptr<void> add(const Piece& piece);
  [[nodiscard]] bool is_empty() const;
  /// Those that have not ended.
  [[nodiscard]] std::vector<std::shared_ptr<Piece>> pieces() const;

 private:
  std::vector<std::weak_ptr<Piece>> all_;
};

}  // namespace troupe::actors

#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "actors/message/envelope.hpp"
#include "actors/message/kind_table.hpp"
#include "actors/request/ask_error.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// Decides which asks are not begun because their answer would come too late. So an actor above its
/// capacity works for the askers that still wait, and the others learn that theirs has not run.
///
/// It knows the times of each message at each kind from the sample of handlers. But it never takes
/// an actor for slower than that actor itself has lately been. Stored work travels in messages of
/// the runtime, which have no times, and so is never shed.
///
/// Thread-safe, without a lock. Two threads may overwrite each other's samples.
class LoadShedder {
 public:
  enum class Cause : std::uint8_t { handlers, store, memory };
  static constexpr std::size_t causes = 3;
  /// For the reply's way to its asker, and the step of the coarse clock.
  static constexpr base::Duration reply_time = std::chrono::milliseconds{10};

  struct Situation {
    KindId kind = other_kind;
    base::ActorId actor{};
    base::Duration left{};  ///< until the ask's deadline
    /// The ask cannot begin before this time has passed, because its actor waits for a thread.
    base::Duration further_wait{};
    base::StateStore::Pace store{};
  };

  void note_time(KindId kind, base::ActorId actor, std::uint32_t type, base::Duration time);
  /// Whether the handler that was timed has changed a state.
  void note_save(KindId kind, std::uint32_t type, bool has_saved);

  /// The error for an ask that must not begin. It is counted.
  [[nodiscard]] std::optional<AskError> judge(const MessageBlock& ask, const Situation& situation);
  /// The error for an ask that a slow store could not serve in time. It is not counted.
  [[nodiscard]] static AskError store_error(base::Duration backlog);
  void count(Cause cause, KindId kind, std::uint64_t asks = 1);

  [[nodiscard]] std::uint64_t shed(Cause cause) const {
    return counts_.at(static_cast<std::size_t>(cause)).load(std::memory_order_relaxed);
  }
  /// Of the last ask that was shed for Cause::handlers.
  [[nodiscard]] KindId last_kind() const { return last_kind_.load(std::memory_order_relaxed); }

 private:
  /// In microseconds.
  struct Times {
    std::atomic<std::uint64_t> key{0};
    std::atomic<std::uint32_t> longest{0};  ///< of the last dozens of handlers
    std::atomic<std::uint32_t> slow{0};     ///< the second longest: one hang proves nothing
    std::atomic<std::uint32_t> usual{0};
    std::atomic<std::uint8_t> saves{0};  ///< a bit for each of the last handlers
  };

  /// Null if there are no times. With `adds` only if the table is full.
  [[nodiscard]] Times* find(KindId kind, std::uint32_t type, bool adds);
  /// The longest of the actor's last handlers of this message, if it is known.
  [[nodiscard]] std::optional<std::uint32_t> own_time(base::ActorId actor,
                                                      std::uint32_t type) const;

  std::array<Times, 1'024> times_;
  /// Half of a hash of an actor and a message, and then own_time(). A newer one takes the bucket.
  std::array<std::atomic<std::uint64_t>, 2'048> own_times_{};
  std::array<std::atomic<std::uint64_t>, causes> counts_{};
  std::atomic<KindId> last_kind_{other_kind};
};

}  // namespace troupe::actors

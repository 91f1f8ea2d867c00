#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/clock.hpp"

namespace troupe::actors {

/// The end of an activation: the actor that runs under a name, from its start to its end.
struct ActivationEnd {
  enum class Cause : std::uint8_t {
    stopped,          ///< it was idle, or called stop()
    stopped_by_name,  ///< somebody called stop(name)
    failed,           ///< it has used up its restarts
  };
  enum class Origin : std::uint8_t { message, start, tree, spawn };

  Cause cause = Cause::stopped;
  Origin origin = Origin::message;
  /// How many activations in a row, up to this one, ended before they could take a message.
  std::uint32_t failed_starts = 0;
  /// The time until its stored state has work to do. Empty if it has none.
  std::optional<base::Duration> due_in{};
};

/// What follows the end of an activation.
struct AfterExit {
  enum class Next : std::uint8_t {
    on_message,   ///< the next message starts it
    after_pause,  ///< it starts after `pause`, or with a message before
    tree_decides,
    name_is_free,
  };
  static constexpr base::Duration pause_min = std::chrono::milliseconds{300};
  static constexpr base::Duration pause_max = std::chrono::seconds{10};

  Next next = Next::on_message;
  base::Duration pause{0};
  /// For this time no message starts it. Requests fail with the reason, and other messages wait.
  base::Duration back_off{0};
  /// The start has failed so often that the waiting messages become dead letters.
  bool drops_messages = false;

  bool operator==(const AfterExit&) const = default;
};

/// The table "When the next activation begins" of docs/actor-life.md, for nodes and TestSystem.
[[nodiscard]] AfterExit after_exit(const ActivationEnd& end);

}  // namespace troupe::actors

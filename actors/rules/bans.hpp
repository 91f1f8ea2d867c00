#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/process_death.hpp"

namespace troupe::actors {

/// What an actor must not do any more, because it has ended processes.
struct Ban {
  enum class Scope : std::uint8_t {
    start,         ///< the actor is given up
    message,       ///< messages with the type and the fingerprint of `death`
    own_messages,  ///< all of that type that the actor sends to itself
  };
  Scope scope = Scope::start;
  base::ProcessDeath death;  ///< the one that led to the ban

  /// Whether it forbids a handler or a start, described as the death that it might be.
  [[nodiscard]] bool covers(const base::ProcessDeath& work) const;
  /// What has happened, and what to do.
  [[nodiscard]] std::string text() const;
};

/// The bans that follow from these deaths, the oldest first.
///
/// Two deaths ban a message or a start. That leaves a third for a node that hears of them late. The
/// first death of a message has no fingerprint; it counts for the next one of its type that has.
/// A timer may make another message in each process, so three deaths ban the timers of a type.
[[nodiscard]] std::vector<Ban> bans_after(std::span<const base::ProcessDeath> deaths);

/// Such as "the message Measure to 'image/7'".
[[nodiscard]] std::string culprit_of(const base::ProcessDeath& death);

}  // namespace troupe::actors

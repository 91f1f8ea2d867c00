#pragma once

#include <cstdint>
#include <string>

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// A saga of stored work. An order has a job done, waits for a reminder, has the result filed, and
/// erases itself. Nobody asks it after it was placed.
namespace troupe::all_features {

inline constexpr std::uint32_t job_attempts = 2;
enum class JobEnd : std::uint8_t { replies, throws, refuses };

/// For order/ID.
struct Place {
  Id id = 0;
  std::string maker;  ///< a pool, or an actor with or without state
  Id time_ms = 0;     ///< of the job, and of the reminder
  JobEnd end = JobEnd::replies;
  static constexpr auto once = &Place::id;
  static constexpr auto once_retention = std::chrono::seconds{1};  // so an erased order leaves soon
  TROUPE_MESSAGE(Place, id, maker, time_ms, end)
};
/// Has "archive/1" write what is filed into the history.
struct ShowArchive {
  TROUPE_MESSAGE(ShowArchive)
};

void host_orders(node::Node& node, History& history, const actors::SpawnOptions& options);

}  // namespace troupe::all_features

#pragma once

#include <cstdint>

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Handlers that begin, and then pass on an error that says "not run". They get asks, deliveries,
/// jobs and reminders. The runtime must not take such an error for the fate of their message.
namespace troupe::all_features {

inline constexpr std::uint32_t errand_attempts = 2;

enum class Mishap : std::uint8_t {
  returns_missing_name,  ///< the result of an ask to a name that nobody has
  returns_timeout,       ///< the result of an ask that has expired
  forwards_to_missing_name,
  fails_as_not_run,
  drops_its_reply,
};
inline constexpr std::uint64_t mishap_count = 5;

/// What one message asks of its handler.
struct Errand {
  Id id = 0;
  Mishap mishap = Mishap::returns_missing_name;
  bool always_fails = false;  ///< otherwise it fails at times during the load
  TROUPE_MESSAGE(Errand, id, mishap, always_fails)
};

/// How an errand gets to its handler.
enum class Way : std::uint8_t { ask, delivery, job, reminder };
inline constexpr std::uint64_t way_count = 4;

/// Sends an errand that way. Only with Way::ask, the result is that of its handler.
[[nodiscard]] actors::Ask<Id> send_errand(node::Node& node, Way way, const Errand& errand,
                                          base::Duration timeout);

/// Has "principal/1" and "broker/1" write what they have stored into the history.
struct ShowErrands {
  TROUPE_MESSAGE(ShowErrands)
};

void host_mishaps(node::Node& node, History& history, const actors::SpawnOptions& options);

}  // namespace troupe::all_features

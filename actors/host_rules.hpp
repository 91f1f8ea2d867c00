#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "actors/names.hpp"
#include "actors/spawn_options.hpp"
#include "base/errors.hpp"

// What a node refuses when a program hosts, spawns or finds. The test kit refuses the same.

namespace troupe::actors {

struct ActorType;

/// Whether an actor can have this name with a record of its own. Keys may have any bytes.
[[nodiscard]] bool is_actor_name(const std::string& name);
inline constexpr std::string_view actor_name_rule =
    "a name has 1 to 255 bytes without blanks and '*', and does not begin with 'system/'";

/// Fails with invalid_argument if `names` is neither a name nor a pattern, or if the class and the
/// options do not fit each other.
[[nodiscard]] base::Result<void> check_host(const std::string& names, const ActorType& type,
                                            const SpawnOptions& options);
/// Fails with invalid_argument if an option would have no effect in spawn().
[[nodiscard]] base::Result<void> check_spawn(const SpawnOptions& options);
/// The text of that error, or null.
[[nodiscard]] const char* why_no_spawn(const SpawnOptions& options);
[[nodiscard]] base::Error already_hosted(const std::string& names);
[[nodiscard]] base::Error hosted_too_late(const std::string& names);

/// Why a name that is hosted with `type` cannot be found as `as`. Empty if it can. `has_besides`
/// tells by its name whether the host takes a message that its class lacks, as a pool does.
[[nodiscard]] std::string why_wrong_class(const std::string& name, const ActorType& type,
                                          const Names::Expected& as,
                                          const std::function<bool(std::string_view)>& has_besides);

}  // namespace troupe::actors

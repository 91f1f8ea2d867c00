#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.hpp"

namespace troupe::node {

/// What a client asks for, in words for the log. It has names and ids, and never a payload.
struct Operation {
  std::string name{};    ///< of the message
  std::string target{};  ///< an actor, a node, a topic, a pool, a batch, a schedule, or jobs
  std::string detail{};  ///< for a message that can do several things
  bool is_dry_run = false;
  bool operator==(const Operation&) const = default;
};

/// Whether a message of this type to `name` steers the cluster, its actors, or work that was
/// submitted. Messages to a program's actors, submits and reads do not. It is fast.
[[nodiscard]] bool is_administrative(std::string_view name, std::uint32_t type);

/// The target is the receiver if the body names none, or cannot be read.
[[nodiscard]] Operation operation_of(std::string_view name, std::uint32_t type,
                                     base::ByteView body);

}  // namespace troupe::node

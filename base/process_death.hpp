#pragma once

#include <cstdint>
#include <string>

#include "base/wire/message.hpp"

namespace troupe::base {

/// The code of an actor has ended a process. The store of names keeps these for all nodes.
struct ProcessDeath {
  std::string process{};          ///< the first incarnation of its node, such as "n1#17"
  std::string cause{};            ///< such as "SIGSEGV"
  std::string actor{};            ///< the name or class of the actor, or of its topmost parent
  std::string child{};            ///< that of the actor itself, if it has a parent
  std::string message{};          ///< its type; empty: the actor was not handling one
  std::uint32_t fingerprint = 0;  ///< of the message's fields; 0: unknown
  bool is_own = false;            ///< the actor had sent the message to itself, as timers do
  TROUPE_MESSAGE(ProcessDeath, process, cause, actor, child, message, fingerprint, is_own)
};

}  // namespace troupe::base

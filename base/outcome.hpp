#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace troupe::base {

/// How a send ended, for local and remote actors. Nodes send the number.
enum class [[nodiscard]] Outcome : std::uint8_t{
    accepted = 0,       ///< in the receiver's mailbox, or on its way there
    mailbox_full = 1,   ///< the receiver's mailbox is full, or the link to its node
    no_such_actor = 2,  ///< no actor has this name or number
    stopped = 3,        ///< the receiver has ended
    node_lost = 4,      ///< the receiver's node was declared down
    expired = 5,        ///< the deadline passed before it was handled
    refused = 6,        ///< not allowed, or not in the receiver's protocol
    undecodable = 7,    ///< the body does not fit the message's fields
    cancelled = 8,      ///< the sender cancelled it before it was handled
};
inline constexpr std::uint8_t outcome_count = 9;

/// The outcome's name as in the enumeration.
[[nodiscard]] constexpr std::string_view to_string(Outcome outcome) {
  constexpr std::array<std::string_view, outcome_count> names{
      "accepted", "mailbox_full", "no_such_actor", "stopped",  "node_lost",
      "expired",  "refused",      "undecodable",   "cancelled"};
  const auto number = static_cast<std::size_t>(outcome);
  return number < names.size() ? names.at(number) : "refused";
}

}  // namespace troupe::base

#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <set>

#include "actors/activation.hpp"

// What MailRule lets an actor take in one round of a drain, and what the actor reports back.

namespace troupe::node {

/// Which waiting messages an actor may begin. A sender is the number in MessageBlock::sender.
struct MailPass {
  static constexpr std::uint64_t all = std::numeric_limits<std::uint64_t>::max();
  /// The sender for a client, and for a thread of the program.
  static constexpr std::uint64_t outside = 0;
  /// The sender for a message that has come through a topic, or that waits in a pool.
  static constexpr std::uint64_t relayed = all;

  std::uint64_t first = 0;  ///< so many from the front, of any sender
  std::set<std::uint64_t> senders{};
  bool is_late = false;  ///< also those of all other senders, but for `outside`

  [[nodiscard]] bool is_empty() const { return first == 0 && senders.empty() && !is_late; }
  [[nodiscard]] bool admits(std::uint64_t sender) const;
  void add(const MailPass& other);
};

struct MailReport {
  bool has_work = false;    ///< an open handler, an admitted message, or a busy child
  bool is_unsaved = false;  ///< so messages that it has sent may not have left yet
  /// The admitted messages that wait, and one for its open handlers. MailPass::all: unknown,
  /// because the actor is ending.
  std::uint64_t pending = 0;
  std::set<std::uint64_t> taken{};    ///< the senders of the messages that it has admitted now
  std::set<std::uint64_t> waiting{};  ///< the senders of the others
  MailPass unused{};                  ///< the part of the pass for which it had no room yet
};

/// Empty for a message whose end loses nothing: the tick of a timer, a watch, and stored work.
[[nodiscard]] std::optional<std::uint64_t> sender_of_mail(const actors::MessageBlock& message);

/// For the turn of an actor that is held. `has_work` leaves out its handlers and children.
[[nodiscard]] MailReport admit_mail(actors::Activation actor, const MailPass& pass);

}  // namespace troupe::node

#pragma once

#include <cstdint>

#include "actors/mailbox/mailbox.hpp"
#include "actors/message/block_allocator.hpp"

namespace troupe::actors {

/// Finds the last message of a sender in a plain mailbox. It reads each message at most once, and
/// only when it is asked, so that sending costs nothing.
///
/// Belongs to the actor's turn, between two messages.
class SenderIndex {
 public:
  explicit SenderIndex(Mailbox& mailbox) : mailbox_(mailbox) {}

  /// Grows as messages leave the mailbox. Call it at least once in 2^32 places, unless is_empty().
  std::uint64_t removed();
  /// What removed() will be when the sender's present messages have left. It is not above removed()
  /// if there are none.
  [[nodiscard]] std::uint64_t end_of(base::ActorId sender);
  /// The same for the messages of all senders.
  std::uint64_t end();

  [[nodiscard]] bool is_empty() const { return last_read_ == nullptr; }

 private:
  Mailbox& mailbox_;
  std::uint64_t removed_ = 0;
  const MessageBlock* last_read_ = nullptr;
  std::uint64_t read_ = 0;  ///< the end of that message
  BlockHashMap<std::uint64_t, std::uint64_t> ends_;
};

}  // namespace troupe::actors

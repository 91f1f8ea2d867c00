#pragma once

#include <cstdint>
#include <utility>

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
  /// What removed() will be when the present messages have left.
  std::uint64_t end();
  /// The same for those up to Mailbox::last() of a moment ago. 0 if they have left.
  [[nodiscard]] std::uint64_t end_at(const void* last);
  /// The same for a sender's messages up to one of those ends. 0 if there is none.
  [[nodiscard]] std::uint64_t end_of(base::ActorId sender, std::uint64_t end_max) const;

  [[nodiscard]] bool is_empty() const { return read_.empty(); }

 private:
  struct Read {
    const MessageBlock* message = nullptr;
    base::ActorId sender;
    std::uint64_t end = 0;
  };

  Mailbox& mailbox_;
  std::uint64_t removed_ = 0;
  BlockList<Read> read_;
  BlockHashMap<const void*, std::uint64_t> ends_;
  BlockSet<std::pair<base::ActorId, std::uint64_t>> ends_by_sender_;
};

}  // namespace troupe::actors

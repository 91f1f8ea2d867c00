#pragma once

#include <utility>

#include "actors/mailbox/mailbox.hpp"
#include "actors/message/chain.hpp"
#include "actors/message/envelope.hpp"

namespace troupe::actors {

/// The message that an actor handles now.
///
/// A message of the plain mailbox stays at its front until drop() or take(); see BasicMailbox. Any
/// other message belongs to this.
class MessageInHand {
 public:
  MessageInHand() = default;
  MessageInHand(Mailbox& mailbox, MessageBlock* front) : mailbox_(&mailbox), block_(front) {}
  explicit MessageInHand(Envelope message) : block_(message.release()) {}
  ~MessageInHand() {
    if (block_ != nullptr) {
      drop();
    }
  }
  MessageInHand(const MessageInHand&) = delete;
  MessageInHand& operator=(const MessageInHand&) = delete;

  explicit operator bool() const { return block_ != nullptr; }
  [[nodiscard]] bool is_in_mailbox() const { return mailbox_ != nullptr; }
  MessageBlock& operator*() const { return *block_; }
  MessageBlock* operator->() const { return block_; }

  /// Frees the message.
  [[gnu::always_inline]] void drop() {
    MessageBlock* const block = std::exchange(block_, nullptr);
    if (mailbox_ != nullptr) [[likely]] {
      mailbox_->done();
    } else {
      destroy_block(block);
    }
  }
  [[nodiscard]] Envelope take() {
    MessageBlock* const block = std::exchange(block_, nullptr);
    if (block->is_chained) {
      Envelope copy = take_from_chain(*block);
      mailbox_->done();
      return copy;
    }
    block->is_accepted = false;  // who sends it again may be refused
    return Envelope{mailbox_ != nullptr ? mailbox_->detach() : block};
  }

 private:
  Mailbox* mailbox_ = nullptr;
  MessageBlock* block_ = nullptr;
};

}  // namespace troupe::actors

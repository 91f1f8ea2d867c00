#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "actors/message/envelope.hpp"

namespace troupe::actors {

/// Says to which subscription a message in a mailbox belongs, so that whoever drops the message can
/// tell the subscriber (G16). It lies in the message's block, and stays on this node.
struct TopicLabel {
  std::string_view topic;
  /// What the actor has subscribed to. Only a Missed has another type itself.
  std::uint32_t type = 0;

  /// As copy_message(), with this label.
  [[nodiscard]] Envelope on_copy_of(const MessageBlock& message) const;
  /// Points into the message.
  [[nodiscard]] static std::optional<TopicLabel> of(const MessageBlock& message);
};

/// Whether a relay has given the message to a subscriber, with or without a label.
[[nodiscard]] inline bool is_from_topic(const MessageBlock& message) {
  return message.control == MessageBlock::topic_mark || message.control == MessageBlock::label_mark;
}

}  // namespace troupe::actors

#include "actors/message/topic_label.hpp"

#include <algorithm>
#include <cstring>

namespace troupe::actors {

namespace {

/// The name of the topic follows.
struct LabelHead {
  std::uint32_t type;
  std::uint32_t topic_bytes;
};

std::size_t label_offset(const MessageBlock& message) {
  if (message.type != nullptr) {
    return message.type->bytes_of_value;
  }
  return sizeof(MessageBlock::EncodedHead) +
         (message.shared_body() != nullptr ? sizeof(SharedBody) : message.body().size());
}

Envelope copy_with_room(const MessageBlock& original, std::size_t label_bytes) {
  if (const SharedBody* const body = original.shared_body()) {
    return Envelope::sharing(original.type_id, original.shape(), *body, Answerable::no,
                             label_bytes);
  }
  const std::size_t offset = label_offset(original);
  Envelope copy{make_block(offset + label_bytes, Answerable::no)};
  if (original.type != nullptr) {
    original.type->copy(copy->value(), original.value());
  } else {
    std::memcpy(copy->value(), original.value(), offset);
  }
  copy->type = original.type;
  copy->type_id = original.type_id;
  return copy;
}

}  // namespace

Envelope TopicLabel::on_copy_of(const MessageBlock& message) const {
  const bool is_move_only = message.type != nullptr && message.type->copy == nullptr;
  const Envelope encoded = is_move_only ? encoded_copy(message) : Envelope{};
  const MessageBlock& original = encoded ? *encoded : message;

  const LabelHead head{type, static_cast<std::uint32_t>(topic.size())};
  Envelope copy = copy_with_room(original, sizeof head + topic.size());
  copy->control = MessageBlock::label_mark;
  char* const address = static_cast<char*>(copy->value()) + label_offset(original);
  std::memcpy(address, &head, sizeof head);
  std::ranges::copy(topic, address + sizeof head);
  return copy;
}

std::optional<TopicLabel> TopicLabel::of(const MessageBlock& message) {
  if (message.kind != BlockKind::message || message.control != MessageBlock::label_mark) {
    return std::nullopt;
  }
  const char* const address = static_cast<const char*>(message.value()) + label_offset(message);
  LabelHead head{};
  std::memcpy(&head, address, sizeof head);
  return TopicLabel{{address + sizeof head, head.topic_bytes}, head.type};
}

}  // namespace troupe::actors

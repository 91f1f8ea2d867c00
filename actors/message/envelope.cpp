#include "actors/message/envelope.hpp"

#include <array>
#include <vector>

#include "base/wire/whole_floats.hpp"

namespace troupe::actors {

namespace {

void move_behind_trace(Envelope& message, const TraceHead& head) {
  const MessageType* type = message->type;
  if (type != nullptr && type->move == nullptr) {
    return;
  }
  const std::size_t value_bytes = type != nullptr
                                      ? type->bytes_of_value
                                      : sizeof(MessageBlock::EncodedHead) + message->body().size();
  const std::size_t bytes = sizeof head + sizeof(ReplyAddress) + sizeof(MessageBlock) + value_bytes;
  void* memory = new (allocate_block(bytes)) TraceHead{head} + 1;
  memory = new (memory) ReplyAddress{message->reply()} + 1;
  Envelope traced{new (memory) MessageBlock{.target = message->target,
                                            .sender = message->sender,
                                            .deadline = message->deadline,
                                            .type_id = message->type_id,
                                            .kind = message->kind,
                                            .control = message->control,
                                            .wants_receipt = message->wants_receipt,
                                            .by_name = message->by_name,
                                            .is_answerable = true,
                                            .is_job = message->is_job,
                                            .is_accepted = message->is_accepted,
                                            .is_large = message->is_large,
                                            .is_traced = true,
                                            .size_class = block_pool::mark_of(bytes)}};
  if (traced->kind == BlockKind::message && traced->control == MessageBlock::label_mark) {
    traced->control = MessageBlock::topic_mark;  // only the value moves
  }
  if (type != nullptr) {
    type->move(traced->value(), message->value());
    traced->type = type;
  } else {
    const base::ByteView body = message->body();  // it may be shared, and lie elsewhere
    auto* const encoded = new (traced->value())
        MessageBlock::EncodedHead{message->shape(), static_cast<std::uint32_t>(body.size())};
    std::ranges::copy(body, reinterpret_cast<std::byte*>(encoded + 1));
  }
  message = std::move(traced);
}

}  // namespace

void add_trace(Envelope& message, const base::TraceContext& context, const base::Clock& clock) {
  if (context) {
    move_behind_trace(message, {context, clock.now()});
  }
}

void copy_trace(const MessageBlock& original, Envelope& copy) {
  if (original.is_traced) {
    move_behind_trace(copy, *original.trace());
  }
}

Envelope Envelope::encoded(BlockKind kind, std::uint32_t type_id, std::uint32_t shape,
                           base::ByteView body) {
  MessageBlock* block =
      make_block(sizeof(MessageBlock::EncodedHead) + body.size(), Answerable::yes);
  block->kind = kind;
  block->type_id = type_id;
  auto* head = new (block->value())
      MessageBlock::EncodedHead{shape, static_cast<std::uint32_t>(body.size())};
  if (!body.empty()) {
    std::memcpy(head + 1, body.data(), body.size());
  }
  return Envelope{block};
}

Envelope Envelope::sharing(std::uint32_t type_id, std::uint32_t shape, SharedBody body,
                           Answerable answerable, std::size_t more_bytes) {
  using Head = MessageBlock::EncodedHead;
  static_assert(sizeof(Head) % alignof(SharedBody) == 0);
  TROUPE_CHECK(body != nullptr, "a message has a body");
  MessageBlock* block = make_block(sizeof(Head) + sizeof(SharedBody) + more_bytes, answerable);
  block->type_id = type_id;
  block->size_class = static_cast<std::uint8_t>(block->size_class + MessageBlock::sharing_mark);
  auto* head = new (block->value()) Head{shape, static_cast<std::uint32_t>(body->size())};
  new (head + 1) SharedBody{std::move(body)};
  return Envelope{block};
}

void free_rare_block(const MessageBlock& block, void* memory) {
  std::size_t size_class = block.size_class;
  if (size_class >= MessageBlock::sharing_mark) {
    std::destroy_at(block.shared_body());
    size_class -= MessageBlock::sharing_mark;
  }
  if (size_class < block_pool::classes) {
    block_pool::release(memory, size_class);
  } else {
    ::operator delete(memory);
  }
}

const MessagePair* MessagePair::in(const MessageBlock& message) {
  return message.type == &local_type<MessagePair>
             ? std::launder(detail::value_in<MessagePair>(message.value()))
             : nullptr;
}

void encode_body(const MessageBlock& block, base::Bytes& out, bool by_name) {
  if (block.type == nullptr) {
    base::append(out, block.body());
    return;
  }
  std::array<std::byte, 1024> room;
  base::WireWriter writer{room.data(), room.size()};
  writer.by_name = by_name;
  // The reader of a reply knows its type, and scripts expect the 2 that each release has printed.
  std::vector<std::uint32_t> whole_floats;
  if (by_name && block.kind == BlockKind::reply) {
    writer.whole_floats = &whole_floats;
  }
  block.type->encode(writer, block.value());
  if (by_name && writer.written().size() > base::full_message_bytes_max) [[unlikely]] {
    return base::append(out, base::without_whole_floats(writer.written()));
  }
  base::append(out, writer.written());
}

Envelope encoded_copy(const MessageBlock& message) {
  base::Bytes body;
  encode_body(message, body, message.type != nullptr);
  return Envelope::encoded(BlockKind::message, message.type_id, message.shape(), body);
}

Envelope make_answerable(Envelope message) {
  if (message->is_answerable) {
    return message;
  }
  Envelope answerable;
  if (message->shared_body() != nullptr) {
    answerable = copy_message(*message, Answerable::yes);
  } else if (message->type == nullptr) {
    answerable =
        Envelope::encoded(message->kind, message->type_id, message->shape(), message->body());
  } else {
    answerable = Envelope{make_block(message->type->bytes_of_value, Answerable::yes)};
    message->type->move(answerable->value(), message->value());
  }
  answerable->type = message->type;
  answerable->type_id = message->type_id;
  answerable->target = message->target;
  answerable->sender = message->sender;
  answerable->deadline = message->deadline;
  answerable->by_name = message->by_name;
  return answerable;
}

Envelope copy_message(const MessageBlock& message, Answerable answerable) {
  if (message.type != nullptr && message.type->copy != nullptr) {
    Envelope copy{make_block(message.type->bytes_of_value, answerable)};
    message.type->copy(copy->value(), message.value());
    copy->type = message.type;
    copy->type_id = message.type_id;
    return copy;
  }
  if (const SharedBody* const body = message.shared_body()) {
    // Answerable like each encoded copy, so that a mailbox counts the same bytes for both.
    return Envelope::sharing(message.type_id, message.shape(), *body, Answerable::yes);
  }
  return encoded_copy(message);
}

}  // namespace troupe::actors

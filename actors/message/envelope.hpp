#pragma once

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "actors/message/block_pool.hpp"
#include "actors/message/message_type.hpp"
#include "base/bytes.hpp"
#include "base/check.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/outcome.hpp"
#include "base/wire/record.hpp"

namespace troupe::actors {

class MessageSink;

/// Where a reply goes: to an open ask of this process or, through the sink, of another node. Empty
/// for a tell.
struct ReplyAddress {
  MessageSink* sink = nullptr;
  base::ActorId request;

  explicit operator bool() const { return sink != nullptr; }
};

/// Lies before the ReplyAddress of a traced message.
struct alignas(16) TraceHead {
  base::TraceContext context;
  base::TimePoint arrived;  ///< in this process
};

enum class BlockKind : std::uint8_t {
  message,  ///< for a handler
  reply,    ///< the value that an ask returns
  failure,  ///< the AskError that an ask returns
  receipt,  ///< the base::Outcome of a send
  control,  ///< a system message; see system/control.hpp
};

enum class Answerable : bool { no, yes };

/// The encoded bytes of several messages, such as those of the subscribers of a topic.
using SharedBody = std::shared_ptr<const base::Bytes>;
/// Up to this size, a copy of a body costs no more than to share it among threads.
inline constexpr std::size_t unshared_bytes_max = 256;

/// A message in memory: this header, followed by the value, or by an EncodedHead and encoded bytes.
/// A SharedBody may lie in place of those bytes.
///
/// An answerable message has its ReplyAddress before the header. So a message without one fits into
/// one cache line with 16 bytes of value.
struct alignas(detail::room_alignment) MessageBlock {
  std::atomic<MessageBlock*> next{nullptr};
  const MessageType* type = nullptr;  ///< null if the value is encoded as MessagePack
  base::ActorId target;
  base::ActorId sender;
  base::TimePoint deadline = base::time_never;
  std::uint32_t type_id = 0;
  BlockKind kind = BlockKind::message;
  /// A Control. For a message, see the marks, time_at_arrival() and ActorTimers::Source.
  std::uint8_t control = 0;
  bool wants_receipt : 1 = false;  ///< the sender wants a receipt when the message arrives
  bool by_name : 1 = false;        ///< the reply is encoded as a map by field name
  bool is_answerable : 1 = false;  ///< a ReplyAddress lies before the header
  bool is_job : 1 = false;         ///< a pool gave it to a worker, and takes it back if it is left
  bool is_accepted : 1 = false;    ///< its sender was told so: no lack of room may refuse it
  bool is_large : 1 = false;       ///< it fills more than one place of the mailbox; see places_of()
  bool is_chained : 1 = false;     ///< it lies in a MessageChain
  bool is_traced : 1 = false;      ///< it is answerable, and has a TraceHead
  /// See block_pool::mark_of(); or `borrowed`.
  std::uint8_t size_class = block_pool::classes;

  /// Added to `size_class` if the block has a SharedBody. So no other block needs a further test
  /// when it is freed.
  static constexpr std::uint8_t sharing_mark = 64;
  /// Set in the `sender` of a message from another node. A reply has only this bit.
  static constexpr base::ActorId remote_sender{std::uint64_t{1} << 63U};
  /// The `sender` of a message from a client or from HTTP, on each node that it passes.
  static constexpr base::ActorId client_sender = remote_sender;
  /// In `control`: the body comes from a store, and can wait for a program that reads it rightly.
  static constexpr std::uint8_t stored_mark = 0xFF;
  /// In `control`: it comes from a topic. With the second, a TopicLabel lies behind its value.
  static constexpr std::uint8_t topic_mark = 4;
  static constexpr std::uint8_t label_mark = 5;

  /// Lies before the bytes of an encoded body.
  struct EncodedHead {
    std::uint32_t shape = 0;  ///< 0 if unknown
    std::uint32_t bytes = 0;
  };

  /// For an ask that comes into this process. Keeps an exponent and three bits in `control`.
  void note_arrival(base::Duration time_left) {
    const auto units = static_cast<std::uint32_t>(
        std::clamp<std::int64_t>(time_left.count() >> arrival_unit_bits, 0, 0xFFFF'FFFF));
    if (units >= 16) {
      const auto shift = static_cast<unsigned>(std::bit_width(units)) - 4;
      control = static_cast<std::uint8_t>(8 * shift + (units >> shift) - 8);
    }
  }
  /// The time that an ask had left then, less up to an eighth. So what is missing from it now is
  /// the least that the ask has waited. 0 if it is unknown, or was below 17 ms.
  [[nodiscard]] base::Duration time_at_arrival() const {
    const std::int64_t units = std::int64_t{8 + control % 8} << (control / 8);
    return base::Duration{control >= 8 && control != stored_mark ? units << arrival_unit_bits : 0};
  }
  /// Precondition of these two: it is a message, and no reply.
  [[nodiscard]] bool is_from_client() const { return sender == client_sender; }
  /// 0 if no actor has sent it.
  [[nodiscard]] base::ActorId sending_actor() const {
    return is_from_client() ? base::ActorId{} : sender;
  }
  [[nodiscard]] ReplyAddress reply() const {
    return is_answerable ? *std::launder(reinterpret_cast<const ReplyAddress*>(this) - 1)
                         : ReplyAddress{};
  }
  /// Precondition: the block is answerable, or `to` is empty.
  void set_reply(ReplyAddress to) {
    TROUPE_CHECK(is_answerable || !to, "the message has no place for who is to be answered");
    if (is_answerable) {
      *std::launder(reinterpret_cast<ReplyAddress*>(this) - 1) = to;
    }
  }
  [[nodiscard]] ReplyAddress take_reply() {
    const ReplyAddress to = reply();
    set_reply({});
    return to;
  }
  /// Null unless it is traced.
  [[nodiscard]] const TraceHead* trace() const {
    if (!is_traced) {
      return nullptr;
    }
    const auto* address = reinterpret_cast<const ReplyAddress*>(this) - 1;
    return std::launder(reinterpret_cast<const TraceHead*>(address) - 1);
  }
  /// The room of the value; see detail::place_in().
  [[nodiscard]] void* value() { return this + 1; }
  [[nodiscard]] const void* value() const { return this + 1; }
  template <class T>
  [[nodiscard]] T& as() {
    return *std::launder(detail::value_in<T>(value()));
  }
  /// Null unless it shares its encoded bytes.
  [[nodiscard]] const SharedBody* shared_body() const {
    return size_class >= sharing_mark
               ? std::launder(reinterpret_cast<const SharedBody*>(encoded_head() + 1))
               : nullptr;
  }
  [[nodiscard]] base::ByteView body() const {
    if (size_class >= sharing_mark) [[unlikely]] {
      return **std::launder(reinterpret_cast<const SharedBody*>(encoded_head() + 1));
    }
    return {reinterpret_cast<const std::byte*>(encoded_head() + 1), encoded_head()->bytes};
  }
  /// The fingerprint of the value's fields. 0 if it is unknown, or if the value never leaves the
  /// process.
  [[nodiscard]] std::uint32_t shape() const {
    if (type != nullptr) {
      return type->shape != nullptr ? type->shape() : 0;
    }
    return encoded_head()->shape;
  }

 private:
  static constexpr int arrival_unit_bits = 20;  ///< about a millisecond

  [[nodiscard]] const EncodedHead* encoded_head() const {
    return static_cast<const EncodedHead*>(value());
  }
};
static_assert(sizeof(MessageBlock) == 48);
static_assert(sizeof(ReplyAddress) == alignof(MessageBlock));
static_assert(block_pool::borrowed < MessageBlock::sharing_mark);

/// The number of places that the message fills in its mailbox.
[[nodiscard]] inline std::uint32_t places_of(const MessageBlock& block) {
  return block.is_large ? base::places_for(block.body().size()) : 1;
}

[[nodiscard, gnu::always_inline]] inline MessageBlock* make_block(std::size_t value_bytes,
                                                                  Answerable answerable) {
  const bool is_answerable = answerable == Answerable::yes;
  const std::size_t bytes =
      (is_answerable ? sizeof(ReplyAddress) : 0) + sizeof(MessageBlock) + value_bytes;
  void* memory = allocate_block(bytes);
  if (is_answerable) {
    memory = new (memory) ReplyAddress + 1;
  }
  auto* block = new (memory) MessageBlock;
  block->is_answerable = is_answerable;
  block->size_class = block_pool::mark_of(bytes);
  return block;
}

/// Frees a block that is too large for the pool, or has a SharedBody. `memory` is its beginning.
void free_rare_block(const MessageBlock& block, void* memory);

inline void destroy_block(MessageBlock* block) {
  if (block->type != nullptr && block->type->destroy != nullptr) {
    block->type->destroy(block->value());
  }
  const std::size_t size_class = block->size_class;
  void* memory = block;
  if (block->is_answerable) {
    memory = reinterpret_cast<ReplyAddress*>(block) - 1;
    if (block->is_traced) [[unlikely]] {
      memory = static_cast<TraceHead*>(memory) - 1;
    }
  }
  static_assert(std::is_trivially_destructible_v<MessageBlock>);
  if (size_class < block_pool::classes) {
    block_pool::release(memory, size_class);
  } else if (size_class != block_pool::borrowed) {
    free_rare_block(*block, memory);
  }
}

/// Owns one message. Move-only; not thread-safe. If it is destroyed while an asker waits, the asker
/// is not told and waits until its deadline. So code that drops a message reports it to the
/// ActorSystem.
class Envelope {
 public:
  Envelope() = default;
  explicit Envelope(MessageBlock* block) : block_(block) {}
  Envelope(Envelope&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}
  Envelope& operator=(Envelope&& other) noexcept {
    if (this != &other) {
      reset();
      block_ = std::exchange(other.block_, nullptr);
    }
    return *this;
  }
  ~Envelope() { reset(); }

  template <class T>
  static Envelope of(BlockKind kind, const MessageType& type, T&& value,
                     Answerable answerable = Answerable::no) {
    using Value = std::remove_cvref_t<T>;
    MessageBlock* block = make_block(detail::room_for<Value>, answerable);
    Envelope envelope{block};
    new (detail::place_in<Value>(block->value())) Value(std::forward<T>(value));
    block->kind = kind;
    block->type = &type;
    block->type_id = type.id;
    return envelope;
  }

  /// Makes an answerable message from bytes of another node, which are copied. They are decoded
  /// later, by the worker that calls the handler.
  static Envelope encoded(BlockKind kind, std::uint32_t type_id, std::uint32_t shape,
                          base::ByteView body);
  /// Makes an encoded message that shares its bytes. `more_bytes` of room follow the SharedBody.
  static Envelope sharing(std::uint32_t type_id, std::uint32_t shape, SharedBody body,
                          Answerable answerable, std::size_t more_bytes = 0);

  MessageBlock* operator->() const { return block_; }
  MessageBlock& operator*() const { return *block_; }
  explicit operator bool() const { return block_ != nullptr; }
  [[nodiscard]] MessageBlock* release() { return std::exchange(block_, nullptr); }

 private:
  void reset() {
    if (block_ != nullptr) {
      destroy_block(std::exchange(block_, nullptr));
    }
  }

  MessageBlock* block_ = nullptr;
};

/// Two messages that take one place in a mailbox. They are handled one after the other.
///
/// A pair has the size and the priority of its second message. It has no codec, so it is split when
/// it leaves its actor.
struct MessagePair {
  Envelope first;
  Envelope second;

  /// Null if it is another message.
  [[nodiscard]] static const MessagePair* in(const MessageBlock& message);
};

/// Appends the value, encoded as MessagePack.
void encode_body(const MessageBlock& block, base::Bytes& out, bool by_name);

/// Copies the message with its value encoded as a map by field name, unless it is encoded already.
/// The copy has neither sender, asker nor deadline.
[[nodiscard]] Envelope encoded_copy(const MessageBlock& message);

/// Moves the value into an answerable message, unless it is one.
[[nodiscard]] Envelope make_answerable(Envelope message);

/// Moves the message into a traced one. Does nothing if the context is empty, or for a local_type.
[[gnu::cold]] void add_trace(Envelope& message, const base::TraceContext& context,
                             const base::Clock& clock);
/// Gives a copy the trace of its original, if that has one.
void copy_trace(const MessageBlock& original, Envelope& copy);

/// Copies the value into a new message without sender, asker and deadline. A SharedBody is shared.
[[nodiscard]] Envelope copy_message(const MessageBlock& message, Answerable answerable);

}  // namespace troupe::actors

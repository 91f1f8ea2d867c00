#pragma once

#include <atomic>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "actors/message/protocol.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/state/delivery.hpp"
#include "actors/state/stored_value.hpp"

namespace troupe::actors {

class Actor;

/// The notice that a message of Actor::deliver() was handled: `void on(const Replied<M>&)`. It is
/// not listed in the Protocol. Without that handler, the reply is dropped.
template <class M>
struct Replied {
  AnyRef from;
  M message{};
  ReplyValue<M> reply{};
};

namespace detail {

struct EncodedReply {
  AnyRef from;
  base::ByteView message;
  base::ByteView reply;
  const void* context = nullptr;
};

/// One handler of Replied, in the list of its class.
struct RepliedHandler {
  using List = std::atomic<const RepliedHandler*>;
  /// Fails, without calling the handler, if the reply or the message does not fit its type.
  using Function = base::Result<void> (*)(Actor& actor, const EncodedReply& encoded);

  RepliedHandler(List& list, Decoders its_decoders, Function function) noexcept
      : decoders(its_decoders), call(function), next(list.load()) {
    while (!list.compare_exchange_weak(next, this)) {
    }
  }

  const Decoders decoders;
  const Function call;
  const RepliedHandler* next;
};

/// Finds the handlers of Replied that a class has. A reply may come to a process in which the actor
/// has never called deliver(), and no Protocol lists the types. So the compiler is asked whether
/// `on` takes a Probe. For each overload it deduces the M of the conversion, which enrols it.
template <class A>
struct RepliedHandlers {
  template <class M>
  static base::Result<void> call(Actor& actor, const EncodedReply& encoded) {
    static_assert(
        std::is_void_v<decltype(std::declval<A&>().on(std::declval<const Replied<M>&>()))>,
        "on(const Replied<M>&) returns void, and cannot wait: it may remind the actor of a message "
        "whose handler does");
    Replied<M> notice{.from = encoded.from};
    base::WireReader message{encoded.message, encoded.context, stored_limits};
    base::WireReader reply{encoded.reply, encoded.context, stored_limits};
    message.is_guarded = reply.is_guarded = true;
    if (!base::wire_decode(message, notice.message)) {
      return message.error();
    }
    if (!std::is_void_v<ReplyOf<M>> && !base::wire_decode(reply, notice.reply)) {
      return reply.error();
    }
    static_cast<A&>(actor).on(std::as_const(notice));
    return {};
  }

  static inline constinit RepliedHandler::List list{nullptr};
  template <class M>
  struct Entry {
    static inline const RepliedHandler handler{
        list, {&DecoderOf<M>::decoder, &DecoderOf<ReplyValue<M>>::decoder}, &call<M>};
  };
  template <class M>
  static auto enrol() {
    return &Entry<M>::handler;
  }
  struct Probe {
    template <class M, class = decltype(enrol<M>())>
    operator Replied<M>() const;  // NOLINT(google-explicit-constructor)
  };

  /// Null if the class has no handler for replies to this message.
  static const RepliedHandler* find(std::uint32_t type_id) {
    [[maybe_unused]] constexpr bool has_just_one = requires(A& actor) { actor.on(Probe{}); };
    const RepliedHandler* handler = list.load();
    while (handler != nullptr && !handler->decoders.message->type->has_id(type_id)) {
      handler = handler->next;
    }
    return handler;
  }
};

}  // namespace detail

}  // namespace troupe::actors

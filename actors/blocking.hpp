#pragma once

#include <array>
#include <bit>
#include <functional>
#include <memory>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "actors/actor_ref.hpp"
#include "actors/ask.hpp"
#include "actors/coroutine/task.hpp"
#include "actors/message/envelope.hpp"
#include "base/clock.hpp"

namespace troupe::mistake {

// clang-format off
template <class Function>
struct BlockingFunctionCapturesReference {
  BlockingFunctionCapturesReference() = delete;  // The function may outlive its handler and its actor. Capture copies, as in [url = url_], or a std::shared_ptr: no `this`, reference or pointer.
};

template <class Function>
struct BlockingFunctionTakesArguments {
  BlockingFunctionTakesArguments() = delete;  // The function takes a std::stop_token or nothing. Capture copies of all else.
};

template <class Function>
struct BlockingFunctionIsCoroutine {
  BlockingFunctionIsCoroutine() = delete;  // The function runs outside of the actor, where nothing can be awaited. Return a value, and co_await in the handler.
};
// clang-format on

}  // namespace troupe::mistake

namespace troupe::actors {

namespace detail {

/// The function of a blocking call, without its type.
class BlockingFunction {
 public:
  virtual ~BlockingFunction() = default;
  /// Returns the reply, and throws what the function throws.
  [[nodiscard]] virtual Envelope call(const std::stop_token& stop) = 0;
};

template <class Function>
auto call_blocking(Function& function, const std::stop_token& stop) {
  if constexpr (std::is_invocable_v<Function&, std::stop_token>) {
    return std::invoke(function, std::stop_token{stop});
  } else if constexpr (std::is_invocable_v<Function&>) {
    return std::invoke(function);
  } else {
    (void)mistake::BlockingFunctionTakesArguments<Function>{};
  }
}

template <class Function>
using BlockingReply = decltype(call_blocking(std::declval<Function&>(), std::stop_token{}));

template <class Function>
class BlockingFunctionOf final : public BlockingFunction {
 public:
  explicit BlockingFunctionOf(Function function) : function_(std::move(function)) {}

  Envelope call(const std::stop_token& stop) override {
    using Reply = BlockingReply<Function>;
    if constexpr (std::is_void_v<Reply>) {
      call_blocking(function_, stop);
      return Envelope::of(BlockKind::reply, message_type<Done>, Done{});
    } else {
      return Envelope::of(BlockKind::reply, local_type<Reply>, call_blocking(function_, stop));
    }
  }

 private:
  Function function_;
};

/// A constant expression cannot make a pointer, a reference or a union out of bytes.
template <class T>
concept MadeOfNumbers = requires {
  typename std::bool_constant<(
      static_cast<void>(std::bit_cast<T>(std::array<unsigned char, sizeof(T)>{})), true)>;
};

/// Whether the type shows that a lambda has captured a reference, which takes away its standard
/// layout, or nothing but a pointer such as `this`. Beside a string, neither shows.
template <class Function>
constexpr bool captures_reference() {
  if constexpr (std::is_class_v<Function> && std::is_trivially_copyable_v<Function>) {
    constexpr bool is_one_word =
        sizeof(Function) == sizeof(void*) && std::alignment_of_v<Function> == alignof(void*);
    if constexpr (is_one_word || !std::is_standard_layout_v<Function>) {
      return !MadeOfNumbers<Function>;
    }
  }
  return false;
}

/// The arguments of an Ask.
struct StartedCall {
  MessageSink* sink = nullptr;
  PendingRequests* requests = nullptr;
  base::ActorId request;
};
[[nodiscard]] StartedCall start_blocking(std::unique_ptr<BlockingFunction> function,
                                         base::Duration timeout);

}  // namespace detail

/// Runs a function that blocks on another thread, so that the handler can await it:
///
///   const auto status = co_await blocking([url = url_, body] { return post(url, body); }, 5s);
///
/// The call is an Ask: it leaves when the actor's messages do, and works with pipe() and gather().
/// The function takes a std::stop_token or nothing, and may return any type that can be moved.
///
/// The function must capture by value, and never `this`. Nothing interrupts it, so it outlives a
/// timeout, a cancel, its actor and its node. These only stop its token.
///
/// - refusal: the function has thrown a Refusal.
/// - may_have_run: it has thrown something else, or still ran at the timeout.
/// - not_run: the node's queue was full, or the call still waited at the timeout. It never runs.
///
/// Throws std::logic_error outside of an actor.
template <class Function>
[[nodiscard]] auto blocking(Function&& function, base::WaitTime timeout = ask_timeout_default) {
  using Plain = std::decay_t<Function>;
  using Reply = detail::BlockingReply<Plain>;
  if constexpr (detail::captures_reference<Plain>()) {
    (void)mistake::BlockingFunctionCapturesReference<Plain>{};
  }
  if constexpr (detail::IsTask<Reply>::value) {
    (void)mistake::BlockingFunctionIsCoroutine<Plain>{};
  }
  const detail::StartedCall call = detail::start_blocking(
      std::make_unique<detail::BlockingFunctionOf<Plain>>(std::forward<Function>(function)),
      timeout);
  return Ask<Reply>{call.sink, base::ActorId{}, call.requests, call.request};
}

}  // namespace troupe::actors

#pragma once

#include <coroutine>
#include <type_traits>
#include <utility>

namespace troupe::actors {

/// The result of a function that was called with a message in braces. GCC before 13 destroys such a
/// message twice if the same line awaits the result, so that line does not compile. Give the result
/// a name and await that. Everything else works as with `Awaitable`.
template <class Awaitable, class... Made>
class NamedToAwait : public Awaitable {
 public:
  template <class... Args>
  NamedToAwait(Args&&... args) : Awaitable(std::forward<Args>(args)...) {}

  auto operator co_await() & {
    if constexpr (requires(Awaitable & it) { it.operator co_await(); }) {
      return Awaitable::operator co_await();
    } else {
      return Awaiter{*this};
    }
  }
  // clang-format off
  void operator co_await() && = delete;  // GCC 12 would destroy the message or lambda twice. Write ask<Order>(fields…), or name the call in the line before: auto call = blocking(…); co_await call;
  // clang-format on

 private:
  struct Awaiter {
    Awaitable& it;
    [[nodiscard]] bool await_ready() { return it.await_ready(); }
    auto await_suspend(std::coroutine_handle<> waiting) { return it.await_suspend(waiting); }
    decltype(auto) await_resume() { return it.await_resume(); }
  };
};

namespace detail {

/// Whether this compiler may destroy an argument twice, if it was taken as Argument&&. True also
/// for arguments that were moved from a variable.
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
template <class Argument>
inline constexpr bool is_destroyed_twice =
    !std::is_reference_v<Argument> && std::is_aggregate_v<Argument> &&
    !std::is_trivially_destructible_v<Argument>;
template <class Awaitable, class... Made>
inline constexpr bool is_destroyed_twice<NamedToAwait<Awaitable, Made...>> = true;
#else
template <class>
inline constexpr bool is_destroyed_twice = false;
#endif

}  // namespace detail

/// The return type of a function that took these arguments, each as Argument&&.
template <class Awaitable, class... Arguments>
using AwaitGuard = std::conditional_t<(detail::is_destroyed_twice<Arguments> || ...),
                                      NamedToAwait<Awaitable, Arguments...>, Awaitable>;

}  // namespace troupe::actors

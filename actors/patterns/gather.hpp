#pragma once

#include <algorithm>
#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <stdexcept>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/ask.hpp"
#include "actors/coroutine/task.hpp"

namespace troupe::actors {

namespace detail {

/// Waits until one of several asks is ready.
struct AnyReady {
  std::span<OpenAsk* const> asks;
  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> waiting) {
    if (std::ranges::any_of(asks, &OpenAsk::is_ready)) {
      return Suspension::pause_if_due(waiting);
    }
    if (asks.size() == 1) {
      return asks.front()->suspend(waiting);
    }
    const Suspension suspension = Suspension::of_current_actor(waiting);
    for (OpenAsk* ask : asks) {
      ask->note_wait();
      ask->resume_when_ready(suspension);
    }
    return true;
  }
  void await_resume() const {}
};

template <class... Ts>
Task<std::tuple<AskResult<Ts>...>> gather_tuple(std::tuple<Ask<Ts>...> asks) {
  std::vector<OpenAsk*> open =
      std::apply([](auto&... ask) { return std::vector<OpenAsk*>{&ask...}; }, asks);
  for (OpenAsk* const& ask : open) {
    AnyReady ready{{&ask, 1}};
    co_await ready;
  }
  co_return std::apply([](auto&... ask) { return std::tuple<AskResult<Ts>...>{ask.take()...}; },
                       asks);
}

}  // namespace detail

/// Waits for all asks: `auto results = co_await gather(std::move(asks))` returns the results in the
/// order of the asks. It takes as long as the slowest one. Destroying the task cancels the asks.
/// All replies are in memory at once; use ask_all() to bound the open asks.
template <class T>
[[nodiscard]] Task<std::vector<AskResult<T>>> gather(std::vector<Ask<T>> asks) {
  std::vector<AskResult<T>> results;
  results.reserve(asks.size());
  for (Ask<T>& ask : asks) {
    results.push_back(co_await ask);
  }
  co_return results;
}

/// The same for asks with different replies: `auto [price, stock] = co_await gather(…, …)`.
template <class... Asks>
requires(std::is_base_of_v<OpenAsk, Asks>&&...)
    [[nodiscard]] Task<std::tuple<typename Asks::Result...>> gather(
        Asks&&... asks) {
  return detail::gather_tuple(std::tuple<Ask<typename Asks::Reply>...>{std::move(asks)...});
}

/// The result of first_of().
template <class T>
struct FirstReply {
  std::size_t index = 0;  ///< of the ask that ended first
  AskResult<T> result;
};

/// Waits for the first of several asks: `auto first = co_await first_of(std::move(asks))` returns
/// the first reply or refusal, and cancels the others. An error counts only if all asks have
/// failed. Throws std::invalid_argument if there are no asks.
template <class T>
[[nodiscard]] Task<FirstReply<T>> first_of(std::vector<Ask<T>> asks) {
  if (asks.empty()) {
    throw std::invalid_argument{"first_of() of no asks would wait for ever"};
  }
  std::vector<OpenAsk*> open;
  for (Ask<T>& ask : asks) {
    open.push_back(&ask);
  }
  for (;;) {
    detail::AnyReady any{open};
    co_await any;
    const auto next_ready = [&open] { return std::ranges::find_if(open, &OpenAsk::is_ready); };
    for (auto ready = next_ready(); ready != open.end(); ready = next_ready()) {
      const auto index = static_cast<std::size_t>(static_cast<Ask<T>*>(*ready) - asks.data());
      AskResult<T> result = asks[index].take();
      open.erase(ready);
      if (open.empty() || result.ok() || result.error().kind == AskError::Kind::refusal) {
        co_return FirstReply<T>{index, std::move(result)};
      }
    }
  }
}

struct AskAllOptions {
  base::Duration timeout = ask_timeout_default;
  /// How many asks are open at once.
  std::size_t at_once_max = 256;
};

/// Sends the same request to many actors, and returns the results in the order of the actors.
template <class A, class M>
[[nodiscard]] Task<std::vector<AskResult<ReplyOf<M>>>> ask_all(std::vector<ActorRef<A>> actors,
                                                               M message,
                                                               AskAllOptions options = {}) {
  std::vector<AskResult<ReplyOf<M>>> results;
  std::deque<Ask<ReplyOf<M>>> open;
  const std::size_t window = std::max<std::size_t>(options.at_once_max, 1);
  for (auto next = actors.begin(); results.size() < actors.size(); open.pop_front()) {
    for (; next != actors.end() && open.size() < window; ++next) {
      open.push_back(next->ask(M{message}, options.timeout));
    }
    Ask<ReplyOf<M>>& oldest = open.front();
    results.push_back(co_await oldest);
  }
  co_return results;
}

}  // namespace troupe::actors

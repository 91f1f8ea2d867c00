#pragma once

#include <asio/any_io_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/error.hpp>
#include <asio/execution.hpp>
#include <asio/query.hpp>
#include <asio/system_error.hpp>
#include <asio/system_executor.hpp>
#include <atomic>
#include <coroutine>
#include <exception>
#include <memory>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/coroutine/suspension.hpp"

namespace troupe::actors {

/// An Asio executor that runs functions in an actor, between its messages. The functions never run
/// at the same time as a handler, but may run while a coroutine handler waits. Use it with
/// `asio::bind_executor(executor, handler)` or `asio::post(executor, function)`.
///
/// Thread-safe; cheap to copy. It may outlive its actor and the actor system, and then drops its
/// functions. A crash of the actor drops them, too. Must not be used while the actor system is
/// being destroyed. The number of functions is not bounded here; they share the actor's turns with
/// messages.
class ActorExecutor {
 public:
  /// The executor of the actor that runs on this thread. Aborts outside of an actor.
  [[nodiscard]] static ActorExecutor of_current_actor() {
    ActorCell* cell = ActorCell::current();
    TROUPE_CHECK(cell != nullptr, "there is no actor here");
    ActorExecutor executor;
    executor.cell_ = cell;
    executor.actor_ = cell->id();
    executor.object_ = cell->object_number();
    return executor;
  }

  template <class Function>
  void execute(Function&& function) const {
    if (!cell_->exists()) {
      return;
    }
    const auto held = std::make_shared<std::decay_t<Function>>(std::forward<Function>(function));
    cell_->push_control(
        control_envelope(Control::call, actor_, Call{[cell = cell_, object = object_, held] {
                           if (cell->object_number() == object) {
                             std::move (*held)();
                           }
                         }}));
  }

  bool operator==(const ActorExecutor&) const = default;

  // The queries that Asio requires of an executor.
  [[nodiscard]] static constexpr asio::execution::blocking_t query(
      asio::execution::blocking_t) noexcept {
    return asio::execution::blocking_t{asio::execution::blocking.never};
  }
  [[nodiscard]] static asio::execution_context& query(asio::execution::context_t) noexcept {
    return asio::query(asio::system_executor{}, asio::execution::context);
  }

 private:
  ActorExecutor() = default;

  ActorCell* cell_ = nullptr;
  base::ActorId actor_;
  std::uint64_t object_ = 0;
};

/// A completion token for Asio operations in coroutine handlers. The handler continues in its
/// actor:
///   auto reading = asio::async_read(socket, asio::buffer(*bytes), use_troupe.keeping(bytes));
///   const auto [error, count] = co_await reading;
///
/// The result is that of the operation: nothing, one value, or a tuple. The operation begins when
/// it is awaited; if it cannot begin, co_await throws. If the io_context ends first, the operation
/// fails with operation_aborted: as its error code or, if it has none to return, as an
/// asio::system_error.
///
/// The operation continues when the actor ends. So its I/O object and its memory must live as long
/// as the operation: keeping() holds them. No operation may complete while the actor system is
/// being destroyed; afterwards it may.
class UseTroupe {
 public:
  [[nodiscard]] UseTroupe keeping(std::shared_ptr<const void> object) const {
    UseTroupe token;
    token.kept_ = std::move(object);
    return token;
  }
  [[nodiscard]] const std::shared_ptr<const void>& kept() const { return kept_; }

 private:
  std::shared_ptr<const void> kept_;
};
inline const UseTroupe use_troupe{};

namespace detail {

template <class... Args>
struct AsioResult {
  std::optional<std::tuple<std::decay_t<Args>...>> values;
  Suspension waiting;
  /// Cleared when the operation completes or the coroutine ends. After that, there may be no actor
  /// system.
  std::atomic<bool> is_awaited{true};
};

/// The result of an operation that never completes. Empty if a value has no default constructor.
template <class... Values>
std::optional<std::tuple<Values...>> aborted_values() {
  if constexpr ((std::is_default_constructible_v<Values> && ...)) {
    std::optional<std::tuple<Values...>> values{std::in_place};
    if constexpr (sizeof...(Values) > 0) {
      auto& first = std::get<0>(*values);
      using First = std::remove_reference_t<decltype(first)>;
      if constexpr (std::is_same_v<First, asio::error_code>) {
        first = asio::error::operation_aborted;
      } else if constexpr (std::is_same_v<First, std::exception_ptr>) {
        first = std::make_exception_ptr(asio::system_error{asio::error::operation_aborted});
      }
    }
    return values;
  } else {
    return std::nullopt;
  }
}

/// Completes the operation when Asio destroys the handler without calling it.
template <class... Args>
struct AsioCompletion {
  std::shared_ptr<AsioResult<Args...>> result;
  std::shared_ptr<const void> kept;

  AsioCompletion(std::shared_ptr<AsioResult<Args...>> to, std::shared_ptr<const void> keep)
      : result(std::move(to)), kept(std::move(keep)) {}
  AsioCompletion(const AsioCompletion&) = delete;
  AsioCompletion& operator=(const AsioCompletion&) = delete;
  ~AsioCompletion() {
    if (!result->values) {
      result->values = aborted_values<std::decay_t<Args>...>();
    }
    kept.reset();
    if (result->is_awaited.exchange(false, std::memory_order_acq_rel)) {
      result->waiting.resume();
    }
  }
};

template <class... Args>
struct AsioHandler {
  std::shared_ptr<AsioCompletion<Args...>> completion;

  void operator()(Args... args) {
    completion->result->values.emplace(std::move(args)...);
    completion.reset();
  }
};

/// An operation that begins when it is awaited. Await it once, in an actor.
template <class Launch, class... Args>
class [[nodiscard]] AsioOperation {
 public:
  AsioOperation(Launch launch, std::shared_ptr<const void> kept)
      : launch_(std::move(launch)), kept_(std::move(kept)) {}
  AsioOperation(AsioOperation&&) noexcept = default;
  AsioOperation& operator=(AsioOperation&&) = delete;
  ~AsioOperation() {
    if (result_) {
      result_->is_awaited.store(false, std::memory_order_release);
    }
  }

  [[nodiscard]] bool await_ready() const { return false; }
  void await_suspend(std::coroutine_handle<> waiting) {
    result_ = std::make_shared<AsioResult<Args...>>();
    result_->waiting = Suspension::of_current_actor(waiting);
    try {
      launch_(AsioHandler<Args...>{
          std::make_shared<AsioCompletion<Args...>>(result_, std::move(kept_))});
    } catch (...) {
      failure_ = std::current_exception();  // the destroyed handler wakes the coroutine
    }
  }
  [[nodiscard]] auto await_resume() {
    if (failure_) {
      std::rethrow_exception(failure_);
    }
    if (!result_->values) {
      throw asio::system_error{asio::error::operation_aborted};
    }
    auto values = std::move(*result_->values);
    if constexpr (sizeof...(Args) == 1) {
      return std::get<0>(std::move(values));
    } else if constexpr (sizeof...(Args) > 1) {
      return values;
    }
  }

 private:
  Launch launch_;
  std::shared_ptr<const void> kept_;
  std::shared_ptr<AsioResult<Args...>> result_;
  std::exception_ptr failure_;
};

}  // namespace detail

}  // namespace troupe::actors

template <class... Args>
class asio::async_result<troupe::actors::UseTroupe, void(Args...)> {
 public:
  template <class Initiation, class... InitArgs>
  static auto initiate(Initiation&& initiation, const troupe::actors::UseTroupe& token,
                       InitArgs&&... init_args) {
    auto launch = [initiation = std::decay_t<Initiation>(std::forward<Initiation>(initiation)),
                   arguments = std::make_tuple(std::forward<InitArgs>(init_args)...)](
                      troupe::actors::detail::AsioHandler<Args...> handler) mutable {
      std::apply(
          [&](auto&... argument) {
            std::move(initiation)(std::move(handler), std::move(argument)...);
          },
          arguments);
    };
    return troupe::actors::detail::AsioOperation<decltype(launch), Args...>{std::move(launch),
                                                                            token.kept()};
  }
};

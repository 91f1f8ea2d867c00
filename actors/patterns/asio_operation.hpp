#pragma once

// What Asio and Boost.Asio share. It includes neither. The parameter `Library` names the types and
// functions of one of them; see asio_executor.hpp and asio_boost.hpp.

#include <atomic>
#include <coroutine>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/coroutine/suspension.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// An Asio executor that runs functions in an actor, between its messages. The functions never run
/// at the same time as a handler. They may run while a coroutine handler waits, unless the class
/// has TROUPE_STATE and is not reentrant. Use it with `asio::bind_executor(executor, handler)` or
/// `asio::post(executor, function)`.
///
/// Thread-safe; cheap to copy. It may outlive its actor and the actor system, and then drops its
/// functions. A crash of the actor drops them, too. Must not be used while the actor system is
/// being destroyed. The number of functions is not bounded here; they share the actor's turns with
/// messages.
template <class Library>
class BasicActorExecutor {
 public:
  /// The executor of the actor that runs on this thread. Throws std::logic_error outside of an
  /// actor.
  [[nodiscard]] static BasicActorExecutor of_current_actor() {
    ActorCell* cell = ActorCell::current();
    if (cell == nullptr) {
      throw std::logic_error{
          "no actor runs on this thread: get its executor in one of its handlers"};
    }
    BasicActorExecutor executor;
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
                           cell->give_notice([cell, object, held] {
                             if (cell->object_number() == object) {
                               std::move (*held)();
                             }
                           });
                         }}));
  }

  bool operator==(const BasicActorExecutor&) const = default;

  // The queries that Asio requires of an executor.
  [[nodiscard]] static constexpr typename Library::Blocking query(
      typename Library::Blocking) noexcept {
    return typename Library::Blocking::never_t{};
  }
  [[nodiscard]] static auto& query(typename Library::Context) noexcept {
    return Library::system_context();
  }

 private:
  BasicActorExecutor() = default;

  ActorCell* cell_ = nullptr;
  base::ActorId actor_;
  std::uint64_t object_ = 0;
};

template <class Executor>
class UseTroupeOn;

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
  /// Each call adds an object.
  [[nodiscard]] UseTroupe keeping(std::shared_ptr<const void> object) const {
    using Both = std::pair<std::shared_ptr<const void>, std::shared_ptr<const void>>;
    UseTroupe token;
    token.kept_ = kept_ ? std::make_shared<Both>(kept_, std::move(object)) : std::move(object);
    return token;
  }
  /// The operation begins on this executor, not in the handler. For an I/O object that only its
  /// strand may use. If the actor ends before that, the operation does not begin.
  template <class Executor>
  [[nodiscard]] UseTroupeOn<Executor> on(Executor executor) const {
    return {*this, std::move(executor)};
  }
  [[nodiscard]] const std::shared_ptr<const void>& kept() const { return kept_; }

 private:
  std::shared_ptr<const void> kept_;
};
inline const UseTroupe use_troupe{};

/// The result of UseTroupe::on().
template <class Executor>
class UseTroupeOn {
 public:
  UseTroupeOn(UseTroupe token, Executor executor)
      : token_(std::move(token)), executor_(std::move(executor)) {}

  [[nodiscard]] UseTroupeOn keeping(std::shared_ptr<const void> object) const {
    return token_.keeping(std::move(object)).on(executor_);
  }
  [[nodiscard]] const std::shared_ptr<const void>& kept() const { return token_.kept(); }
  [[nodiscard]] const Executor& executor() const { return executor_; }

 private:
  UseTroupe token_;
  Executor executor_;
};

namespace detail {

template <class... Args>
struct AsioResult {
  std::optional<std::tuple<std::decay_t<Args>...>> values;
  std::exception_ptr failure;  ///< the operation could not begin
  Suspension waiting;
  /// Held while the operation begins, so that its coroutine is not destroyed meanwhile.
  base::Mutex beginning;
  /// Cleared when the operation completes or the coroutine ends. After that, there may be no actor
  /// system.
  std::atomic<bool> is_awaited{true};
};

/// The result of an operation that never completes. Empty if a value has no default constructor.
template <class Library, class... Values>
std::optional<std::tuple<Values...>> aborted_values() {
  if constexpr ((std::is_default_constructible_v<Values> && ...)) {
    std::optional<std::tuple<Values...>> values{std::in_place};
    if constexpr (sizeof...(Values) > 0) {
      auto& first = std::get<0>(*values);
      using First = std::remove_reference_t<decltype(first)>;
      if constexpr (std::is_same_v<First, typename Library::ErrorCode>) {
        first = Library::aborted();
      } else if constexpr (std::is_same_v<First, std::exception_ptr>) {
        first = std::make_exception_ptr(typename Library::SystemError{Library::aborted()});
      }
    }
    return values;
  } else {
    return std::nullopt;
  }
}

/// Completes the operation when Asio destroys the handler without calling it.
template <class Library, class... Args>
struct AsioCompletion {
  std::shared_ptr<AsioResult<Args...>> result;
  std::shared_ptr<const void> kept;

  ~AsioCompletion() {
    if (!result->values) {
      result->values = aborted_values<Library, std::decay_t<Args>...>();
    }
    kept.reset();
    if (result->is_awaited.exchange(false, std::memory_order_acq_rel)) {
      result->waiting.resume();
    }
  }
};

template <class Library, class... Args>
struct AsioHandler {
  std::shared_ptr<AsioCompletion<Library, Args...>> completion;

  void operator()(Args... args) {
    completion->result->values.emplace(std::move(args)...);
    completion.reset();
  }
};

/// In the place of an executor: the operation begins in the handler.
struct InHandler {};

/// Begins an operation. The coroutine continues when the last owner lets go of the completion.
template <class Library, class... Args>
using AsioStart = std::function<void(std::shared_ptr<AsioCompletion<Library, Args...>>)>;

/// An operation that begins when it is awaited. Await it once, in an actor.
template <class Library, class... Args>
class [[nodiscard]] AsioOperation {
 public:
  AsioOperation(AsioStart<Library, Args...> start, std::shared_ptr<const void> kept)
      : start_(std::move(start)), kept_(std::move(kept)) {}
  AsioOperation(AsioOperation&&) noexcept = default;
  AsioOperation& operator=(AsioOperation&&) = delete;
  ~AsioOperation() {
    if (result_) {
      const base::MutexLock lock{result_->beginning};
      result_->is_awaited.store(false, std::memory_order_release);
    }
  }

  [[nodiscard]] bool await_ready() const { return false; }
  void await_suspend(std::coroutine_handle<> waiting) {
    result_ = std::make_shared<AsioResult<Args...>>();
    result_->waiting = Suspension::of_current_actor(waiting);
    auto completion = std::make_shared<AsioCompletion<Library, Args...>>(result_, std::move(kept_));
    try {
      start_(std::move(completion));
    } catch (...) {
      // The executor has refused. The destroyed completion wakes the coroutine, so a throw from
      // here would continue it twice.
      result_->failure = std::current_exception();
    }
  }
  [[nodiscard]] auto await_resume() {
    if (result_->failure) {
      std::rethrow_exception(result_->failure);
    }
    if (!result_->values) {
      throw typename Library::SystemError{Library::aborted()};
    }
    auto values = std::move(*result_->values);
    if constexpr (sizeof...(Args) == 1) {
      return std::get<0>(std::move(values));
    } else if constexpr (sizeof...(Args) > 1) {
      return values;
    }
  }

 private:
  AsioStart<Library, Args...> start_;
  std::shared_ptr<const void> kept_;
  std::shared_ptr<AsioResult<Args...>> result_;
};

/// The body of a library's async_result for Troupe's tokens.
template <class Library, class... Args>
class AsioInitiator {
 public:
  /// Some functions declare their result by this name, such as those of Beast's ssl_stream. So the
  /// type of an operation depends only on its signature.
  using return_type = AsioOperation<Library, Args...>;  // NOLINT(readability-identifier-naming)

  template <class Initiation, class Token, class... InitArgs>
  static return_type initiate(Initiation&& initiation, const Token& token,
                              InitArgs&&... init_args) {
    auto executor = executor_of(token, initiation, init_args...);
    auto launch = [start = std::decay_t<Initiation>(std::forward<Initiation>(initiation)),
                   arguments = std::make_tuple(std::forward<InitArgs>(init_args)...)](
                      AsioHandler<Library, Args...> handler) mutable {
      std::apply(
          [&](auto&... argument) { std::move(start)(std::move(handler), std::move(argument)...); },
          arguments);
    };
    // Shared, because it may only be movable.
    auto shared = std::make_shared<decltype(launch)>(std::move(launch));
    auto start = [=, shared = std::move(shared)](const Completion& completion) mutable {
      if constexpr (std::is_same_v<decltype(executor), InHandler>) {
        begin(*shared, completion);
      } else {
        Library::post(executor,
                      [held = completion, moved = std::move(shared)] { begin(*moved, held); });
      }
    };
    return {std::move(start), token.kept()};
  }

 private:
  using Completion = std::shared_ptr<AsioCompletion<Library, Args...>>;

  template <class Launch>
  static void begin(Launch& launch, const Completion& completion) {
    AsioResult<Args...>& result = *completion->result;
    const base::MutexLock lock{result.beginning};
    if (!result.is_awaited.load(std::memory_order_acquire)) {
      return;  // the I/O object may have ended with the actor
    }
    try {
      launch(AsioHandler<Library, Args...>{completion});
    } catch (...) {
      result.failure = std::current_exception();
    }
  }

  template <class Token, class... Operation>
  static auto executor_of(const Token& token, const Operation&... operation) {
    if constexpr (requires { token.executor(); }) {
      return token.executor();
    } else if constexpr (requires { Library::executor_of(operation...); }) {
      return Library::executor_of(operation...);
    } else {
      return InHandler{};
    }
  }
};

}  // namespace detail

}  // namespace troupe::actors

#pragma once

// A file of its own, because <future> is slow to compile.

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <utility>

#include "actors/ask.hpp"

// The standard offers no future that runs code when it is waited for, and also becomes ready by
// itself. A deferred one would never tell wait_for() that it is ready. So this file uses the shared
// state of libstdc++, which is part of its ABI. Only a simulation makes such a future.
#ifdef __GLIBCXX__

namespace troupe::actors::detail {
template <class T>
struct FutureOfState;
}

/// Each packaged_task is a friend of std::future, and so may make one from a state.
template <class T>
// NOLINTNEXTLINE(bugprone-std-namespace-modification): it is for a type of this library
class std::packaged_task<troupe::actors::detail::FutureOfState<T>> {
 public:
  static std::future<T> make(const std::shared_ptr<std::__future_base::_State_base>& state) {
    return std::future<T>{state};
  }
};

namespace troupe::actors::detail {

/// A promise whose future calls `drive` at the start of get() and wait(). Make it by make_shared.
template <class T>
class DrivingPromise final : public std::__future_base::_State_base,
                             public std::enable_shared_from_this<DrivingPromise<T>> {
 public:
  using Drive = std::function<void(DrivingPromise&)>;
  explicit DrivingPromise(Drive drive) : drive_(std::move(drive)) {}

  [[nodiscard]] std::future<T> future() {
    return std::packaged_task<FutureOfState<T>>::make(this->shared_from_this());
  }
  [[nodiscard]] bool is_kept() const { return is_kept_; }
  /// Only the first call counts. Thread-safe.
  void keep(T value) {
    if (!is_kept_.exchange(true)) {
      using Base = std::__future_base;
      Base::_Ptr<Base::_Result<T>> result{new Base::_Result<T>};
      result->_M_set(std::move(value));
      _M_set_result([&] { return Base::_Ptr<Base::_Result_base>{std::move(result)}; });
    }
  }

 private:
  void _M_complete_async() override {
    if (!is_kept_) {
      drive_(*this);
    }
  }

  const Drive drive_;
  std::atomic<bool> is_kept_{false};
};

}  // namespace troupe::actors::detail

#endif

namespace troupe::actors {

namespace detail {

/// Sets the future's value. If it is destroyed before, the actor system has ended, and so does the
/// ask.
template <class Result>
struct AskPromise {
  std::promise<Result> promise;
  bool is_kept = false;

  ~AskPromise() {
    if (!is_kept) {
      promise.set_value(end_of_system());
    }
  }
};

}  // namespace detail

template <class T>
auto Ask<T>::to_future() {
#ifdef __GLIBCXX__
  if (SimulatedWait drive = simulated_wait()) [[unlikely]] {
    using Promise = detail::DrivingPromise<Result>;
    const auto driving = std::make_shared<Promise>([drive = std::move(drive)](Promise& own) {
      if (auto error = drive("to_future().get()", [&own] { return own.is_kept(); })) {
        own.keep(std::move(*error));
      }
    });
    // The end of the actor system destroys the callback without a call.
    const std::shared_ptr<Promise> held{
        driving.get(), [driving](Promise*) { driving->keep(detail::end_of_system()); }};
    then([held](Result result) { held->keep(std::move(result)); });
    return driving->future();
  }
#endif
  const auto shared = std::make_shared<detail::AskPromise<Result>>();
  std::future<Result> future = shared->promise.get_future();
  then([shared](Result result) {
    shared->is_kept = true;
    shared->promise.set_value(std::move(result));
  });
  return future;
}

}  // namespace troupe::actors

#pragma once

// A file of its own, because <future> is slow to compile.

#include <future>
#include <memory>
#include <utility>

#include "actors/ask.hpp"
#include "actors/patterns/driving_promise.hpp"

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

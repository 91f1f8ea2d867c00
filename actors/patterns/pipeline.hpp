#pragma once

#include <algorithm>
#include <atomic>
#include <concepts>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/coroutine/channel.hpp"
#include "base/errors.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

struct StageOptions {
  std::string name = "stage";
  /// How many actors share the stage's work. Each has its own copy of the function. The source and
  /// the sink have one worker.
  std::uint32_t workers = 1;
  /// Whether several workers pass on their results in the order of the values. If so, a slow value
  /// delays those behind it.
  bool keeps_order = true;
  /// How many results may wait for the next stage. With 0, each worker waits until the next stage
  /// takes its result. Not used by the sink.
  std::uint32_t buffer = 16;
  Scheduler* scheduler = nullptr;  ///< null: the system's scheduler
};

struct PipelineEnd {
  std::uint64_t count = 0;  ///< how many values the sink handled
  std::string error;        ///< the first failure of a stage; empty if all values were handled

  [[nodiscard]] bool ok() const { return error.empty(); }
};

namespace detail {

/// The state that a PipelineRun shares with its stages. Thread-safe.
class PipelineState {
 public:
  /// Closes all channels, which ends all stages. Only the first error is kept.
  void fail(std::string error);
  /// Calls it at once if the pipeline has failed.
  void on_failure(std::function<void()> close);
  [[nodiscard]] bool is_failed() const { return is_failed_.load(std::memory_order_acquire); }
  [[nodiscard]] std::string error() const;

  /// Leads to the system of the stages while that exists. Set before any of them starts.
  const PendingRequests* requests = nullptr;
  bool has_own_schedulers = false;  ///< of some stage, which no simulation runs

 private:
  std::atomic<bool> is_failed_{false};
  mutable base::Mutex mutex_;
  std::string error_ TROUPE_GUARDED_BY(mutex_);
  std::vector<std::function<void()>> closers_ TROUPE_GUARDED_BY(mutex_);
};

/// Reports the end of the pipeline when it is destroyed. All stages share it, and each lets go of it
/// after its function. So nothing that a function has captured is in use after wait().
struct PipelineReport {
  explicit PipelineReport(std::shared_ptr<PipelineState> pipeline) : state(std::move(pipeline)) {}
  PipelineReport(const PipelineReport&) = delete;
  PipelineReport& operator=(const PipelineReport&) = delete;
  ~PipelineReport();

  const std::shared_ptr<PipelineState> state;
  Channel<PipelineEnd> end{1};
  std::atomic<std::uint64_t> count{0};
};

/// A channel between workers. One that waits for it has no work, and the one before it holds a drain.
template <class T>
Channel<T> stage_channel(std::size_t capacity) {
  return Channel<T>{capacity, {.holds_drain = false}};
}

/// T, or U if T is Wrapper<U>.
template <class T, template <class> class Wrapper>
struct Unwrapped {
  using Value = T;
};
template <class U, template <class> class Wrapper>
struct Unwrapped<Wrapper<U>, Wrapper> {
  using Value = U;
};
/// The type of a stage's results, without Task and std::optional.
template <class F, class... In>
using StageValue =
    typename Unwrapped<typename Unwrapped<std::invoke_result_t<F&, In...>, Task>::Value,
                       std::optional>::Value;

/// Calls a stage's function, which may be a coroutine.
template <class F, class... In>
Task<typename Unwrapped<std::invoke_result_t<F&, In...>, Task>::Value> call_stage(F& function,
                                                                                  In... in) {
  using Returned = std::invoke_result_t<F&, In...>;
  if constexpr (IsTask<Returned>::value) {
    Returned task = function(std::move(in)...);
    auto value = co_await std::move(task);
    co_return value;
  } else {
    co_return function(std::move(in)...);
  }
}

template <class T>
concept IsAwaitable =
    requires(T& it) { it.await_ready(); } || requires(T& it) { it.operator co_await(); };

[[noreturn]] void throw_loss(const std::string& why);

/// Throws if the result of a sink says that its value has not arrived.
template <class Result>
void throw_if_lost(const Result& result) {
  if constexpr (std::is_same_v<Result, base::Outcome>) {
    if (result != base::Outcome::accepted) {
      throw_loss("its send has ended as " + std::string{base::to_string(result)});
    }
  } else if constexpr (std::is_same_v<Result, bool>) {  // as from try_send()
    if (!result) {
      throw_loss("it has returned false");
    }
  } else if constexpr (IsResult<Result>::value && requires { std::string{result.error().text()}; }) {
    if (!result.ok()) {
      throw_loss(std::string{result.error().text()});
    }
  }
}

/// Calls a sink's function, and awaits what it returns if that can be awaited.
template <class F, class T>
Task<> call_sink(F& function, T value) {
  using Returned = std::invoke_result_t<F&, T>;
  if constexpr (std::is_void_v<Returned>) {
    function(std::move(value));
  } else if constexpr (!IsAwaitable<Returned>) {
    throw_if_lost(function(std::move(value)));
  } else {
    Returned awaited = function(std::move(value));
    if constexpr (requires { { awaited.await_resume() } -> std::same_as<void>; } ||
                  requires { { awaited.operator co_await().await_resume() } -> std::same_as<void>; }) {
      co_await awaited;
    } else {
      const auto result = co_await awaited;
      if constexpr (requires { Returned::troupe_outcome_of(result); }) {
        throw_if_lost(Returned::troupe_outcome_of(result));
      } else {
        throw_if_lost(result);
      }
    }
  }
  co_return;
}

/// The state that the workers of one stage share. The source and the sink are stages too.
struct Stage {
  [[nodiscard]] bool is_failed() const { return report->state->is_failed(); }
  /// When its last worker has ended, or the pipeline has failed.
  void close() const;

  std::shared_ptr<PipelineReport> report;  ///< the first member, so that it outlives `work`
  StageOptions options;
  /// Makes the task of one worker. Owns the program's function.
  std::function<Task<>(Stage&)> work;
  std::function<void()> close_channel;
  std::atomic<std::uint32_t> running = options.workers;
  /// Holds the number of the next value. The worker that has it may take that value.
  Channel<std::uint64_t> next_number = stage_channel<std::uint64_t>(1);
  /// Passes the permission to send on, from one value to the next. Indexed by the value's number
  /// modulo the number of workers, because each worker has at most one value. Empty unless several
  /// workers keep the order.
  std::vector<Channel<bool>> turns{};
  // For the error of the pipeline.
  std::string who = options.name;
  std::string stop_error = options.name + ": it was stopped";
};

/// Calls the source's function until it returns nothing.
template <class T, class F>
Task<> run_source(Stage& stage, F& function, Channel<T> out) {
  // Its next value would be dropped, and it may wait for that value for ever.
  stage.report->state->on_failure(
      [source = ActorCell::current()->ref()] { SystemCore::stop(source); });
  for (bool goes_on = true; goes_on && !stage.is_failed();) {
    std::optional<T> value = co_await call_stage(function);
    if (!value) {
      break;
    }
    goes_on = co_await out.send(std::move(*value));
  }
}

/// Handles values until the channel before the stage is closed and empty.
template <class In, class Out, class F>
Task<> run_stage(Stage& stage, F function, Channel<In> in, Channel<Out> out) {
  for (bool goes_on = true; goes_on && !stage.is_failed();) {
    std::optional<In> value = co_await in.receive();
    if (!value) {
      break;
    }
    std::optional<Out> result = co_await call_stage(function, std::move(*value));
    if (result) {
      goes_on = co_await out.send(std::move(*result));
    }
  }
}

/// The same for one of several workers that keep the order.
template <class In, class Out, class F>
Task<> run_ordered_stage(Stage& stage, F function, Channel<In> in, Channel<Out> out) {
  for (bool goes_on = true; goes_on && !stage.is_failed();) {
    const std::optional<std::uint64_t> number = co_await stage.next_number.receive();
    if (!number) {
      break;
    }
    std::optional<In> value = co_await in.receive();
    if (!value) {
      stage.next_number.close();
      break;
    }
    (void)stage.next_number.try_send(*number + 1);
    std::optional<Out> result = co_await call_stage(function, std::move(*value));
    auto waiting = stage.turns[*number % stage.options.workers].receive();
    const std::optional<bool> turn = co_await waiting;
    if (!turn) {
      break;
    }
    if (result) {
      goes_on = co_await out.send(std::move(*result));
    }
    (void)stage.turns[(*number + 1) % stage.options.workers].try_send(true);
  }
}

template <class T, class F>
Task<> run_sink(Stage& stage, F& function, Channel<T> in) {
  while (!stage.is_failed()) {
    std::optional<T> value = co_await in.receive();
    if (!value) {
      break;
    }
    co_await call_sink(function, std::move(*value));
    stage.report->count.fetch_add(1, std::memory_order_relaxed);
  }
}

/// The stages of a pipeline that has not started yet.
struct PipelinePlan {
  ActorSystem* system = nullptr;
  ActorCell* parent = nullptr;  ///< the parent of all stages; null for none
  std::shared_ptr<PipelineState> state = std::make_shared<PipelineState>();
  std::shared_ptr<PipelineReport> report = std::make_shared<PipelineReport>(state);
  std::vector<std::shared_ptr<Stage>> stages;  ///< from the source on

  Stage& add(StageOptions options, std::function<Task<>(Stage&)> work,
             std::function<void()> close_channel);
  /// Throws std::logic_error if the plan was moved from, or started.
  void check_unused() const;
  /// Starts the stages, the sink first, and lets go of them. If one cannot start, the others end.
  [[nodiscard]] base::Result<void> start();
};

}  // namespace detail

/// A running pipeline. A handle; thread-safe. Destroying it does not stop the pipeline.
class PipelineRun {
 public:
  PipelineRun(std::shared_ptr<detail::PipelineState> state, Channel<PipelineEnd> end)
      : state_(std::move(state)), end_(std::move(end)) {}
  /// A move copies the handle.
  PipelineRun(const PipelineRun&) = default;
  PipelineRun& operator=(const PipelineRun&) = default;

  /// `co_await run.end()` returns a std::optional<PipelineEnd>, once all stages have ended and their
  /// functions are destroyed. Only the first call gets a value.
  [[nodiscard]] auto end() const { return end_.receive(); }
  /// The same for plain threads. Blocks; see Channel::receive_blocking().
  [[nodiscard]] PipelineEnd wait() const;
  /// Ends the source, and each other stage after its current value. Values between the stages are dropped.
  void cancel() const { state_->fail("it was cancelled"); }

 private:
  std::shared_ptr<detail::PipelineState> state_;
  Channel<PipelineEnd> end_;
};

/// Describes a pipeline: a source, stages and a sink. into() starts it. Used by one thread, once.
///
/// Each stage runs in actors of its own, with a bounded channel to the next stage. A full channel
/// makes the stage before it wait, and so the slowest stage sets the pace. At most `buffer` values
/// wait between two stages, and each worker holds at most two.
///
/// Values may have any movable type. Functions may be coroutines:
///
/// - The source takes nothing and returns std::optional<T>, which is empty at the end.
/// - A stage takes a value and returns a result, or a std::optional to drop some values.
/// - An exception in any function ends the whole pipeline.
template <class T>
class Pipeline {
 public:
  Pipeline(detail::PipelinePlan plan, Channel<T> out)
      : plan_(std::move(plan)), out_(std::move(out)) {}

  template <class F>
  [[nodiscard]] auto then(F function, StageOptions options = {}) && {
    using Out = detail::StageValue<F, T>;
    plan_.check_unused();
    options.workers = std::max(options.workers, 1U);
    const Channel<Out> next = detail::stage_channel<Out>(options.buffer);
    auto work = [shared = std::make_shared<F>(std::move(function)), in = out_,
                 next](detail::Stage& stage) {
      return stage.turns.empty() ? detail::run_stage(stage, *shared, in, next)
                                 : detail::run_ordered_stage(stage, *shared, in, next);
    };
    plan_.add(std::move(options), std::move(work), [next] { next.close(); });
    return Pipeline<Out>{std::move(plan_), next};
  }

  /// Adds the sink and starts the pipeline. Fails like ActorSystem::spawn(), and with
  /// invalid_argument if the options ask for several workers.
  ///
  /// `function` takes a value. If it returns something to await, such as a Task, a send or an ask,
  /// the sink awaits it. An error, or an outcome other than `accepted`, ends the pipeline like an
  /// exception. A sink that may lose values returns void.
  template <class F>
  [[nodiscard]] base::Result<PipelineRun> into(F function,
                                               StageOptions options = {.name = "sink"}) && {
    plan_.check_unused();
    const Channel<PipelineEnd> end = plan_.report->end;
    if (options.workers > 1) {
      return base::Error{base::Errc::invalid_argument,
 "a sink has one worker: remove its .workers, and do parallel work in then()"};
    }
    options.workers = 1;
    auto work = [shared = std::make_shared<F>(std::move(function)),
                 in = out_](detail::Stage& stage) { return detail::run_sink(stage, *shared, in); };
    detail::Stage& sink =
        plan_.add(std::move(options), std::move(work), [in = out_] { in.close(); });
    sink.who = "the sink";
    sink.stop_error = "the sink was stopped";
    TROUPE_RETURN_IF_ERROR(plan_.start());
    return PipelineRun{plan_.state, end};
  }

 private:
  detail::PipelinePlan plan_;
  Channel<T> out_;
};

namespace detail {

template <class F>
[[nodiscard]] auto pipeline_from(PipelinePlan plan, F source, StageOptions options) {
  using T = StageValue<F>;
  options.workers = 1;
  const Channel<T> out = stage_channel<T>(options.buffer);
  auto work = [shared = std::make_shared<F>(std::move(source)), out](Stage& stage) {
    return run_source(stage, *shared, out);
  };
  plan.add(std::move(options), std::move(work), [out] { out.close(); });
  return Pipeline<T>{std::move(plan), out};
}
template <class T>
[[nodiscard]] Pipeline<T> pipeline_from(PipelinePlan plan, Channel<T> source) {
  plan.state->on_failure([source] { source.close(); });
  // The handler that awaits the end of an idle pipeline has no more work than its stages.
  plan.report->end = Channel<PipelineEnd>{1, {.holds_drain = source.options().holds_drain}};
  return {std::move(plan), std::move(source)};
}
/// Makes an empty plan whose actors have no parent, or this one.
[[nodiscard]] PipelinePlan plan_in(ActorSystem& system);
[[nodiscard]] PipelinePlan plan_in(Actor& parent);

}  // namespace detail

/// Begins a pipeline with a function that returns std::optional<T>, or a Task of it; empty ends the
/// pipeline. `parent` is an ActorSystem or an actor (`*this`). The pipeline ends with that actor,
/// which must call this function and into() in the same turn.
template <class Parent, class F>
[[nodiscard]] auto pipeline_from(Parent& parent, F source,
                                 StageOptions options = {.name = "source"}) {
  return detail::pipeline_from(detail::plan_in(parent), std::move(source), std::move(options));
}
/// Begins a pipeline with the values of a channel, until the channel is closed.
template <class Parent, class T>
[[nodiscard]] Pipeline<T> pipeline_from(Parent& parent, Channel<T> source) {
  return detail::pipeline_from(detail::plan_in(parent), std::move(source));
}

}  // namespace troupe::actors

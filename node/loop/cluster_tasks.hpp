#pragma once

#include <coroutine>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "actors/activation.hpp"
#include "actors/actor_system.hpp"
#include "actors/coroutine/task.hpp"
#include "node/loop/cluster_loop.hpp"

namespace troupe::node {

using actors::Task;
class ClusterTasks;

/// Something that happens once, and for which one coroutine of the cluster thread waits.
///
/// Owned by the cluster thread. Only its tokens may go to other threads.
class Signal {
 public:
  explicit Signal(ClusterTasks& tasks);

  /// The signal is raised when the last copy of the token is destroyed, on any thread. So a token
  /// awaits all functions that have captured it, also those that are dropped and never run.
  [[nodiscard]] std::shared_ptr<void> token() const;
  /// Resumes the waiting coroutine before it returns.
  void raise() const { resume(state_, true); }
  [[nodiscard]] bool is_raised() const { return state_->is_raised; }
  /// Returns false if the deadline comes first.
  Task<bool> wait(base::TimePoint deadline = base::time_never) const;

 private:
  struct State {
    std::weak_ptr<void> generation;  ///< expires with ClusterTasks::cancel_all()
    std::coroutine_handle<> waiting{};
    bool is_raised = false;
  };
  static void resume(const std::weak_ptr<State>& weak, bool is_raised);

  ClusterTasks* tasks_;
  std::shared_ptr<State> state_;
};

/// Runs coroutines on the cluster thread, and owns them.
///
/// Owned by the cluster thread. The coroutines must not throw. Their parameters are values, because
/// they outlive the call.
class ClusterTasks {
 public:
  ClusterTasks(ClusterLoop& loop, actors::ActorSystem& system) : loop_(loop), system_(system) {}

  /// Runs the task until it first waits.
  void spawn(Task<> task);
  /// None of the tasks is resumed again. They are destroyed soon, so one of them may call this.
  void cancel_all();

  /// Thread-safe. See ClusterLoop::post().
  void post(ClusterLoop::Function work) { loop_.post(std::move(work)); }
  /// Lets the work go first that is queued now.
  Task<> yield();
  Task<> delay(base::Duration time);
  /// For a condition whose change nobody reports. Returns false if the deadline comes first.
  Task<bool> until(std::function<bool()> condition, base::TimePoint deadline = base::time_never);
  /// Calls the function in the actor's turn. The result is empty if the actor has ended.
  template <class Function, class Result = std::invoke_result_t<Function, actors::Activation>>
  Task<std::optional<Result>> in_turn(base::ActorId actor, Function function) {
    const Signal has_run{*this};
    const auto result = std::make_shared<std::optional<Result>>();
    system_.run_in_turn(actor, [result, function = std::move(function), token = has_run.token()] {
      *result = function(actors::Activation::current());
    });
    co_await has_run.wait();
    co_return std::move(*result);
  }
  /// Calls a function whose last parameter is a callback for any thread, such as one of a store.
  /// Returns what the callback gets.
  template <class Value, class Function, class... Arguments>
  Task<base::Result<Value>> ask(Function function, Arguments... arguments) {
    const Signal has_come{*this};
    const auto result = std::make_shared<base::Result<Value>>(base::Error{});
    std::invoke(function, std::move(arguments)...,
                loop_.posting([result, has_come](base::Result<Value> given) {
                  *result = std::move(given);
                  has_come.raise();
                }));
    co_await has_come.wait();
    co_return std::move(*result);
  }
  /// Is raised when the actor and its children have no work by these terms, or when it has ended.
  [[nodiscard]] Signal quiet(base::ActorId actor, const actors::DrainTerms& terms);
  [[nodiscard]] base::TimePoint now() const { return system_.clock().now(); }

 private:
  friend class Signal;
  Task<> run(Task<> task, std::uint64_t number);

  ClusterLoop& loop_;
  actors::ActorSystem& system_;
  std::shared_ptr<void> generation_ = std::make_shared<char>();
  std::map<std::uint64_t, Task<>> tasks_;
  std::uint64_t last_number_ = 0;
};

}  // namespace troupe::node

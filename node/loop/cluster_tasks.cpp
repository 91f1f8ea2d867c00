#include "node/loop/cluster_tasks.hpp"

#include <algorithm>
#include <exception>

namespace troupe::node {

namespace {

constexpr base::Duration poll_interval_min = std::chrono::milliseconds{1};
constexpr base::Duration poll_interval_max = std::chrono::milliseconds{10};

struct Suspension : std::suspend_always {
  void await_suspend(std::coroutine_handle<> coroutine) const { *waiting = coroutine; }
  std::coroutine_handle<>* waiting = nullptr;
};

}  // namespace

Signal::Signal(ClusterTasks& tasks)
    : tasks_(&tasks), state_(std::make_shared<State>(tasks.generation_)) {}

std::shared_ptr<void> Signal::token() const {
  return {state_.get(), [&loop = tasks_->loop_, weak = std::weak_ptr{state_}](void* /*unused*/) {
            loop.post([weak] { resume(weak, true); });
          }};
}

void Signal::resume(const std::weak_ptr<State>& weak, bool is_raised) {
  const std::shared_ptr<State> state = weak.lock();
  if (state == nullptr || state->generation.expired()) {
    return;
  }
  state->is_raised = state->is_raised || is_raised;
  if (const std::coroutine_handle<> waiting = std::exchange(state->waiting, {})) {
    waiting.resume();
  }
}

Task<bool> Signal::wait(base::TimePoint deadline) const {
  const Signal self = *this;  // the caller's may be replaced or destroyed meanwhile
  if (self.is_raised()) {
    co_return true;
  }
  TROUPE_CHECK(!self.state_->waiting, "one coroutine waits for a signal");
  actors::Timers& timers = self.tasks_->system_.timers();
  const actors::Timers::Id timer =
      deadline == base::time_never
          ? 0
          : timers.add(deadline, [weak = std::weak_ptr{self.state_}] { resume(weak, false); });
  co_await Suspension{{}, &self.state_->waiting};
  if (timer != 0) {
    (void)timers.cancel(timer);
  }
  co_return self.is_raised();
}

void ClusterTasks::spawn(Task<> task) {
  const std::uint64_t number = ++last_number_;
  (tasks_[number] = run(std::move(task), number)).start();
}

Task<> ClusterTasks::run(Task<> task, std::uint64_t number) {
  try {
    co_await task;
  } catch (...) {
    std::terminate();  // as for any other work of this thread; a drain must not stop in silence
  }
  loop_.post([this, number] { tasks_.erase(number); });
}

void ClusterTasks::cancel_all() {
  generation_ = std::make_shared<char>();
  loop_.post(
      [this, last = last_number_] { tasks_.erase(tasks_.begin(), tasks_.upper_bound(last)); });
}

Task<> ClusterTasks::yield() {
  const Signal next{*this};
  (void)next.token();
  co_await next.wait();
}

Task<> ClusterTasks::delay(base::Duration time) {
  const Signal never{*this};
  co_await never.wait(base::later(now(), time));
}

Task<bool> ClusterTasks::until(std::function<bool()> condition, base::TimePoint deadline) {
  for (const base::TimePoint began_at = now(); !condition();) {
    if (now() >= deadline) {
      co_return false;
    }
    // On a busy machine, frequent polls would delay what they wait for.
    co_await delay(std::clamp((now() - began_at) / 4, poll_interval_min, poll_interval_max));
  }
  co_return true;
}

Signal ClusterTasks::quiet(base::ActorId actor, const actors::DrainTerms& terms) {
  Signal is_quiet{*this};
  system_.run_in_turn(actor, [terms, token = is_quiet.token()] {
    actors::Activation::current().release_when_quiet(terms, token);
  });
  return is_quiet;
}

}  // namespace troupe::node

#include "clients/cpp/client_subscription.hpp"

#include <condition_variable>
#include <exception>
#include <utility>

#include "base/log.hpp"
#include "base/mutex.hpp"
#include "base/thread_name.hpp"

namespace troupe {

struct ClientSubscription::State {
  void run(const std::function<void(const std::stop_token&)>& work) {
    std::exception_ptr thrown;
    try {
      work(stop.get_token());
    } catch (const std::exception& error) {
      const auto* known = dynamic_cast<const ClientError*>(&error);
      if (known == nullptr || known->cause().outcome != base::Outcome::cancelled) {
        base::log(base::LogLevel::error, "client", "{}", error.what());
      }
      thrown = stop.stop_requested() ? nullptr : std::current_exception();
    }
    const base::MutexLock lock{mutex};
    failure = thrown;
    is_over = true;
    ended.notify_all();
  }

  std::stop_source stop;
  base::Mutex mutex;
  std::condition_variable_any ended;
  bool is_over TROUPE_GUARDED_BY(mutex) = false;
  std::exception_ptr failure TROUPE_GUARDED_BY(mutex);
};

ClientSubscription::ClientSubscription(std::function<void(const std::stop_token&)> run)
    : state_(std::make_shared<State>()),
      thread_(std::make_unique<clients::ClientThread>([state = state_, run = std::move(run)] {
        base::name_this_thread("troupe-listener");
        state->run(run);
      })) {}

ClientSubscription& ClientSubscription::operator=(ClientSubscription&& other) noexcept {
  if (this != &other) {
    stop();
    thread_ = std::move(other.thread_);
    state_ = std::move(other.state_);
  }
  return *this;
}

void ClientSubscription::stop() {
  if (state_) {
    state_->stop.request_stop();
  }
}

bool ClientSubscription::is_over() const {
  if (!state_) {
    return true;
  }
  State& state = *state_;
  const base::MutexLock lock{state.mutex};
  return state.is_over;
}

void ClientSubscription::wait() const {
  if (!state_) {
    return;
  }
  State& state = *state_;
  base::MutexLock lock{state.mutex};
  while (!state.is_over) {
    state.ended.wait(lock);
  }
  if (state.failure) {
    std::rethrow_exception(state.failure);
  }
}

}  // namespace troupe

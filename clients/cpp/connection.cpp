#include "clients/cpp/connection.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>

#include "base/thread_name.hpp"
#include "clients/cpp/signal_mask.hpp"
#include "clients/cpp/simulation.hpp"
#include "transport/client.hpp"

namespace troupe::clients {

namespace {

/// How long the connection's thread leaves the link to the askers.
constexpr base::Duration turn_time = std::chrono::milliseconds{1};
/// Between two polls of an idle link, which needs heartbeats.
constexpr base::Duration idle_time = std::chrono::seconds{1};
/// In a simulation, between two polls of the deadlines while it connects.
constexpr base::Duration dial_poll_interval = std::chrono::milliseconds{50};
/// So many requests leave without waiting for more, and the node works while the asker makes
/// others.
constexpr std::size_t calls_a_frame = 96;
/// Stands for "no timeout", which a node would take for a minute.
constexpr base::Duration timeout_max = std::chrono::hours{24 * 365};

constexpr const char* job_stop_text = "its job was asked to stop";

Answer given_up(actors::AskError::Kind kind, base::Outcome outcome, const char* why) {
  return {.error = actors::AskError{kind, outcome, why}};
}

int open_wake_descriptor() {
  const int descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (descriptor < 0) {
    throw std::system_error{errno, std::generic_category(), "a client needs a file descriptor"};
  }
  return descriptor;
}

}  // namespace

Connection::Connection(DialerOptions servers, base::Duration grace, const base::Clock& clock)
    : clock_(clock),
      wake_descriptor_(open_wake_descriptor()),
      exchange_({servers.servers.size(), grace, servers.servers.size() > 1}),
      dialer_(std::move(servers), clock) {}

Connection::Connection(std::size_t servers, Simulation& simulation, const base::Clock& clock)
    : clock_(clock),
      simulation_(&simulation),
      exchange_({.servers = servers, .checks_nodes = servers > 1}),
      dialer_({}, clock) {}

Connection::~Connection() {
  close();
  if (wake_descriptor_ >= 0) {
    ::close(wake_descriptor_);
  }
}

std::uint64_t Connection::unique_number() const {
  return is_simulated() ? simulation_->unique_number() : clients::unique_number(clock_);
}

void Connection::require_threads(std::string_view function, std::string_view advice) const {
  if (is_simulated()) {
    throw std::logic_error{
        std::string{function} +
        " needs a thread, and a client of the test kit has none: " + std::string{advice}};
  }
}

SharedCall Connection::call_of(Request&& request) const {
  auto call = std::make_shared<Call>();
  call->started = clock_.now() + request.delay;
  call->deadline = call->started + std::clamp(request.timeout, base::Duration{}, timeout_max);
  call->request = std::move(request);
  return call;
}

SharedCall Connection::start(Request&& request) {
  SharedCall call = call_of(std::move(request));
  const base::MutexLock lock{mutex_};
  const bool was_idle = open_calls_ == 0;
  admit(call);
  send_soon(was_idle);
  return call;
}

std::vector<SharedCall> Connection::start_all(std::vector<Request>&& requests) {
  std::vector<SharedCall> calls;
  calls.reserve(requests.size());
  for (Request& request : requests) {
    calls.push_back(call_of(std::move(request)));
  }
  const base::MutexLock lock{mutex_};
  for (const SharedCall& call : calls) {
    admit(call);
  }
  send_soon(true);
  return calls;
}

void Connection::admit(const SharedCall& call) {
  constexpr auto not_run = actors::AskError::Kind::not_run;
  if (is_closed_) {
    call->answer = given_up(not_run, base::Outcome::cancelled, "the client was closed");
    call->is_done = true;
  } else if (call->request.stop.stop_requested()) {
    // Otherwise a crawler that is cancelled could go on in the jobs that it submits now.
    call->answer = given_up(not_run, base::Outcome::cancelled, job_stop_text);
    call->is_done = true;
  } else if (open_calls_ + callbacks_->backlog() >= calls_max || open_bytes_ >= bytes_max) {
    call->answer = given_up(not_run, base::Outcome::mailbox_full,
                            "too many asks are open in this client: wait for some of them");
    call->is_done = true;
  } else {
    if (!thread_ && !is_simulated()) {
      thread_ = std::make_unique<ClientThread>([this] { run(); });
    }
    ++open_calls_;
    open_bytes_ += call->request.body.size();
    incoming_.push_back(call);
  }
}

/// A lone request leaves at once. Further ones gather until their asker waits.
void Connection::send_soon(bool was_idle) {
  if (incoming_.empty()) {
    return;
  }
  if (is_simulated()) {
    simulation_->wake();
    return;
  }
  if (is_driven_) {
    interrupt_driver();
    return;
  }
  if (has_link_ && (was_idle || incoming_.size() >= calls_a_frame)) {
    ++turns_;
    drive({}, false);
  }
  hand_over();
}

void Connection::interrupt_driver() {
  if (is_driven_ && !std::exchange(is_interrupted_, true)) {
    (void)eventfd_write(wake_descriptor_, 1);
  }
}

/// Finds the next driver.
void Connection::hand_over() {
  if (is_driven_ || (open_calls_ == 0 && !is_closed_)) {
    return;
  }
  const bool can_askers_drive = has_link_ && !is_closed_;
  if (can_askers_drive && !followers_.empty()) {
    followers_.front()->waiter->notify_one();
  } else if (is_thread_asleep_ || !can_askers_drive || open_callbacks_ > 0) {
    is_thread_asleep_ = false;
    thread_needed_.notify_one();
  }
}

bool Connection::wait(Call& call, base::TimePoint until) {
  if (call.is_done) {
    return true;
  }
  // It is destroyed after the lock is released, because that waits for the callback.
  const std::stop_callback on_stop{call.request.stop, [&] { cancel(call, job_stop_text); }};
  if (is_simulated()) {
    simulation_->run_until([&] { return call.is_done.load(); }, until);
    return call.is_done;
  }
  const base::MutexLock lock{mutex_};
  ++turns_;
  while (!call.is_done) {
    if (!is_driven_ && has_link_ && !is_closed_) {
      drive(until, false);
    } else {
      hand_over();
      follow(call, until);
    }
    if (until != base::time_never && clock_.now() >= until) {
      break;
    }
  }
  hand_over();
  return call.is_done;
}

bool Connection::wait(Call& call, base::TimePoint until, const std::stop_token& stop) {
  const std::stop_callback on_stop{stop, [&] { cancel(call, "it was stopped"); }};
  return wait(call, until);
}

void Connection::cancel(Call& call, const char* why) {
  const base::MutexLock lock{mutex_};
  if (call.is_done) {
    return;
  }
  call.answer = given_up(actors::AskError::Kind::may_have_run, base::Outcome::cancelled, why);
  call.is_done = true;
  interrupt_driver();
  if (call.waiter != nullptr) {
    call.waiter->notify_one();
  }
}

void Connection::follow(Call& call, base::TimePoint until) {
  std::condition_variable_any woken;
  call.waiter = &woken;
  followers_.push_back(&call);
  if (until == base::time_never) {
    woken.wait(mutex_);
  } else {
    woken.wait_for(mutex_, std::min(until - clock_.now(), idle_time));
  }
  std::erase(followers_, &call);
  call.waiter = nullptr;
}

Answer Connection::ask(Request&& request) {
  const SharedCall call = start(std::move(request));
  wait(*call);
  return std::move(call->answer);
}

void Connection::then(const SharedCall& call, std::function<void(Answer&&)> take,
                      bool runs_user_code) {
  if (runs_user_code) {
    take = [mask = SignalMask::of_this_thread(), callback = std::move(take)](Answer&& answer) {
      mask.apply_during([&] { callback(std::move(answer)); });
    };
  }
  {
    const base::MutexLock lock{mutex_};
    if (!call->is_done) {
      call->then = std::move(take);
      call->runs_user_code = runs_user_code;
      ++open_callbacks_;
      hand_over();
      return;
    }
  }
  if (runs_user_code) {
    post({[call, take = std::move(take)] { take(std::move(call->answer)); }});
  } else {
    take(std::move(call->answer));
  }
}

void Connection::drive(base::TimePoint until, bool may_dial) {
  is_driven_ = true;
  std::vector<SharedCall> incoming = std::exchange(incoming_, {});
  const bool was_interrupted = std::exchange(is_interrupted_, false);
  if (eventfd_t count = 0; was_interrupted) {
    (void)eventfd_read(wake_descriptor_, &count);
  }
  mutex_.unlock();
  for (SharedCall& call : incoming) {
    exchange_.add(std::move(call));
  }
  if (const auto deadline = exchange_.dial_deadline(clock_.now()); deadline && may_dial) {
    exchange_.send(clock_.now());  // to the nodes that leave
    dial(*deadline);
  } else {
    step(until);
  }
  mutex_.lock();
  has_link_ = exchange_.link() != nullptr;
  finish_ended();
  is_driven_ = false;
}

void Connection::step(base::TimePoint until) {
  const base::TimePoint now = clock_.now();
  exchange_.send(now);
  until = std::min(until, exchange_.next_time(now));
  if (transport::Client* link = exchange_.link()) {
    link->wait(until, wake_descriptor_);
  } else if (until > now) {
    pollfd wake{wake_descriptor_, POLLIN, 0};
    const auto time = std::chrono::ceil<std::chrono::milliseconds>(until - now);
    ::poll(&wake, 1, static_cast<int>(time.count()));
  }
  exchange_.receive(clock_.now());
}

void Connection::dial(base::TimePoint deadline) {
  auto link = dialer_.dial(deadline, [&] {
    const base::MutexLock lock{mutex_};
    for (SharedCall& call : std::exchange(incoming_, {})) {
      exchange_.add(std::move(call));
    }
    exchange_.receive_from_leavers(clock_.now());
    // A call that ends with the attempt waits for its error, which says what was tried.
    exchange_.expire(std::min(clock_.now(), deadline - base::Duration{1}));
    finish_ended();
    return is_closed_.load();
  });
  has_been_connected_ = has_been_connected_ || link.ok();
  if (!is_closed_) {
    exchange_.take_link(std::move(link), clock_.now());
  }
}

void Connection::finish_ended() {
  Exchange::Ended ended = exchange_.take_ended();
  std::vector<SharedCall> called_back;
  for (auto& [call, answer] : ended) {
    --open_calls_;
    open_bytes_ -= call->request.body.size();
    call->request.body = base::Bytes{};
    call->request.body_with_former_names = base::Bytes{};
    if (call->is_done) {
      continue;
    }
    call->answer = std::move(answer);
    call->is_done = true;
    if (call->waiter != nullptr) {
      call->waiter->notify_one();
    } else if (call->then) {
      --open_callbacks_;
      called_back.push_back(std::move(call));
    }
  }
  if (called_back.empty()) {
    return;
  }
  mutex_.unlock();
  std::vector<std::function<void()>> callbacks;
  for (SharedCall& call : called_back) {
    const bool runs_user_code = call->runs_user_code;
    auto callback = [call = std::move(call)] {
      std::exchange(call->then, nullptr)(std::move(call->answer));
    };
    if (runs_user_code) {
      callbacks.emplace_back(std::move(callback));
    } else {
      callback();
    }
  }
  if (!callbacks.empty()) {
    post(std::move(callbacks));
  }
  mutex_.lock();
}

void Connection::post(std::vector<std::function<void()>> callbacks) {
  if (!is_simulated()) {
    callbacks_->post(std::move(callbacks));
    return;
  }
  for (std::function<void()>& callback : callbacks) {
    if (is_closed_) {
      call_back(callback);  // close() returns only after them
    } else {
      simulation_->post(std::move(callback));
    }
  }
}

base::TimePoint Connection::advance() {
  const base::MutexLock lock{mutex_};
  const base::TimePoint now = clock_.now();
  for (SharedCall& call : std::exchange(incoming_, {})) {
    exchange_.add(std::move(call));
  }
  exchange_.receive(now);
  bool is_dialing = false;
  if (const auto deadline = exchange_.dial_deadline(now)) {
    std::optional<Simulation::Dialed> link = simulation_->dial(*deadline);
    is_dialing = !link;
    if (link) {
      has_been_connected_ = has_been_connected_ || link->ok();
      exchange_.take_link(std::move(*link), now);
    }
  }
  exchange_.send(now);
  const std::size_t open_before = open_calls_;
  finish_ended();
  if (open_calls_ < open_before) {
    return now;  // or the clock would jump to the next event before their askers go on
  }
  if (open_calls_ == 0) {
    return base::time_never;
  }
  return is_dialing ? now + dial_poll_interval : exchange_.next_time(now);
}

void Connection::run() {
  base::name_this_thread("troupe-client");
  const base::MutexLock lock{mutex_};
  std::uint64_t seen = turns_;
  while (!is_closed_ || is_driven_) {
    const bool have_askers_driven = std::exchange(seen, turns_) != turns_;
    const bool is_needed = open_calls_ > 0 && (!has_link_ || open_callbacks_ > 0);
    if (!is_driven_ && (is_needed || (open_calls_ > 0 && !have_askers_driven))) {
      drive(base::time_never, true);
      if (has_link_ && open_callbacks_ == 0 && !followers_.empty()) {
        ++turns_;
        hand_over();
      }
    } else if (have_askers_driven) {
      thread_needed_.wait_for(mutex_, turn_time);
    } else {
      is_thread_asleep_ = true;
      const bool is_idle = thread_needed_.wait_for(mutex_, idle_time) == std::cv_status::timeout;
      is_thread_asleep_ = false;
      if (is_idle && !is_driven_) {
        drive({}, false);
      } else if (!is_idle) {
        --seen;  // the asker that has woken this thread may want the next turn
      }
    }
  }
  end_all();
}

void Connection::end_all() {
  for (SharedCall& call : std::exchange(incoming_, {})) {
    exchange_.add(std::move(call));
  }
  exchange_.close();
  finish_ended();
}

void Connection::close() {
  // 1. Admit no further call, and let the thread end those that are open.
  std::unique_ptr<ClientThread> thread;
  {
    const base::MutexLock lock{mutex_};
    if (!is_closed_.exchange(true) && is_simulated()) {
      end_all();
    }
    interrupt_driver();
    thread_needed_.notify_one();
    thread = std::move(thread_);
  }
  thread.reset();
  // 2. Let their callbacks run.
  if (is_simulated()) {
    simulation_->run_callbacks();
  }
  callbacks_->close();
}

}  // namespace troupe::clients

#include "node/process/signals.hpp"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>

#include "base/check.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "node/process/stop_signals.hpp"

namespace troupe::node {

namespace {

// The signal handler uses only these atomics, the clock, and calls that are async-signal-safe.
std::array<std::atomic<int>, SignalWait::waits_max> events_of_handler{};  // and 1; 0: nobody
constinit StopSignals stop_signals;
static_assert(std::atomic<int>::is_always_lock_free);

/// A signal's handler before the first wait. Written only while ours is not installed.
struct FormerHandler {
  int number = 0;
  struct sigaction action {};
};
std::array<FormerHandler, 3> former_handlers{{{SIGTERM}, {SIGINT}, {SIGHUP}}};
std::atomic<pid_t> waiting_process{0};

void on_signal(int number, siginfo_t* info, void* context);

/// Returns false, and changes nothing, if the program has installed another handler since.
bool restore_handler_in_child(int number) {
  struct sigaction present {};
  if (::sigaction(number, nullptr, &present) != 0 || present.sa_sigaction != &on_signal) {
    return false;
  }
  for (const FormerHandler& former : former_handlers) {
    if (former.number == number) {
      ::sigaction(number, &former.action, nullptr);
    }
  }
  return true;
}

/// The waits belong to the parent. The child may begin its own.
void forget_waits_in_child() {
  for (const FormerHandler& former : former_handlers) {
    (void)restore_handler_in_child(former.number);
  }
  for (std::atomic<int>& event : events_of_handler) {
    event = 0;
  }
}

void on_signal(int number, siginfo_t* info, void* /*context*/) {
  const int error_before = errno;
  // A child shares the events with its parent, and must not stop that one's node. It gets here if
  // the signal comes before fork() has returned, or if it was made in another way.
  if (::getpid() != waiting_process) {
    if (restore_handler_in_child(number)) {
      ::kill(::getpid(), number);  // it comes when this handler has returned
    }
    errno = error_before;
    return;
  }
  // A later handler of the program may call this one without `info`.
  const bool is_from_parent = info != nullptr && info->si_pid == ::getppid();
  if (stop_signals.note({number, is_from_parent, base::SteadyClock{}.now()})) {
    ::_exit(128 + number);
  }
  for (const std::atomic<int>& event : events_of_handler) {
    if (const int waiting = event.load(); waiting != 0) {
      (void)::eventfd_write(waiting - 1, 1);
    }
  }
  errno = error_before;
}

/// For the beginning and the end of a wait.
base::Mutex& waits_mutex() {
  static base::Mutex mutex;
  return mutex;
}

bool has_waits() {
  return std::ranges::any_of(events_of_handler, [](const auto& event) { return event != 0; });
}

/// Changes one of events_of_handler. Returns false if none has that value.
bool replace_event(int before, int after) {
  return std::ranges::any_of(events_of_handler, [&](std::atomic<int>& event) {
    int expected = before;
    return event.compare_exchange_strong(expected, after);
  });
}

}  // namespace

SignalWait::SignalWait() : event_(::eventfd(0, EFD_CLOEXEC)) {
  TROUPE_CHECK(event_ >= 0, "no file descriptor for signals");
  static const int fork_error = ::pthread_atfork(nullptr, nullptr, &forget_waits_in_child);
  TROUPE_CHECK(fork_error == 0, "no memory for a handler of fork()");
  base::MutexLock lock{waits_mutex()};
  const bool is_first = !has_waits();
  const bool has_place = replace_event(0, event_ + 1);
  TROUPE_CHECK(has_place, "too many wait for signals at a time");
  if (!is_first) {
    return;
  }
  stop_signals.reset();
  waiting_process = ::getpid();
  struct sigaction action {};
  action.sa_sigaction = &on_signal;
  action.sa_flags = SA_RESTART | SA_SIGINFO;
  ::sigemptyset(&action.sa_mask);
  for (FormerHandler& former : former_handlers) {
    ::sigaction(former.number, nullptr, &former.action);
    if (former.number != SIGHUP || former.action.sa_handler != SIG_IGN) {
      ::sigaction(former.number, &action, nullptr);
    }
  }
}

SignalWait::~SignalWait() {
  base::MutexLock lock{waits_mutex()};
  if (replace_event(event_ + 1, 0) && !has_waits()) {
    for (const FormerHandler& former : former_handlers) {
      ::sigaction(former.number, &former.action, nullptr);
    }
  }
  ::close(event_);
}

int SignalWait::wait() {
  pollfd waiting{.fd = event_, .events = POLLIN, .revents = 0};
  // The event is never read, so that a later wait() returns, too.
  while (::poll(&waiting, 1, -1) < 0) {
    TROUPE_CHECK(errno == EINTR, "waiting for signals failed");
  }
  return stop_signals.first();
}

void SignalWait::wake() {
  (void)::eventfd_write(event_, 1);
}

}  // namespace troupe::node

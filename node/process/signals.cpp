#include "node/process/signals.hpp"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>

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

void ring(int event) {
  const std::uint64_t one = 1;
  // Cannot fail: the counter does not overflow by so few signals.
  [[maybe_unused]] const ssize_t written = ::write(event, &one, sizeof one);
}

void on_signal(int number, siginfo_t* info, void* /*context*/) {
  const int error_before = errno;
  // A later handler of the program may call this one without `info`.
  const bool is_from_parent = info != nullptr && info->si_pid == ::getppid();
  if (stop_signals.note({number, is_from_parent, base::SteadyClock{}.now()})) {
    ::_exit(128 + number);
  }
  for (const std::atomic<int>& event : events_of_handler) {
    if (const int waiting = event.load(); waiting != 0) {
      ring(waiting - 1);
    }
  }
  errno = error_before;
}

/// The signal handlers before the first wait. Restored after the last one.
struct Handlers {
  base::Mutex mutex;
  std::uint32_t waits TROUPE_GUARDED_BY(mutex) = 0;
  struct sigaction terminate TROUPE_GUARDED_BY(mutex) {};
  struct sigaction interrupt TROUPE_GUARDED_BY(mutex) {};
  struct sigaction hang_up TROUPE_GUARDED_BY(mutex) {};
};

Handlers& handlers() {
  static Handlers all;
  return all;
}

}  // namespace

SignalWait::SignalWait() : event_(::eventfd(0, EFD_CLOEXEC)) {
  TROUPE_CHECK(event_ >= 0, "no file descriptor for signals");
  Handlers& all = handlers();
  base::MutexLock lock{all.mutex};
  bool has_place = false;
  for (std::atomic<int>& event : events_of_handler) {
    int nobody = 0;
    if (event.compare_exchange_strong(nobody, event_ + 1)) {
      has_place = true;
      break;
    }
  }
  TROUPE_CHECK(has_place, "too many wait for signals at a time");
  if (all.waits++ != 0) {
    return;
  }
  stop_signals.reset();
  struct sigaction action {};
  action.sa_sigaction = &on_signal;
  action.sa_flags = SA_RESTART | SA_SIGINFO;
  ::sigemptyset(&action.sa_mask);
  ::sigaction(SIGTERM, &action, &all.terminate);
  ::sigaction(SIGINT, &action, &all.interrupt);
  ::sigaction(SIGHUP, nullptr, &all.hang_up);
  if (all.hang_up.sa_handler != SIG_IGN) {
    ::sigaction(SIGHUP, &action, nullptr);
  }
}

SignalWait::~SignalWait() {
  Handlers& all = handlers();
  base::MutexLock lock{all.mutex};
  if (--all.waits == 0) {
    ::sigaction(SIGTERM, &all.terminate, nullptr);
    ::sigaction(SIGINT, &all.interrupt, nullptr);
    ::sigaction(SIGHUP, &all.hang_up, nullptr);
  }
  for (std::atomic<int>& event : events_of_handler) {
    int mine = event_ + 1;
    event.compare_exchange_strong(mine, 0);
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
  ring(event_);
}

}  // namespace troupe::node

// Slows the clocks and the timed waits of a process. callgrind.py loads it with LD_PRELOAD.
//
// Under valgrind a node does little work between two heartbeats, and on a busy machine still less.
// With real clocks, its timers would make up much of its instructions, and its asks would time out.
//
// The file $SLOW_CLOCK has the moment from which time is slow: two 64-bit numbers of nanoseconds,
// for the wall clock and the monotonic one. All processes that map it agree on the time.

#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <climits>
#include <cstdint>
#include <cstdlib>
#include <ctime>

namespace {

/// About what callgrind costs. A larger one would prolong each wait that an operation needs.
constexpr std::int64_t factor = 50;
constexpr std::int64_t second_ns = 1'000'000'000;
/// Keeps "for ever" from overflowing.
constexpr std::int64_t wait_ns_max = 86'400 * second_ns;

template <class Function>
Function* original(Function* /*replacement*/, const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

/// 0 while time is not slow yet.
std::int64_t slow_since(clockid_t clock) {
  static const void* const moments = [] {
    const char* const path = ::secure_getenv("SLOW_CLOCK");
    const int file = path != nullptr ? ::open(path, O_RDONLY | O_CLOEXEC) : -1;
    return ::mmap(nullptr, 2 * sizeof(std::int64_t), PROT_READ, MAP_SHARED, file, 0);
  }();
  if (moments == MAP_FAILED) {
    std::abort();
  }
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  return static_cast<const volatile std::int64_t*>(moments)[is_wall ? 0 : 1];
}

std::int64_t to_ns(const timespec& time) {
  return std::min<std::int64_t>(time.tv_sec, INT64_MAX / second_ns - 1) * second_ns + time.tv_nsec;
}

timespec to_timespec(std::int64_t ns) {
  return {ns / second_ns, ns % second_ns};
}

std::int64_t present_factor() {
  return slow_since(CLOCK_MONOTONIC) == 0 ? 1 : factor;
}

timespec real_wait(const timespec& wait) {
  return to_timespec(std::min(to_ns(wait), wait_ns_max) * present_factor());
}

int real_wait_ms(int wait) {
  return static_cast<int>(std::clamp<std::int64_t>(wait * present_factor(), -1, INT_MAX));
}

timespec real_deadline(clockid_t clock, const timespec& deadline) {
  const std::int64_t since = slow_since(clock);
  const std::int64_t wait = std::min(to_ns(deadline) - since, wait_ns_max);
  return since == 0 || wait <= 0 ? deadline : to_timespec(since + wait * factor);
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const auto call = original(clock_gettime, __func__);
  const int result = call(clock, time);
  const std::int64_t since = slow_since(clock);
  if (result != 0 || since == 0) {
    return result;
  }
  if (clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID) {
    return 0;
  }
  *time = to_timespec(since + (to_ns(*time) - since) / factor);
  return 0;
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* deadline) {
  static const auto call = original(pthread_cond_clockwait, __func__);
  const timespec real = real_deadline(clock, *deadline);
  return call(condition, mutex, clock, &real);
}

/// A C++ library that was built for an older glibc waits by this, and by the wall clock.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* deadline) {
  static const auto call = original(pthread_cond_timedwait, __func__);
  const timespec real = real_deadline(CLOCK_REALTIME, *deadline);
  return call(condition, mutex, &real);
}

int poll(pollfd* files, nfds_t count, int wait_ms) {
  static const auto call = original(poll, __func__);
  return call(files, count, real_wait_ms(wait_ms));
}

int ppoll(pollfd* files, nfds_t count, const timespec* wait, const sigset_t* signals) {
  static const auto call = original(ppoll, __func__);
  const timespec real = wait != nullptr ? real_wait(*wait) : timespec{};
  return call(files, count, wait != nullptr ? &real : nullptr, signals);
}

int epoll_wait(int file, epoll_event* events, int count, int wait_ms) {
  static const auto call = original(epoll_wait, __func__);
  return call(file, events, count, real_wait_ms(wait_ms));
}

/// Asio gives waits. Its only absolute time is one nanosecond, for "at once".
int timerfd_settime(int file, int flags, const itimerspec* wanted, itimerspec* before) noexcept {
  static const auto call = original(timerfd_settime, __func__);
  const itimerspec real{real_wait(wanted->it_interval), real_wait(wanted->it_value)};
  return call(file, flags, &real, before);
}

/// Replaces syscall(), for base::WakeSignal. Linux passes its arguments like those of any function.
long slow_syscall(long number, long first, long operation, long third, const timespec* wait,
                  long fifth, long sixth) __asm__("syscall");
long slow_syscall(long number, long first, long operation, long third, const timespec* wait,
                  long fifth, long sixth) {
  static const auto call = original(slow_syscall, "syscall");
  const bool is_timed =
      number == SYS_futex && static_cast<int>(operation) == FUTEX_WAIT_PRIVATE && wait != nullptr;
  const timespec real = is_timed ? real_wait(*wait) : timespec{};
  return call(number, first, operation, third, is_timed ? &real : wait, fifth, sixth);
}

}  // extern "C"

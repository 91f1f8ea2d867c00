#pragma once

#include <mutex>

// Clang's thread-safety analysis (-Wthread-safety) needs annotations that std::mutex lacks.
#if defined(__clang__)
#define TROUPE_ANNOTATION(x) __attribute__((x))
#else
#define TROUPE_ANNOTATION(x)
#endif
#define TROUPE_CAPABILITY(x) TROUPE_ANNOTATION(capability(x))
#define TROUPE_SCOPED_CAPABILITY TROUPE_ANNOTATION(scoped_lockable)
#define TROUPE_GUARDED_BY(x) TROUPE_ANNOTATION(guarded_by(x))
#define TROUPE_REQUIRES(...) TROUPE_ANNOTATION(requires_capability(__VA_ARGS__))
#define TROUPE_ACQUIRE(...) TROUPE_ANNOTATION(acquire_capability(__VA_ARGS__))
#define TROUPE_TRY_ACQUIRE(...) TROUPE_ANNOTATION(try_acquire_capability(__VA_ARGS__))
#define TROUPE_RELEASE(...) TROUPE_ANNOTATION(release_capability(__VA_ARGS__))
#define TROUPE_EXCLUDES(...) TROUPE_ANNOTATION(locks_excluded(__VA_ARGS__))

namespace troupe::base {

/// Tells the processor that this thread waits for another one, which will soon be ready.
inline void pause_briefly() {
#if defined(__x86_64__) || defined(__i386__)
  __builtin_ia32_pause();
#elif defined(__aarch64__)
  asm volatile("yield");
#endif
}

/// A std::mutex with annotations for Clang's analysis. Hold it for moments only: a thread that finds
/// it locked looks again for a few microseconds before it sleeps, because to sleep and to wake
/// costs more.
class TROUPE_CAPABILITY("mutex") Mutex {
 public:
  void lock() TROUPE_ACQUIRE() {
    if (!mutex_.try_lock()) [[unlikely]] {
      lock_after_others();
    }
  }
  [[nodiscard]] bool try_lock() TROUPE_TRY_ACQUIRE(true) { return mutex_.try_lock(); }
  void unlock() TROUPE_RELEASE() { mutex_.unlock(); }

 private:
  void lock_after_others();

  std::mutex mutex_;
};

/// Locks a Mutex for a scope. std::condition_variable_any accepts it, too.
class TROUPE_SCOPED_CAPABILITY MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) TROUPE_ACQUIRE(mutex) : mutex_(mutex) { mutex_.lock(); }
  ~MutexLock() TROUPE_RELEASE() { mutex_.unlock(); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

  void lock() TROUPE_ACQUIRE() { mutex_.lock(); }
  void unlock() TROUPE_RELEASE() { mutex_.unlock(); }

 private:
  Mutex& mutex_;
};

}  // namespace troupe::base

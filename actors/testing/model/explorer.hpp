#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::testing {

struct ExplorerOptions {
  static constexpr std::uint32_t unlimited = std::numeric_limits<std::uint32_t>::max();
  /// How often a schedule may interrupt a thread that could continue (Musuvathi and Qadeer, PLDI
  /// 2007). Unlimited: all schedules that differ, found by partial-order reduction.
  std::uint32_t preemptions_max = unlimited;
};

/// A model checker for lock-free code. It runs a small case with every interleaving of its atomic
/// operations, under sequential consistency.
///
/// Each thread of the case is a fiber, which may be switched before each operation of a
/// ModelAtomic. Schedules that differ only in the order of independent operations run once (dynamic
/// partial-order reduction with sleep sets: Flanagan and Godefroid, POPL 2005; Godefroid 1996).
///
/// It finds wrong results, threads that wait forever, and operations on freed memory. It does not
/// find errors of weaker memory orders, nor races on plain data; stress tests under ThreadSanitizer
/// do. Not thread-safe; at most threads_max fibers.
class Explorer {
 public:
  static constexpr std::size_t threads_max = 8;

  /// The threads of one run, and the check after they have ended.
  struct Case {
    void thread(std::string name, std::function<void()> body) {
      threads.emplace_back(std::move(name), std::move(body));
    }
    void at_end(std::function<void()> check) { checks.push_back(std::move(check)); }

    std::vector<std::pair<std::string, std::function<void()>>> threads;
    std::vector<std::function<void()>> checks;
  };
  /// Makes a new, equal case for each run. Its functions own the data that the threads share.
  using Setup = std::function<void(Case&)>;

  struct Result {
    std::uint64_t schedules = 0;
    /// Whether all schedules within preemptions_max have run.
    bool is_complete = false;
    std::string failure;
    /// The steps that led to the error, one in each line: "producer: exchange #3".
    std::string trace;
  };

  explicit Explorer(ExplorerOptions options = {}) : options_(options) {}

  /// Runs the case until a schedule fails or all have run.
  [[nodiscard]] Result explore(const Setup& setup) const;

  // For the threads of a case.

  /// Fails the schedule if `holds` is false.
  static void expect(bool holds, std::string_view otherwise);
  /// Replaces spinning. The thread continues when another thread has changed a value that this one
  /// has read since its last attempt.
  static void await_change();
  /// From now on, operations on this memory are failures.
  static void free_memory(const void* memory, std::size_t bytes);

  // For ModelAtomic.

  /// Switches threads, and returns when the operation may run. Does nothing outside of a case.
  static void before(const void* address, bool is_write, const char* name,
                     const std::function<bool()>* is_enabled = nullptr);

 private:
  ExplorerOptions options_;
};

/// An atomic whose operations the explorer can reorder. All of them are sequentially consistent.
template <class T>
class ModelAtomic {
 public:
  ModelAtomic() = default;
  ModelAtomic(T value) : value_(value) {}
  ModelAtomic(const ModelAtomic&) = delete;
  ModelAtomic& operator=(const ModelAtomic&) = delete;

  T load(std::memory_order = std::memory_order_seq_cst) const {
    Explorer::before(this, false, "load");
    return value_;
  }
  void store(T value, std::memory_order = std::memory_order_seq_cst) {
    Explorer::before(this, true, "store");
    value_ = value;
  }
  T exchange(T value, std::memory_order = std::memory_order_seq_cst) {
    Explorer::before(this, true, "exchange");
    return std::exchange(value_, value);
  }
  T fetch_add(T value, std::memory_order = std::memory_order_seq_cst) {
    Explorer::before(this, true, "fetch_add");
    return std::exchange(value_, static_cast<T>(value_ + value));
  }
  T fetch_sub(T value, std::memory_order = std::memory_order_seq_cst) {
    Explorer::before(this, true, "fetch_sub");
    return std::exchange(value_, static_cast<T>(value_ - value));
  }
  T fetch_or(T value) {
    Explorer::before(this, true, "fetch_or");
    return std::exchange(value_, value_ | value);
  }
  T fetch_and(T value) {
    Explorer::before(this, true, "fetch_and");
    return std::exchange(value_, value_ & value);
  }
  bool compare_exchange_strong(T& expected, T desired, auto... /*orders*/) {
    Explorer::before(this, true, "compare_exchange");
    if (value_ != expected) {
      expected = value_;
      return false;
    }
    value_ = desired;
    return true;
  }
  /// Never fails spuriously.
  bool compare_exchange_weak(T& expected, T desired, auto... /*orders*/) {
    return compare_exchange_strong(expected, desired);
  }

  /// Waits until the value satisfies the predicate, and returns it. For cases.
  template <class Predicate>
  T wait_until(Predicate is_as_wished) const {
    const std::function<bool()> is_enabled = [&] { return is_as_wished(value_); };
    Explorer::before(this, false, "wait", &is_enabled);
    return value_;
  }

 private:
  T value_{};
};

/// A mutex for cases. Locking is a step of the explorer. Unlocking is not, because destructors must
/// not throw.
class ModelMutex {
 public:
  void lock() {
    const std::function<bool()> is_free = [this] { return !is_held_; };
    Explorer::before(this, true, "lock", &is_free);
    is_held_ = true;
  }
  void unlock() { is_held_ = false; }

 private:
  bool is_held_ = false;
};

/// The atomics policy that makes lock-free code run in the explorer.
struct ModelAtomics {
  template <class T>
  using Atomic = ModelAtomic<T>;
  using Mutex = ModelMutex;
  using MutexLock = std::lock_guard<ModelMutex>;

  // Every operation is a fence here.
  static void light_fence() {}
  static void heavy_fence() {}
  static bool has_heavy_fence() { return true; }
};

/// A deliberate bug that a model must find: exchange and compare-and-swap take two steps.
template <class T>
class TornAtomic : public ModelAtomic<T> {
 public:
  using ModelAtomic<T>::ModelAtomic;

  T exchange(T value, std::memory_order = std::memory_order_seq_cst) {
    const T before = this->load();
    this->store(value);
    return before;
  }
  bool compare_exchange_strong(T& expected, T desired, auto... /*orders*/) {
    const T found = this->load();
    if (found != expected) {
      expected = found;
      return false;
    }
    this->store(desired);
    return true;
  }
  bool compare_exchange_weak(T& expected, T desired, auto... /*orders*/) {
    return compare_exchange_strong(expected, desired);
  }
};
struct TornAtomics : ModelAtomics {
  template <class T>
  using Atomic = TornAtomic<T>;
};

}  // namespace troupe::testing

#include "base/log_hook.hpp"

#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <optional>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

#include "base/blocked_signals.hpp"
#include "base/mutex.hpp"
#include "base/thread_name.hpp"

namespace troupe::base {

/// The lines of one hook, and the thread that writes them.
class LogHook::Queue {
 public:
  explicit Queue(Write write) : write_(std::move(write)) {}

  static std::shared_ptr<Queue> start(Write write) {
    auto queue = std::make_shared<Queue>(std::move(write));
    const BlockedSignals for_the_thread;
    queue->thread_ = std::thread{[queue] { queue->run(); }};
    queue->thread_id_ = queue->thread_.get_id();
    return queue;
  }

  [[nodiscard]] bool is_writer() const { return std::this_thread::get_id() == thread_id_; }

  void push(const LogLine& line) {
    const MutexLock lock{mutex_};
    if (bytes_ >= waiting_bytes_max) {
      ++waiting_.back().dropped_after;
      return;
    }
    bytes_ += size_of(line);
    waiting_.push_back({line, ++pushed_});
    changed_.notify_all();
  }

  void flush(std::chrono::nanoseconds timeout) {
    std::deque<Entry> left;
    {
      const MutexLock lock{mutex_};
      const auto is_done = [this, last = pushed_]() TROUPE_REQUIRES(mutex_) {
        return waiting_.empty() || waiting_.front().number > last;
      };
      if (!is_writer() && changed_.wait_for(mutex_, timeout, is_done)) {
        return;
      }
      left.swap(waiting_);
      bytes_ = 0;
      changed_.notify_all();
    }
    for (const Entry& entry : left) {
      detail::log_to_standard_error(entry.line);
      if (entry.dropped_after > 0) {
        detail::log_to_standard_error(gap_after(entry));
      }
    }
  }

  /// After a flush that has timed out, the last call may still run.
  void await_call() {
    const MutexLock lock{mutex_};
    (void)changed_.wait_for(mutex_, last_call_timeout, [this]() TROUPE_REQUIRES(mutex_) {
      return !is_calling_ || is_writer();
    });
  }

  void close() {
    {
      const MutexLock lock{mutex_};
      is_closed_ = true;
      changed_.notify_all();
    }
    // The function may destroy its own hook, as by calling exit() for a fatal line.
    if (is_writer()) {
      thread_.detach();
    } else {
      thread_.join();
    }
  }

 private:
  static constexpr std::chrono::seconds last_call_timeout{1};

  struct Entry {
    LogLine line;
    std::uint64_t number = 0;
    std::uint64_t dropped_after = 0;
  };

  static std::size_t size_of(const LogLine& line) {
    return sizeof(Entry) + line.part.size() + line.text.size();
  }

  static LogLine gap_after(const Entry& entry) {
    return {entry.line.time, LogLevel::warn, "log",
            fmt::format("{} lines were dropped here, because the program's logger was too slow",
                        entry.dropped_after)};
  }

  /// A line stays in the queue while it is written. So flush() can save it from a logger that
  /// hangs, for example on a lock that a crashed thread holds.
  void run() {
    name_this_thread("troupe-log");
    while (const std::optional<Entry> entry = await_first()) {
      write(entry->line);
      if (entry->number == 1) {
        end_all_at_exit();  // many loggers create their static objects in their first call
      }
      remove(entry->number);
    }
  }

  std::optional<Entry> await_first() {
    const MutexLock lock{mutex_};
    while (waiting_.empty() && !is_closed_) {
      changed_.wait(mutex_);
    }
    is_calling_ = !waiting_.empty();
    return waiting_.empty() ? std::nullopt : std::optional{waiting_.front()};
  }

  void remove(std::uint64_t number) {
    const MutexLock lock{mutex_};
    is_calling_ = false;
    changed_.notify_all();
    if (waiting_.empty() || waiting_.front().number != number) {
      return;  // flush() has taken it
    }
    Entry& first = waiting_.front();
    bytes_ -= size_of(first.line);
    if (first.dropped_after > 0) {
      first = {gap_after(first), number};
      bytes_ += size_of(first.line);
    } else {
      waiting_.pop_front();
    }
  }

  void write(const LogLine& line) {
    std::string why = "an unknown exception";
    try {
      write_(line);
      is_failing_ = false;
      return;
    } catch (const std::exception& error) {
      why = error.what();
    } catch (...) {  // NOLINT(bugprone-empty-catch): reported below
    }
    if (!std::exchange(is_failing_, true)) {
      detail::log_to_standard_error({line.time, LogLevel::error, "log",
                                     "the program's logger threw, so its lines come here: " + why});
    }
    detail::log_to_standard_error(line);
  }

  const Write write_;
  bool is_failing_ = false;  ///< owned by the thread
  Mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Entry> waiting_ TROUPE_GUARDED_BY(mutex_);
  std::size_t bytes_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint64_t pushed_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool is_calling_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_closed_ TROUPE_GUARDED_BY(mutex_) = false;
  std::thread thread_;
  std::thread::id thread_id_;
};

/// The hooks of this process. Never destroyed, because threads may log until the program ends.
struct LogHook::Registry {
  static Registry& get() {
    // A child of fork() has none of the hooks' threads, and their locks may be held for ever.
    static Registry* current = [] {
      (void)::pthread_atfork(nullptr, nullptr, [] { current = new Registry{current}; });
      return new Registry{nullptr};
    }();
    return *current;
  }

  explicit Registry(const Registry* of_parent) : inherited(of_parent) {}

  const Registry* const inherited;  ///< keeps the queues of the parent process, which cannot end
  Mutex mutex;
  std::vector<std::shared_ptr<Queue>> queues TROUPE_GUARDED_BY(mutex);
  bool is_exiting TROUPE_GUARDED_BY(mutex) = false;
};

namespace {
/// Until then, the log does not touch the registry.
std::atomic<bool> has_had_log_hook{false};
}  // namespace

LogHook::LogHook(Write write) {
  if (!write) {
    throw std::invalid_argument{"a LogHook needs a function, and this one is empty"};
  }
  Registry& registry = Registry::get();
  queue_ = Queue::start(std::move(write));
  has_had_log_hook = true;
  end_all_at_exit();
  // exit() runs the destructors of its thread first, and then the newest function of atexit(). So
  // if this thread exits, the hooks end before all static objects, however late those were created.
  struct AtThreadEnd {
    ~AtThreadEnd() { end_all_at_exit(); }
  };
  static thread_local const AtThreadEnd at_thread_end;
  const MutexLock lock{registry.mutex};
  registry.queues.push_back(queue_);
}

void LogHook::end_all_at_exit() {
  (void)std::atexit([] {
    Registry& registry = Registry::get();
    std::vector<std::shared_ptr<Queue>> queues;
    {
      const MutexLock lock{registry.mutex};
      if (!std::exchange(registry.is_exiting, true)) {
        queues = registry.queues;
      }
    }
    for (const auto& queue : queues) {
      queue->flush(flush_timeout);
      queue->await_call();
    }
  });
}

LogHook::~LogHook() {
  Registry& registry = Registry::get();
  {
    const MutexLock lock{registry.mutex};
    if (std::erase(registry.queues, queue_) == 0) {
      return;  // it belongs to the parent process
    }
  }
  queue_->flush(flush_timeout);
  queue_->close();
}

void LogHook::flush_all(std::chrono::nanoseconds timeout) {
  std::vector<std::shared_ptr<Queue>> queues;
  if (has_had_log_hook) {
    Registry& registry = Registry::get();
    const MutexLock lock{registry.mutex};
    queues = registry.queues;
  }
  for (const auto& queue : queues) {
    queue->flush(timeout);
  }
}

bool LogHook::offer(const std::function<LogLine()>& make_line) {
  if (!has_had_log_hook) {
    return false;
  }
  Registry& registry = Registry::get();
  const MutexLock lock{registry.mutex};
  // A logger that writes into Troupe's log would feed itself for ever.
  if (registry.is_exiting || registry.queues.empty() ||
      std::ranges::any_of(registry.queues, &Queue::is_writer)) {
    return false;
  }
  const LogLine line = make_line();
  for (const auto& queue : registry.queues) {
    queue->push(line);
  }
  return true;
}

}  // namespace troupe::base

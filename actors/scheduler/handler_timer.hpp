#pragma once

#include <array>
#include <cstdint>
#include <functional>

#include "actors/scheduler/handler_times.hpp"
#include "base/clock.hpp"

namespace troupe::actors {

/// Times the handlers of one worker, and announces those that are not quick before they run.
///
/// Of a quick handler it times only a sample. The time of sending does not count: an actor that
/// only floods another one is fastest on the same core.
///
/// Belongs to the thread that constructs it, which has no other timer.
class HandlerTimer {
 public:
  /// Gets the expected time before a handler that is not quick, and no time after it.
  using Announce = std::function<void(HandlerTime)>;
  /// A prime, so that the sample does not fall in step with the messages.
  static constexpr std::uint8_t runs_a_sample = 251;
  static constexpr base::Duration refresh_interval = std::chrono::milliseconds{10};
  /// What it costs to send a message, and to move it to another core.
  static constexpr base::Duration send_time = std::chrono::microseconds{2};

  /// Surrounds a handler. Does nothing on a thread without a timer, or within a timed handler.
  class Scope {
   public:
    [[gnu::always_inline]] explicit Scope(HandlerKey key) {
      HandlerTimer* const timer = current_;
      if (timer != nullptr && timer->runs_to_skip_[key.index()]-- == 0) [[unlikely]] {
        is_timed_ = timer->begin(key);
      }
    }
    [[gnu::always_inline]] ~Scope() {
      if (is_timed_) [[unlikely]] {
        current_->end();
      }
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    bool is_timed_ = false;
  };

  HandlerTimer(HandlerTimes& times, const base::Clock& clock, Announce announce);
  ~HandlerTimer();
  HandlerTimer(const HandlerTimer&) = delete;
  HandlerTimer& operator=(const HandlerTimer&) = delete;

  /// This thread has sent a message, or has woken an actor. Any thread may call it.
  [[gnu::always_inline]] static void note_send() {
    if (++later_sends_ == 0) [[unlikely]] {
      current_->note_first_send();
    }
  }
  /// This much of the running handler's time was the scheduler's.
  void leave_out(base::Duration time) { left_out_ += time; }
  /// Has the next run of each handler timed, at most once in refresh_interval. So a rare handler
  /// that turns slow does not have to wait for its sample.
  void refresh();

 private:
  [[nodiscard]] bool begin(HandlerKey key);
  void end();
  void note_first_send();

  [[gnu::visibility("default")]]
  static inline constinit thread_local HandlerTimer* current_ = nullptr;
  /// The sends after the first one. -1 only while a timed handler has sent nothing.
  [[gnu::visibility("default")]]
  static inline constinit thread_local std::int64_t later_sends_ = 0;

  HandlerTimes& times_;
  const base::Clock& clock_;
  const Announce announce_;
  base::TimePoint refreshes_at_{};
  /// Not thread_local: dlopen() refuses a library with Troupe inside that has 2 KB of those.
  std::array<std::uint8_t, HandlerKey::count> runs_to_skip_{};

  // Of the handler that is timed.
  bool is_timing_ = false;
  bool is_announced_ = false;
  HandlerKey key_{0, {}};
  base::TimePoint began_{};
  base::TimePoint first_sent_{};
  base::Duration left_out_{};
};

}  // namespace troupe::actors

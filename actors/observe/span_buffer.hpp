#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "base/random.hpp"
#include "base/trace_context.hpp"

namespace troupe::actors {

/// One handler of a trace. Its three times follow each other from `arrived` on.
struct Span {
  base::TraceContext context;  ///< `span` is this one
  std::uint64_t parent = 0;    ///< 0: the trace began here
  std::string actor{};
  std::string_view kind{};  ///< from kind_name()
  std::string message{};
  base::WallTime arrived{};
  base::Duration in_mailbox{};
  base::Duration in_handler{};
  base::Duration in_store{};
  std::string failure{};
  std::string job{};  ///< its id, if the handler has run for one
  std::uint32_t attempt = 0;
};

/// The last spans that have ended in a system. Thread-safe. When it is full, it drops the oldest.
class SpanBuffer {
 public:
  static constexpr std::size_t spans_max = 16'384;

  explicit SpanBuffer(base::Random random) : random_(random) {}

  /// The share of the messages from outside of actors that begin a trace.
  void set_ratio(double ratio) { ratio_ = ratio; }
  /// Decides that for a message that stands for `weight` messages. The context has no span yet.
  [[nodiscard]] std::optional<base::TraceContext> draw_trace(std::uint32_t weight);
  /// Never 0.
  [[nodiscard]] std::uint64_t new_span_id();

  void add(Span span);
  [[nodiscard]] std::vector<Span> of_trace(const base::TraceContext& trace) const;

  struct Batch {
    std::vector<Span> spans;
    std::uint64_t dropped = 0;  ///< before these
    std::uint64_t next = 0;     ///< `from` for the next batch
  };
  /// The first span has the number 0.
  [[nodiscard]] Batch read(std::uint64_t from, std::size_t count_max) const;

  /// Counts spans that did not reach the collector.
  void count_unexported(std::uint64_t count) { unexported_ += count; }
  [[nodiscard]] std::uint64_t unexported() const { return unexported_; }

 private:
  std::atomic<std::uint64_t> unexported_{0};
  std::atomic<double> ratio_{0};
  mutable base::Mutex mutex_;
  base::Random random_ TROUPE_GUARDED_BY(mutex_);
  std::deque<Span> spans_ TROUPE_GUARDED_BY(mutex_);
  std::uint64_t first_ TROUPE_GUARDED_BY(mutex_) = 0;
};

}  // namespace troupe::actors

#pragma once

#include <coroutine>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "actors/patterns/stream_source.hpp"

namespace troupe::actors {

struct StreamOptions {
  /// How many items may be on their way or wait here, from 1 to window_max. Values outside are
  /// moved to the nearest bound.
  std::uint32_t window = 64;
  static constexpr std::uint32_t window_max = 1U << 29U;
  /// The longest wait for one item. With the max() of any unit, next() waits as long as the writer
  /// lives.
  base::Duration item_max = ask_timeout_default;
  /// Whether a drain waits for the handler that reads. If not, the drain ends that handler in its
  /// next call of next(), and so never in the middle of an item.
  bool holds_drain = true;
  /// Whether next() waits while the actor has too many unconfirmed messages of deliver(), as its
  /// mailbox does. Their receivers must then not wait for the end of this stream.
  bool waits_for_deliveries = false;
};

namespace detail {

/// The state that a reader shares with its inbox, apart from the items. end() and is_over() are
/// thread-safe. The other functions belong to the reader.
class StreamReading : public std::enable_shared_from_this<StreamReading> {
 public:
  StreamReading(const AnyRef& source, StreamOptions options);

  /// Spawns the inbox as a child of the running actor. Throws std::logic_error outside of an actor.
  void open(const ActorType& inbox, MakerPtr maker);
  /// Stops the inbox, and so tells the writer.
  void close() const { SystemCore::stop(inbox_); }

  /// Ends the stream. Only the first call counts.
  void end(std::optional<AskError> error);
  /// The same. `how` has the number of items, which tells whether some are missing.
  void end(const StreamEnd& how);
  [[nodiscard]] bool is_over() const;
  [[nodiscard]] std::uint32_t window() const { return options_.window; }

  /// For await_suspend() of next(). end_wait() has to follow.
  [[nodiscard]] bool begin_wait(std::coroutine_handle<> waiting);
  void end_wait();
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }

 protected:
  /// Returns whether the item is the next one. A gap ends the stream.
  [[nodiscard]] bool admit(std::uint64_t number) TROUPE_REQUIRES(mutex_);
  /// After an item was taken: asks for more if there is room.
  void note_taken();
  /// A wait has brought no item. Unless the stream has ended, its time was over.
  void expire() TROUPE_REQUIRES(mutex_);
  /// Empty at the end of a complete stream.
  [[nodiscard]] std::optional<AskError> take_end();

  mutable base::Mutex mutex_;
  Suspension reader_ TROUPE_GUARDED_BY(mutex_);

 private:
  void finish(std::optional<AskError> error) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] bool is_ready() const TROUPE_REQUIRES(mutex_) {
    return is_over_ || taken_ < received_;
  }
  [[nodiscard]] bool is_backed_up() const;
  void wait(const Suspension& reader);

  const AnyRef source_;
  StreamOptions options_;
  std::uint64_t received_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool is_over_ TROUPE_GUARDED_BY(mutex_) = false;
  std::optional<AskError> error_ TROUPE_GUARDED_BY(mutex_);
  // The members below belong to the reader.
  AnyRef inbox_;
  Timers* timers_ = nullptr;
  Timers::Id timer_ = 0;
  std::uint64_t taken_ = 0;
  std::uint64_t ended_waits_ = 0;
  bool is_awaited_ = false;
};

/// The items that wait for the reader, at most a window. push() is thread-safe.
template <class T>
class StreamQueue : public StreamReading {
 public:
  using StreamReading::StreamReading;

  void push(StreamItem<T> item) {
    Suspension reader;
    {
      base::MutexLock lock{mutex_};
      if (admit(item.number)) {
        items_.push_back(std::move(item.value));
      }
      reader = std::exchange(reader_, Suspension{});
    }
    reader.resume();
  }
  /// After a wait: takes the next item, the end, or the error.
  [[nodiscard]] AskResult<std::optional<T>> take() {
    std::optional<T> item;
    if (base::MutexLock lock{mutex_}; !items_.empty()) {
      item.emplace(std::move(items_.front()));
      items_.pop_front();
    } else {
      expire();
    }
    if (item.has_value()) {
      note_taken();
    } else if (const std::optional<AskError> error = take_end()) {
      return *error;
    }
    return item;
  }

 private:
  std::deque<T> items_ TROUPE_GUARDED_BY(mutex_);
};

/// The inbox sends it to itself when the source has ended, so that earlier items are handled first.
struct StreamSourceGone {
  std::string why;
  TROUPE_MESSAGE(StreamSourceGone, why)
};

/// The inbox sends it to itself when the source could not be asked for more items.
struct StreamWanted {
  std::uint64_t items = 0;
  TROUPE_MESSAGE(StreamWanted, items)
};

/// An actor beside the reader. It asks the source for items, puts them into the queue, and ends
/// with the source.
template <class T>
class StreamInbox final : public Actor {
 public:
  using Protocol = actors::Protocol<StreamItem<T>, StreamEnd, StreamSourceGone, StreamWanted>;
  StreamInbox(StreamHandle source, std::shared_ptr<StreamQueue<T>> queue)
      : source_(std::move(source)), queue_(std::move(queue)) {}
  ~StreamInbox() override {
    queue_->end(AskError{AskError::Kind::may_have_run, base::Outcome::stopped,
                         "the stream's reader was stopped"});
  }

  void on_start() override {
    watch(source_);
    on(StreamWanted{queue_->window()});
  }
  void on(const StreamWanted& m) {
    switch (source_.tell(StreamDemand{m.items, self()})) {
      case base::Outcome::accepted: source_.release(); break;  // it watches this actor now
      case base::Outcome::mailbox_full: after(stream_retry_pause, m); break;
      case base::Outcome::no_such_actor: on(StreamSourceGone{"there is none"}); break;
      default: break;  // the watch reports any other outcome
    }
  }
  void on(StreamItem<T> item) { queue_->push(std::move(item)); }
  void on(const StreamEnd& m) {
    queue_->end(m);
    stop();
  }
  void on(const Terminated& notice) {
    // The last items may still be in the mailbox, because the writer has sent them.
    steer_stream(self(), StreamSourceGone{notice.text});
  }
  void on(const StreamSourceGone& m) {
    queue_->end(AskError{AskError::Kind::may_have_run, base::Outcome::stopped,
                         "the stream's sender has ended" + (m.why.empty() ? "" : ": " + m.why)});
    stop();
  }

 private:
  StreamHandle source_;
  std::shared_ptr<StreamQueue<T>> queue_;
};

}  // namespace detail

}  // namespace troupe::actors

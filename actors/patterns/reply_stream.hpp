#pragma once

#include <coroutine>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

#include "actors/cell/dispatch.hpp"
#include "actors/patterns/stream_inbox.hpp"
#include "actors/patterns/stream_source.hpp"

namespace troupe::actors {

// Streams: many replies to one ask, no faster than the asker reads them. As in Reactive Streams,
// the reader asks for as many items as it has room for.
//
// Two small actors exchange ordinary messages: a source on the answering actor's node, and an
// inbox, which is a child of the asking actor. They watch each other. So the stream ends when the
// reader or either node dies. The source outlives its writer until the reader has the end.
//
//   asker's inbox                          source beside the answering actor
//     StreamDemand{n, inbox}  ─────────▶   credit += n
//     next(), next(), …       ◀─────────   StreamItem{0, a}, StreamItem{1, b}, …
//     StreamDemand{n/2, inbox} ────────▶   …
//     the end                 ◀─────────   StreamEnd{items, error}

/// The Reply of a message that is answered with many values: `using Reply = Stream<Tick>`.
///
/// The handler gets a writer: `Task<void> on(Watch m, StreamWriter<Tick> to)`, or a void function
/// that keeps the writer. To let another actor answer, take a `ReplyTo<Stream<Tick>>` and forward
/// it. The asker makes a StreamReader from the reply, once, within stream_open_max. If it destroys
/// the reply or gives the ask up instead, the stream ends at once.
template <class T>
struct Stream {
  using Item = T;
  detail::StreamHandle source;
  TROUPE_MESSAGE(Stream, source)
};

/// How long a stream waits for its reader.
inline constexpr base::Duration stream_open_max = std::chrono::seconds{30};

/// The writing end of a stream. Move-only; belongs to the actor that got it. If it is destroyed
/// before finish(), the reader gets may_have_run.
template <class T>
class StreamWriter {
  using Caller = detail::StreamDoor::Caller;

 public:
  explicit StreamWriter(std::shared_ptr<detail::StreamDoor> door) : door_(std::move(door)) {}
  StreamWriter(StreamWriter&&) noexcept = default;
  StreamWriter& operator=(StreamWriter&& other) noexcept {
    std::swap(door_, other.door_);
    return *this;
  }
  ~StreamWriter() {
    if (door_) {
      door_->let_go();
    }
  }

  class [[nodiscard]] Write {
   public:
    Write(StreamWriter& writer, T value) : writer_(writer), value_(std::move(value)) {}
    [[nodiscard]] bool await_ready() const { return false; }
    bool await_suspend(std::coroutine_handle<> waiting) {
      if (settle(Caller::may_wait) && !writer_.is_held_up()) {
        return Suspension::pause_if_due(waiting);
      }
      writer_.door_->wait(Suspension::of_current_actor(waiting));
      return true;
    }
    [[nodiscard]] base::Outcome await_resume() {
      if (outcome_ == base::Outcome::mailbox_full && !settle(Caller::has_waited)) {
        throw std::logic_error{"two handlers write to one stream"};
      }
      return outcome_;
    }

   private:
    bool settle(Caller caller) {
      outcome_ = writer_.offer(value_, caller);
      return outcome_ != base::Outcome::mailbox_full;
    }
    StreamWriter& writer_;
    T value_;
    base::Outcome outcome_ = base::Outcome::mailbox_full;
  };

  /// `co_await writer.write(value)` waits until the reader wants another item. If the reader is on
  /// another node, it also waits until the link has room.
  ///
  /// Returns `accepted`, or another outcome if the stream has ended: `stopped` if the reader has
  /// gone. Only one handler may write at a time; a second one gets a std::logic_error.
  template <class Value = T>
  requires std::is_convertible_v<Value, T>
  [[nodiscard]] Write write(Value&& value) {
    return {*this, std::forward<Value>(value)};
  }

  /// Writes without waiting. Returns mailbox_full if the reader wants no more items now. Before the
  /// reader has come, it takes 64 items.
  [[nodiscard]] base::Outcome try_write(T value) { return offer(value, Caller::cannot_wait); }

  /// Whether the stream still has a reader.
  [[nodiscard]] bool is_wanted() const { return door_ && !door_->is_over(); }

  /// Ends the stream successfully. The reader gets the items that were written before, and then the
  /// end, also if this actor stops right away.
  ///
  /// finish(), fail() and refuse() do not block. Only the first of them counts. Later writes return
  /// `stopped`.
  void finish() {
    if (door_) {
      std::exchange(door_, nullptr)->end(true, {});
    }
  }
  /// Ends the stream with an error, which the reader gets after the last item. not_run becomes
  /// may_have_run, because this handler has begun.
  void fail(AskError error) {
    if (door_) {
      std::exchange(door_, nullptr)->end(false, std::move(error));
    }
  }
  /// Ends the stream with a refusal, like a handler that throws Refusal.
  void refuse(std::string reason) {
    fail({AskError::Kind::refusal, base::Outcome::accepted, std::move(reason)});
  }

 private:
  [[nodiscard]] bool is_held_up() const { return door_ && door_->is_held_up(); }
  /// Moves from the value only if it is sent.
  base::Outcome offer(T& value, Caller caller) {
    if (!door_) {
      return base::Outcome::stopped;
    }
    std::uint64_t number = 0;
    const base::Outcome entry = door_->enter(caller, number);
    return entry == base::Outcome::accepted
               ? door_->send(actors::as_message(StreamItem<T>{number, std::move(value)}))
               : entry;
  }

  std::shared_ptr<detail::StreamDoor> door_;
};

/// The reading end of a stream:
///   auto opened = co_await feed.ask(Watch{});
///   StreamReader<Tick> ticks{std::move(opened).value(), {.window = 16}};
///   for (;;) {
///     auto tick = co_await ticks.next();  // AskResult<std::optional<Tick>>: empty at the end
///
/// Move-only; belongs to the actor that made it. Destroying it ends the stream, and the writer is
/// told. After a move, next() of the old reader returns not_run.
template <class T>
class StreamReader {
 public:
  /// Throws std::logic_error outside of an actor.
  explicit StreamReader(const Stream<T>& stream, StreamOptions options = {})
      : queue_(std::make_shared<Queue>(stream.source, options)) {
    queue_->open(actor_type<detail::StreamInbox<T>>(),
                 make_maker<detail::StreamInbox<T>>(stream.source, queue_));
  }
  StreamReader(StreamReader&&) noexcept = default;
  StreamReader& operator=(StreamReader&&) = delete;
  ~StreamReader() {
    if (queue_) {
      queue_->close();
    }
  }

  class [[nodiscard]] Next {
   public:
    explicit Next(StreamReader& reader) : queue_(reader.queue_) {}
    Next(const Next&) = delete;
    Next& operator=(const Next&) = delete;
    ~Next() {
      if (waits_) {
        queue_->end_wait();
      }
    }
    [[nodiscard]] bool await_ready() const { return false; }
    bool await_suspend(std::coroutine_handle<> waiting) {
      waits_ = queue_ && !queue_->is_awaited();
      return waits_ ? queue_->begin_wait(waiting) : Suspension::pause_if_due(waiting);
    }
    [[nodiscard]] AskResult<std::optional<T>> await_resume() {
      if (!queue_) {
        return AskError{AskError::Kind::not_run, base::Outcome::stopped,
                        "the stream has another reader now"};
      }
      if (!std::exchange(waits_, false)) {
        return AskError{AskError::Kind::not_run, base::Outcome::refused,
                        "another handler waits for the next item: read a stream in one at a time"};
      }
      queue_->end_wait();
      return queue_->take();
    }

   private:
    /// Another handler may destroy the reader during the wait.
    std::shared_ptr<detail::StreamQueue<T>> queue_;
    bool waits_ = false;
  };

  /// Waits for the next item, for item_max at most. The result is empty at the end of the stream,
  /// and an error if the stream has failed. While one handler waits, a second one gets not_run
  /// (refused), and the stream goes on.
  [[nodiscard]] Next next() { return Next{*this}; }

 private:
  using Queue = detail::StreamQueue<T>;

  std::shared_ptr<Queue> queue_;
};

namespace detail {

/// A Stream on its way to the asker. All of them look the same on the wire.
using AnyStream = Stream<base::Bytes>;

template <class T>
struct IsStream<Stream<T>> : std::true_type {};

template <class M, class A>
Task<Envelope> run_stream_handler(A& actor, M message, std::shared_ptr<StreamDoor> door) {
  using T = typename ReplyOf<M>::Item;
  StreamDoor::Handling handling{*door};
  // Out here, so that the exception ends the stream before the writer in this frame is destroyed.
  Task<void> handler;
  try {
    handler = actor.on(std::move(message), StreamWriter<T>{door});
    co_await std::move(handler);
  } catch (...) {
    door->end_by_exception();
  }
  co_return Envelope{};
}

template <class M, class A>
Handled handle_stream(A& actor, ActorCell& cell, M& message) {
  using T = typename ReplyOf<M>::Item;
  std::shared_ptr<StreamDoor> door = StreamDoor::open(cell);
  using Returned = decltype(actor.on(std::move(message), StreamWriter<T>{door}));
  if constexpr (IsTask<Returned>::value) {
    static_assert(std::is_same_v<Returned, Task<void>>,
                  "the handler of a stream returns Task<void> or void");
    return cell.start_task(run_stream_handler<M>(actor, std::move(message), std::move(door)),
                           /*writes_stream=*/true);
  } else {
    static_assert(std::is_void_v<Returned>, "the handler of a stream returns Task<void> or void");
    StreamDoor::Handling handling{*door};
    try {
      actor.on(std::move(message), StreamWriter<T>{door});
    } catch (...) {
      door->end_by_exception();
    }
    return Handled::done;
  }
}

}  // namespace detail

}  // namespace troupe::actors

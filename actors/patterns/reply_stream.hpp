#pragma once

#include <algorithm>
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
// Two small actors exchange ordinary messages: a source, which is a child of the answering actor,
// and an inbox, which is a child of the asking actor. They watch each other. So the stream ends
// when either actor or its node dies.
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
/// it. The asker makes a StreamReader from the reply, once, within stream_open_max.
template <class T>
struct Stream {
  using Item = T;
  ActorRef<Protocol<StreamDemand>> source;
  TROUPE_MESSAGE(Stream, source)
};

/// How long a stream waits for its reader.
inline constexpr base::Duration stream_open_max = std::chrono::seconds{30};

/// The writing end of a stream. Move-only; belongs to the actor that got it. If it is destroyed
/// before finish(), the reader gets may_have_run.
template <class T>
class StreamWriter {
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
      if (settle() && !writer_.is_held_up()) {
        return Suspension::pause_if_due(waiting);
      }
      writer_.door_->wait(Suspension::of_current_actor(waiting));
      return true;
    }
    [[nodiscard]] base::Outcome await_resume() {
      if (!is_settled_ && !settle()) {
        throw std::logic_error{"two handlers write to one stream"};
      }
      return outcome_;
    }

   private:
    bool settle() {
      outcome_ = writer_.offer(value_);
      is_settled_ = outcome_ != base::Outcome::mailbox_full;
      return is_settled_;
    }
    StreamWriter& writer_;
    T value_;
    base::Outcome outcome_ = base::Outcome::stopped;
    bool is_settled_ = false;
  };

  /// `co_await writer.write(value)` waits until the reader wants another item. If the reader is on
  /// another node, it also waits until the link has room.
  ///
  /// Returns `accepted`, or another outcome if the stream has ended: `stopped` if the reader has
  /// gone. Only one handler may write at a time; a second one gets a std::logic_error.
  template <class Value = T>
  requires std::is_convertible_v<Value, T>
  [[nodiscard]] AwaitGuard<Write, Value> write(Value&& value) {
    return {*this, std::forward<Value>(value)};
  }

  /// Writes without waiting. Returns mailbox_full if the reader wants no more items now.
  [[nodiscard]] base::Outcome try_write(T value) { return offer(value); }

  /// Whether the stream still has a reader.
  [[nodiscard]] bool is_wanted() const { return door_ && !door_->is_over(); }

  /// Ends the stream successfully. The reader gets the items that were written before, and then the
  /// end.
  ///
  /// finish(), fail() and refuse() do not block. Only the first of them counts. Later writes return
  /// `stopped`.
  void finish() {
    if (door_) {
      std::exchange(door_, nullptr)->end(true, {});
    }
  }
  /// Ends the stream with an error, which the reader gets after the last item.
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
  base::Outcome offer(T& value) {
    if (!door_) {
      return base::Outcome::stopped;
    }
    switch (door_->enter()) {
      case detail::StreamDoor::Entry::granted:
        return door_->send(Envelope::of(BlockKind::message, message_type<StreamItem<T>>,
                                        StreamItem<T>{door_->next_number(), std::move(value)}));
      case detail::StreamDoor::Entry::wait: return base::Outcome::mailbox_full;
      case detail::StreamDoor::Entry::over: break;
    }
    return base::Outcome::stopped;
  }

  std::shared_ptr<detail::StreamDoor> door_;
};

struct StreamOptions {
  /// How many items may be on their way or wait here, from 1 to window_max. Values outside are
  /// moved to the nearest bound.
  std::uint32_t window = 64;
  static constexpr std::uint32_t window_max = 1U << 29U;
  /// The longest wait for one item.
  base::Duration item_max = ask_timeout_default;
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
  explicit StreamReader(const Stream<T>& stream, StreamOptions options = {})
      : options_(options), source_(stream.source), queue_(std::make_shared<Queue>()) {
    options_.window = std::clamp(options_.window, 1U, StreamOptions::window_max);
    ActorCell* cell = ActorCell::current();
    TROUPE_CHECK(cell != nullptr, "a stream is read by an actor");
    system_ = &cell->system();
    auto inbox = system_->handle().spawn_any(
        actor_type<detail::StreamInbox<T>>(),
        [source = source_, window = options_.window, queue = queue_]() -> std::unique_ptr<Actor> {
          return std::make_unique<detail::StreamInbox<T>>(source, window, queue);
        },
        {.mailbox_messages_max = options_.window + 8, .restart = {.restart = Restart::temporary}},
        cell);
    if (inbox.ok()) {
      inbox_ = Inbox{inbox.value()};
    } else {
      queue_->end(AskError{AskError::Kind::not_run, base::Outcome::stopped,
                           "no stream can be read: " + inbox.error().text()});
    }
  }
  StreamReader(StreamReader&& other) noexcept
      : options_(other.options_),
        system_(other.system_),
        source_(other.source_),
        inbox_(std::exchange(other.inbox_, Inbox{})),
        queue_(std::move(other.queue_)),
        taken_(other.taken_) {}
  StreamReader& operator=(StreamReader&&) = delete;
  ~StreamReader() {
    if (inbox_) {
      system_->stop(inbox_);
    }
  }

  class [[nodiscard]] Next {
   public:
    explicit Next(StreamReader& reader) : reader_(reader) {}
    Next(const Next&) = delete;
    Next& operator=(const Next&) = delete;
    ~Next() { cancel_timer(); }
    [[nodiscard]] bool await_ready() const { return false; }
    bool await_suspend(std::coroutine_handle<> waiting) {
      if (!reader_.queue_ || reader_.queue_->is_ready()) {
        return Suspension::pause_if_due(waiting);
      }
      const std::uint64_t wait = reader_.queue_->wait(Suspension::of_current_actor(waiting));
      SystemCore& system = *reader_.system_;
      timers_ = &system.timers();
      timer_ = system.timers().add(base::later(system.clock().now(), reader_.options_.item_max),
                                   [weak = std::weak_ptr<Queue>{reader_.queue_}, wait] {
                                     if (const auto queue = weak.lock()) {
                                       queue->expire(wait);
                                     }
                                   });
      return true;
    }
    [[nodiscard]] AskResult<std::optional<T>> await_resume() {
      cancel_timer();
      return reader_.take();
    }

   private:
    void cancel_timer() {
      if (timer_ != 0) {
        (void)timers_->cancel(std::exchange(timer_, 0));
      }
    }

    StreamReader& reader_;
    Timers* timers_ = nullptr;
    Timers::Id timer_ = 0;
  };

  /// Waits for the next item, for item_max at most. The result is empty at the end of the stream,
  /// and an error if the stream has failed.
  [[nodiscard]] Next next() { return Next{*this}; }

 private:
  using Queue = detail::StreamQueue<T>;
  using Inbox = ActorRef<Protocol<detail::StreamWanted>>;

  AskResult<std::optional<T>> take() {
    if (!queue_) {
      return AskError{AskError::Kind::not_run, base::Outcome::stopped,
                      "the stream has another reader now"};
    }
    AskResult<std::optional<T>> item = queue_->take();
    if (item.ok() && item.value().has_value()) {
      // Asks for half a window at a time, so that the writer need not wait until the last item has
      // arrived. A demand that was refused is repeated with the next item.
      if (++taken_ >= (options_.window + 1) / 2 && !queue_->is_over() && ask_for_more()) {
        taken_ = 0;
      }
    }
    return item;
  }

  bool ask_for_more() {
    base::Outcome outcome = source_.tell(StreamDemand{taken_, inbox_});
    if (outcome == base::Outcome::mailbox_full) {  // a full link; the inbox tries again
      outcome = inbox_.tell(detail::StreamWanted{taken_});
    }
    return outcome == base::Outcome::accepted;
  }

  StreamOptions options_;
  SystemCore* system_ = nullptr;
  ActorRef<Protocol<StreamDemand>> source_;
  Inbox inbox_;
  std::shared_ptr<Queue> queue_;
  std::uint64_t taken_ = 0;
};

namespace detail {

template <class T>
struct IsStream<Stream<T>> : std::true_type {};

template <class M, class A>
Task<Envelope> run_stream_handler(A& actor, M message, std::shared_ptr<StreamDoor> door) {
  using T = typename ReplyOf<M>::Item;
  StreamDoor::Handling handling{*door};
  Task<void> handler = actor.on(std::move(message), StreamWriter<T>{door});
  try {
    co_await std::move(handler);
  } catch (const Refusal& refusal) {
    // End the stream before the handler's frame, and with it the writer, is destroyed.
    door->end(false, refusal.error());
  }
  co_return Envelope{};
}

template <class M, class A>
Handled handle_stream(A& actor, ActorCell& cell, M& message) {
  using T = typename ReplyOf<M>::Item;
  auto door = std::make_shared<StreamDoor>();
  if (!cell.is_asked()) {
    door->close();  // a tell has no reader
  } else {
    auto source = spawn_source(cell, door);
    cell.reply(Envelope::of(BlockKind::reply, message_type<Stream<T>>, Stream<T>{source}));
  }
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
    } catch (const Refusal& refusal) {
      door->end(false, refusal.error());
    }
    return Handled::done;
  }
}

}  // namespace detail

}  // namespace troupe::actors
